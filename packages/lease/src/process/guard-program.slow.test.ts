import { spawn, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { guardProgram } from './guard-program.ts'
import { type SystemCalls, systemCalls } from './perl.ts'

test('a guard that starts only after its parent has died still finds the child by its mark', async () => {
  const { pid: deadParent } = spawnSync('true')
  const mark = randomUUID()
  const child = spawn('cat', { env: { PATH: process.env['PATH'], QUORATE_LEASE: mark } })
  const exit = once(child, 'exit')

  // Adds a one-hour lease (guard-program.ts describes the input lines). Its target is 0, as if the parent had
  // died before it could send the child's PID.
  const input = `+ 0 ${mark} ${process.hrtime.bigint() + 3_600_000_000_000n}\n`
  spawnSync('perl', ['-e', guardProgram(deadParent, systemCalls as SystemCalls)], { input })
  child.stdin.destroy()

  equal(await exit, [null, 'SIGKILL'])
})

test('a guard kills a child whose lease ran out during a suspend, although the parent sends nothing', async () => {
  const child = spawn('sleep', ['1000'], { detached: true })
  const exit = once(child, 'exit')

  // CLOCK_BOOTTIME jumps by two hours once this file exists.
  const hasWoken = join(temporaryFolder('suspend'), 'woken')
  const program = guardProgram(process.pid, systemCalls as SystemCalls)
  const shifted = program.replace('read_clock(7)', `read_clock(7) + (-e '${hasWoken}' ? 7200e9 : 0)`)
  const guard = spawn('perl', ['-e', shifted])

  try {
    guard.stdin.write(`+ -${child.pid} ${randomUUID()} ${process.hrtime.bigint() + 3_600_000_000_000n}\n`)
    await once(guard.stdout, 'data')
    equal(child.signalCode, null)

    writeFileSync(hasWoken, '')
    await waitUntil(() => child.signalCode !== null)
  } finally {
    guard.stdin.end()
    await Promise.all([exit, once(guard, 'exit')])
  }
})

/** Starts a script with a new mark. It prints a line when it is ready. All its processes share its stdout. */
async function startMarked(script: string) {
  const mark = randomUUID()

  // The mark comes last in an environment that is longer than Perl's buffer.
  const env = { PATH: process.env['PATH'], FILLER: 'x'.repeat(20_000), QUORATE_LEASE: mark }
  const child = spawn('sh', ['-c', script], { env, detached: true })
  await once(child.stdout, 'data')
  return { mark, child }
}

// None of these lines has the child's PID as its target, so the guard must find the processes by their mark.
const guardCommands = {
  SIGTERM: (mark: string) => `${constants.signals.SIGTERM} ${process.pid} ${mark}\n`,
  SIGKILL: (mark: string) => `${constants.signals.SIGKILL} ${process.pid} ${mark}\n`,
  'lease expiry': (mark: string) => `+ 0 ${mark} 0\n`,
}
const scripts = {
  'call execve(2)': `echo; again='exec sh -c "$0" "$0"'; exec sh -c "$again" "$again"`,
  'call fork(2)': 'echo; for i in $(seq 100); do sleep 1000 & sleep 0.002; done; wait',
}

for (const [cause, activity] of [
  ['SIGTERM', 'call execve(2)'],
  ['SIGKILL', 'call execve(2)'],
  ['SIGKILL', 'call fork(2)'],
  ['lease expiry', 'call execve(2)'],
  ['lease expiry', 'call fork(2)'],
] as const) {
  test(`${cause} reaches processes that ${activity} during the search`, async () => {
    const started = await Promise.all(Array.from({ length: 12 }, () => startMarked(scripts[activity])))
    const input = started.map(({ mark }) => guardCommands[cause](mark)).join('')
    const listRunning = () => started.filter(({ child }) => !child.stdout.closed)

    spawnSync('perl', ['-e', guardProgram(process.pid, systemCalls as SystemCalls)], { input })

    try {
      await waitUntil(() => listRunning().length === 0)
    } finally {
      for (const { child } of listRunning()) process.kill(-(child.pid as number), 'SIGKILL')
    }
  })
}

test.run()
