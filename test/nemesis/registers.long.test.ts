// Runs the nemesis from its command line: three concurrent 60-second runs, an interrupted run, and a run with
// invalid arguments.

import { is, match, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { networksBelow, processesIn } from '../support/processes.ts'
import { waitUntil } from '../support/wait-until.ts'
import { type NemesisProcess, runAndCheck, spawnNemesis, waitForExit } from './program.ts'
import type { RegisterStats } from './registers/workload.ts'

const test = clusterTest('nemesis')

async function waitForOutput(nemesis: NemesisProcess, pattern: RegExp): Promise<void> {
  await waitUntil(
    () => pattern.test(nemesis.stdout) || nemesis.child.exitCode !== null,
    () => nemesis.stdout,
  )
  ok(pattern.test(nemesis.stdout), nemesis.stderr)
}

/** Runs the nemesis for a minute. */
const run = (...args: string[]): Promise<void> =>
  runAndCheck<RegisterStats>(
    ['--minutes', '1', ...args],
    ({ operations, faults, troubles, durable }, stderr) => {
      // A run without faults or commits would prove nothing.
      ok(operations.ok > 0, stderr)
      ok(
        Object.values(faults).some((count) => count > 0),
        stderr,
      )

      is(troubles, 0, stderr)
      is(durable, args.includes('--storage'))
      if (durable) ok((faults['kill-all'] ?? 0) > 0, stderr)
    },
  )

test('after 60 s of faults, the history is linearizable, and the replicas are equal and complete', async () => {
  // The first episode of this seed kills all nodes.
  const durable = run('--nodes', '3', '--storage', '--change-voters', '--seed', '48')
  await Promise.all([run('--nodes', '3'), run('--nodes', '5'), durable])
})

test('an interrupt stops the run and leaves nothing behind', async () => {
  const nemesis = spawnNemesis('--minutes', '5')

  // Wait for the first line with a timestamp, which shows that the run has started.
  await waitForOutput(nemesis, /\d s {2}\S/)
  const networks = networksBelow(nemesis.child.pid ?? 0)
  ok(processesIn(networks).length > 0)

  nemesis.child.kill('SIGINT')
  // 130 is 128 + SIGINT.
  is(await waitForExit(nemesis), 130)

  await waitUntil(
    () => processesIn(networks).length === 0,
    () => JSON.stringify(processesIn(networks)),
  )
})

test('invalid arguments are rejected, and the error says what is allowed', async () => {
  const nemesis = spawnNemesis('--nodes', '2')

  is(await waitForExit(nemesis), 2)
  match(nemesis.stderr, /--nodes.*whole number from 3 to 9/)
})

test.run()
