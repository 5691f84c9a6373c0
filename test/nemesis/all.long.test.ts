// Runs all services concurrently on three real daemons, for 30 seconds of faults in short rounds
// (docs/internals/fault-testing.md).

import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { match, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import type { AllStats } from './all/workload.ts'
import { runAndCheck } from './program.ts'

const test = clusterTest('nemesis of all services')

test('keys, watches, locks, jobs and backups are correct while an operator works on the group', async () => {
  await runAndCheck<AllStats>(['--service', 'all', '--minutes', '0.5', '--seed', '1'], (result, stderr) => {
    const { responded, events, leases, grants, attempts, faults } = result
    const tasks = ['backup', 'drain', 'restart', 'change-voters'].map((task) => faults[task] ?? 0)

    // Otherwise the run would prove nothing.
    ok(Math.min(responded, events, leases, grants, attempts, ...tasks) > 0, stderr)

    const folder = /^Kept in (.+):$/m.exec(stderr)?.[1] as string
    // Node 1 has a sample in which all five measurements are above zero.
    match(readFileSync(join(folder, 'resources.csv'), 'utf8'), /^[\d.]+,1(,[\d.]*[1-9][\d.]*){5}$/m)
    match(readFileSync(join(folder, 'resources.svg'), 'utf8'), 'open files')

    rmSync(folder, { recursive: true })
  })
})

test.run()
