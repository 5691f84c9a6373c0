// Follows the advice of `install` for a data directory that may belong to something else. See
// test/advice/README.md.

import { execSync } from 'node:child_process'
import { chownSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { defineMachine, MemoryNetwork, openReplica } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is, match, ok } from 'uvu/assert'
import { checkExistingData } from './host.ts'

const serviceUid = 901
const otherUid = 902

const isRoot = process.getuid?.() === 0
if (!isRoot) console.log("The test of install's advice is skipped. It needs root.")
const rootTest = isRoot ? test : test.skip

const machine = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ count: 0 }),
  reducers: { increment: (state) => ++state.count },
})

async function increment(path: string): Promise<number> {
  await using replica = await openReplica({
    machine,
    group: 'counter',
    voters: [1],
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    storage: await openStorage({ path }),
    timeouts: { noQuorumMs: hangLimitMs },
  })
  return await replica.submit.increment()
}

function findRejection(path: string): string | null {
  try {
    checkExistingData(path, serviceUid)
    return null
  } catch (error) {
    return (error as Error).message
  }
}

rootTest(
  'following the advice makes a directory with another owner and extra files usable, and keeps its data',
  async () => {
    const folder = temporaryFolder('install')
    const path = join(folder, 'counter')
    await increment(path)
    writeFileSync(join(path, 'notes.txt'), '')
    chownSync(path, otherUid, otherUid)

    const advice = findRejection(path) ?? ''
    match(advice, 'move any other files away')

    const otherFiles = readdirSync(path).filter((name) => !advice.includes(`"${name}"`))
    for (const name of otherFiles) renameSync(join(path, name), join(folder, name))
    ok(findRejection(path))

    execSync(/"(chown .*?)"/.exec(advice)?.[1] ?? 'false')
    is(findRejection(path), null)
    is(await increment(path), 2)
  },
)

test.run()
