// Temporary folders are removed when the process that created them exits.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { waitUntil } from './wait-until.ts'
import { root } from './workspace.ts'

/** Starts a process, in its own process group, that creates a folder and exits when its stdin closes. */
async function makeFolder() {
  const script = `
    const { temporaryFolder } = await import('./test/support/temporary-folder.ts')
    console.log(temporaryFolder('test'))
    process.stdin.resume()`
  const args = [...process.execArgv, '--input-type=module', '--eval', script]
  const child = spawn(process.execPath, args, {
    cwd: root,
    detached: true,
    stdio: ['pipe', 'pipe', 'inherit'],
  })

  const [folder] = (await once(createInterface(child.stdout), 'line')) as [string]
  return { child, folder }
}

test('a folder is removed when its process exits', async () => {
  const { child, folder } = await makeFolder()
  is(existsSync(folder), true)

  child.stdin.end()
  await once(child, 'exit')
  is(existsSync(folder), false)
})

test('a folder is removed even if the whole process group is killed', async () => {
  const { child, folder } = await makeFolder()

  // A negative pid addresses the process group.
  process.kill(-(child.pid as number), 'SIGKILL')
  await once(child, 'exit')

  await waitUntil(() => !existsSync(folder))
})

test.run()
