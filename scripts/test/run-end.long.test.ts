// A test run leaves nothing behind, however it ends.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { waitUntil } from '../../test/support/wait-until.ts'
import { markedProcesses, waitForExit } from './processes.ts'
import { limitMs, outputOf, startRun } from './run.test-support.ts'

test('a file that hangs is stopped and its test is named, even if it keeps the CPU busy', async () => {
  const output = await outputOf(startRun(10_000, 'hanging', 'busy', 'open-handle'))

  is(output.match(/This file has reached its timeout and gets SIGTERM/g)?.length, 3)
  match(output, 'FAIL scripts/test/fixtures/hanging.ts: hangs in the test "hangs"\n')
  match(output, 'FAIL scripts/test/fixtures/busy.ts: hangs in the test "spins"\n')
  match(output, 'FAIL scripts/test/fixtures/open-handle.ts: hangs after its last test')
  is(output.includes('<running>'), false)
  match(output, /, 3 failed\n$/)
})

test('a file may take longer than the timeout, as long as its tests keep finishing', async () => {
  match(await outputOf(startRun(10_000, 'many-slow')), /\n12 passed, 0 failed\n$/)
})

/** Waits until the fixture has started its daemon. Returns the mark for `markedProcesses`. */
async function waitForDaemon(run: ChildProcess): Promise<string> {
  const mark = `${process.env['QUORATE_TEST_RUN'] ?? ''}/${run.pid}-`
  await waitUntil(() => markedProcesses(mark).some(({ command }) => command === 'sleep 300'))
  return mark
}

for (const signal of ['SIGINT', 'SIGKILL'] as const) {
  test(`${signal} to the runner stops the tests and every process that they started`, async () => {
    const run = startRun(limitMs, 'starts-daemon-and-hangs')
    const mark = await waitForDaemon(run)

    run.kill(signal)
    run.stdout?.resume()
    const [code] = await once(run, 'exit')

    if (signal !== 'SIGKILL') is(code, 1)
    equal(await waitForExit(mark, limitMs), [])
  })
}

test.run()
