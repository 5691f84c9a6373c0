// Tests the launcher as a child of this process. The tests that need root are in privileged.slow.test.ts.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { userInfo } from 'node:os'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { hasEnded } from '@quorate/test-support/process-state'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, instance, is, match } from 'uvu/assert'
import { fromNow, launch, run } from './commands.test-support.ts'
import { CommandLost, ownLauncher as own } from './index.ts'

const PATH = '/usr/bin:/bin'
const success = { code: 0, signal: null }
const caught = (error: unknown): unknown => error

test('if the launcher cannot be started, the error says why, and the next command tries again', async () => {
  const path = process.env['PATH']

  process.env['PATH'] = '/nowhere'
  const error = await run(own, 'true').catch(caught)
  process.env['PATH'] = path

  match(`${error}`, /spawn perl ENOENT/)
  equal(await run(own, 'true'), [success, ''])
})

test('a command has the given environment and directory, and one pipe for stdout and stderr', async () => {
  const command = 'echo "$A"; pwd >&2; echo $USER > /dev/stderr; cat; exit 3'

  const [exit, output] = await run(own, command, { env: { PATH, A: 'ä=1\n2' }, directory: '/usr' })

  equal([exit, output], [{ code: 3, signal: null }, `ä=1\n2\n/usr\n${userInfo().username}\n`])
  equal(await run(own, 'kill -KILL $$'), [{ code: null, signal: 'SIGKILL' }, ''])
})

test('a command inherits no variables or open files from other commands', async () => {
  const inspect = () => run(own, 'env | grep "^[AB]="; ls /proc/$$/fd', { env: { PATH, A: '' } })

  const alone = await inspect()
  match(alone[1], /^A=\n0\n/)

  const { ended, lose } = launch(own, 'sleep 1000', { env: { PATH, A: '1', B: '2' } })
  equal(await inspect(), alone)

  lose()
  is((await ended).signal, 'SIGTERM')
})

test('long output arrives in full', async () => {
  const [exit, output] = await run(own, 'head -c 1000000 /dev/zero')
  equal([exit, output.length], [success, 1_000_000])
})

test('the output says why a command cannot be executed', async () => {
  const [exit, output] = await run(own, 'true', { directory: '/nowhere' })
  equal([exit.code, output], [126, 'Cannot enter the directory /nowhere: No such file or directory\n'])
})

test('running a command as another user is denied', async () => {
  match(`${await run(own, 'true', { user: 'daemon' }).catch(caught)}`, /does not permit commands of daemon/)
})

test('a command cannot join the process group of another command', async () => {
  const { ended, pid, lose } = launch(own, 'echo $$; sleep 1000')
  const join = `perl -e 'print setpgrp(0, ${await pid()}) ? "joined" : $!'`

  equal(await run(own, join), [success, 'Operation not permitted'])

  lose()
  await ended
})

test('a command that reads its own output does not block other commands', async () => {
  // Each command reads back its own output and then goes silent. The long variable spreads the starts over
  // several iterations of the launcher's loop, which keeps it busy between detecting output and reading it.
  const thief = `exec perl -e 'open IN, "</dev/stdout"; syswrite STDOUT, "x";
    select undef, undef, undef, rand 0.05; sysread IN, $_, 1; sleep 1000'`
  const env = { PATH, LONG: 'x'.repeat(4_000) }

  const thieves = Array.from({ length: 100 }, () => launch(own, thief, { env }))

  equal(await run(own, 'echo other'), [success, 'other\n'])

  for (const { lose } of thieves) lose()
  await Promise.all(thieves.map(({ ended }) => ended))
})

test('after a lost lease, the descendants of a command can clean up', async () => {
  const job = "trap 'sleep 0.2; echo cleaned; exit' TERM; echo 1; while :; do sleep 0.01; done"
  const { ended, output, pid, lose } = launch(own, `sh -c "${job}"; true`)

  await pid()
  lose()

  is((await ended).signal, 'SIGTERM')
  match(output(), /cleaned/)
})

test('a command that ignores SIGTERM is killed after `killAfterMs`', async () => {
  const { ended, pid, lose } = launch(own, "trap '' TERM; echo $$; sleep 1000", { killAfterMs: 50 })

  await pid()
  lose()

  is((await ended).signal, 'SIGKILL')
})

test('a command does not start if its lease has expired', async () => {
  const lease = { signal: new AbortController().signal, expiresAtNs: () => 0n }

  const { ended, output } = launch(own, 'echo begun', { lease })

  instance(await ended.catch(caught), CommandLost)
  is(output(), '')
})

test('while this process hangs, a command is killed when its lease expires, even if it prints endlessly', async () => {
  let remainingMs = 3_600_000
  let isSent = false
  const expiresAtNs = (): bigint => {
    isSent = remainingMs === 1_000
    return fromNow(remainingMs)
  }
  const lease = { signal: new AbortController().signal, expiresAtNs }
  const launched = launch(own, 'echo $$; exec yes', { lease })
  const pid = await launched.pid()

  // Shortens the lease, waits until the launcher is told, and then blocks the event loop to prevent renewals.
  remainingMs = 1_000
  await waitUntil(() => isSent)
  while (!hasEnded(pid)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)

  instance(await launched.ended.catch(caught), CommandLost)
})

test("a command's processes are killed when the process that launched it is killed", async () => {
  const parent = fork(fileURLToPath(new URL('./launching.test-support.ts', import.meta.url)), {
    silent: true,
  })

  const [pid] = await once(parent.stdout as Readable, 'data')
  is(hasEnded(Number(`${pid}`)), false)

  parent.kill('SIGKILL')
  await waitUntil(() => hasEnded(Number(`${pid}`)))
})

for (const signal of ['KILL', 'STOP']) {
  test(`after SIG${signal} to the launcher, its commands are killed and reported lost, and new commands can run`, async () => {
    const other = launch(own, 'echo $$; exec sleep 1000')
    const pid = await other.pid()

    const failures = [other, launch(own, `kill -${signal} $PPID; sleep 1000`)].map(({ ended }) =>
      ended.catch(caught),
    )

    for (const error of await Promise.all(failures)) instance(error, CommandLost)
    is(hasEnded(pid), true)
    equal(await run(own, 'echo again'), [success, 'again\n'])
  })
}

test.run()
