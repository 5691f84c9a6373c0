// Node.js terminates a process if it garbage-collects an open file. A script that merely drops its reference
// to a data directory or a backup must survive, and keep the directory's lock.

import { execFileSync } from 'node:child_process'
import { note, TestFolder } from '@quorate/test-support/ledger'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { backUp } from './backup/write-backup.ts'

const folder = new TestFolder()

/** Runs `before`, collects the garbage, and returns what `after` prints. */
function collectBetween(before: string, after: string): string {
  const script = `
    import { setImmediate } from 'node:timers/promises'
    import { openBackup, openStorage } from '@quorate/storage'

    await (async () => { ${before} })()
    for (let round = 0; round < 3; round++) {
      await setImmediate()
      gc()
    }
    await setImmediate()
    ${after}`

  const args = [...process.execArgv, '--expose-gc', '--input-type=module', '--eval', script]
  return execFileSync(process.execPath, args, { encoding: 'utf8' })
}

test('a forgotten data directory stays open and locked, even with a partial snapshot', () => {
  const open = `openStorage({ path: ${JSON.stringify(folder.file('forgotten'))} })`

  const output = collectBetween(
    `const storage = await ${open}
     await new Promise((done) => storage.write({ chunk: { offset: 0, bytes: new Uint8Array(8) } }, done))`,
    `console.log(await ${open}.catch(String))`,
  )

  match(output, 'is open in this process already')
})

test('a forgotten backup does not terminate the process', async () => {
  const file = folder.file('forgotten.backup')
  await folder.runGroup('', {}, async (replicas) => {
    await note(replicas, 'a', 1)
    await backUp(replicas[0] as (typeof replicas)[0], file)
  })

  is(collectBetween(`await openBackup(${JSON.stringify(file)})`, `console.log('alive')`), 'alive\n')
})

test.after(() => folder.remove())
test.run()
