// A replica, a node and a client leave the application's process as they found it.

import { lockService } from '@quorate/locks'
import { DevGroup } from '@quorate/server'
import { CorosyncCluster } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { follow } from '../support/terminal.ts'
import { outcomeOf, type ProcessResult } from '../support/tools.ts'

const onCorosync = clusterTest('a guest on Corosync')
const script = 'test/support/programs/guest.ts'

const inWorker = `new (require('node:worker_threads').Worker)('./${script}', { argv: process.argv.slice(1) })`

/** Returns the arguments of `env`, which starts the script. */
const command = (mode: string, args: readonly string[], isWorker = false): string[] => [
  `NODE_ENV=${mode}`,
  process.execPath,
  ...process.execArgv,
  ...(isWorker ? ['--eval', inWorker] : [script]),
  ...args,
]

/** The script's last line lists the parts of the global state that changed. */
function expectNoChanges({ end, output, errors }: ProcessResult): void {
  is(end, 0, errors)
  equal(JSON.parse(output.trim().split('\n').at(-1) as string), [])
}

for (const mode of ['development', 'production']) {
  test(`in ${mode}, a replica leaves the process unchanged`, async () =>
    expectNoChanges(await outcomeOf('env', command(mode, ['replica', temporaryFolder('guest')]))))

  test(`in ${mode}, dev nodes leave the process unchanged`, async () =>
    expectNoChanges(await outcomeOf('env', command(mode, ['dev']))))

  test(`in ${mode}, a client leaves the process unchanged`, async () => {
    await using group = await DevGroup.open(lockService, { log: null })
    expectNoChanges(await outcomeOf('env', command(mode, ['client', group.url(1)])))
  })
}

test('dev nodes run in a worker thread', async () => {
  const result = await outcomeOf('env', command('development', ['dev'], true))
  expectNoChanges(result)
  match(result.output, 'in a worker thread')
})

onCorosync('a node leaves the process unchanged in each mode, and in a worker thread', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 1, tokenMs: longTokenMs })

  for (const [mode, isWorker] of [
    ['development', false],
    ['production', false],
    ['production', true],
  ] as const) {
    const { code, stdout, stderr } = await cluster.node(1).exec('env', command(mode, ['corosync'], isWorker))
    expectNoChanges({ end: code ?? 1, output: stdout, errors: stderr })
  }
})

onCorosync(
  'two services can each run as PID 1 in a container, and the second reports a problem',
  async () => {
    await using cluster = await CorosyncCluster.start({ nodes: 1, tokenMs: longTokenMs })
    const start = (group: string) => {
      const args = ['--pid', '--fork', '--kill-child', process.execPath, ...process.execArgv]
      return follow(
        cluster.node(1).spawn('unshare', [...args, 'test/support/programs/contained-node.ts', group]),
      )
    }

    await using first = start('first')
    await first.expect(/process 1 commits/)

    await using second = start('second')
    await second.expect(/process 1 commits.*problems: .*voters-unprotected/s)

    first.child.stdin?.end()
    await second.expect(/problems: none/)
    second.child.stdin?.end()
  },
)

test.run()
onCorosync.run()
