// A test run leaves nothing behind, however it ends.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { markedProcesses, untilEnded } from './processes.ts'
import { limitMs, outputOf, startRun } from './run.test-support.ts'

test('a file that hangs is ended at its time limit, even if it keeps the processor busy', async () => {
  const output = await outputOf(startRun(3000, 'hanging', 'busy', 'open-handle'))
  is(output.match(/This file has reached its timeout and gets SIGTERM/g)?.length, 3)
  match(output, /, 3 failed\n$/)
})

/** Waits until the fixture has started its daemon. Returns the mark with which `markedProcesses` finds the run. */
async function untilDaemonRuns(run: ChildProcess): Promise<string> {
  const mark = `${process.env['QUORATE_TEST_RUN'] ?? ''}/${run.pid}-`
  for (const endMs = performance.now() + limitMs; performance.now() < endMs; await sleep(200))
    if (markedProcesses(mark).some(({ command }) => command === 'sleep 300')) return mark
  throw new Error('The fixture has started no daemon.')
}

for (const signal of ['SIGINT', 'SIGKILL'] as const)
  test(`${signal} to the runner ends the tests and all processes that they have started`, async () => {
    const run = startRun(limitMs, 'starts-daemon-and-hangs')
    const mark = await untilDaemonRuns(run)
    run.kill(signal)
    run.stdout?.resume()
    const [code] = await once(run, 'exit')
    if (signal !== 'SIGKILL') is(code, 1)
    equal(await untilEnded(mark, limitMs), [])
  })

test.run()
