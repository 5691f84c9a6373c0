// Checks that each seeded fault (a bug that was added on purpose) is noticed. For each fault, the simulator
// plays the seeds 1, 2, 3 and so on, until a run fails with the fault but succeeds without it.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { runJobs, type SettingChoice } from '@quorate/testkit/internal/simulation'
import { type SeededFault, seededFaultNames } from '../../packages/core/seeded-faults/catalogue.ts'
import { faultsInEffects } from '../../packages/core/seeded-faults/effects.ts'
import { faultsInLoop } from '../../packages/core/seeded-faults/loop.ts'
import { faultsInRecoveredRecord } from '../../packages/core/seeded-faults/recovery.ts'
import { faultsInMachine } from '../../packages/core/seeded-faults/time.ts'
import { faultsInViews } from '../../packages/core/seeded-faults/views.ts'
import { faultsInVoters } from '../../packages/core/seeded-faults/voters.ts'
import { type FaultResult, type Job, worker } from './worker-jobs.ts'

/** Seeds to try for a fault that no test notices. So far, at most 819 were needed. */
const seedsMax = 5000

/** Seeds to try for a fault that a test notices. */
const seedsWithTestMax = 100

interface SeededFaultsOptions {
  /** Faults to play. An empty list plays all. */
  readonly faults: readonly string[]

  readonly jobs: number
  readonly json: boolean
}

/** Prints which seed, or which test, notices each fault. A fault that nothing notices sets exit code 1. */
export async function playSeededFaults({ faults, jobs, json }: SeededFaultsOptions): Promise<void> {
  const selected = seededFaultNames.filter((fault) => faults.length === 0 || faults.includes(fault))
  const results = await play(selected, jobs, (detection) => {
    if (!json) console.log(formatLine(detection))
  })

  const missed = results.filter(({ shownBy }) => shownBy === null)
  if (json) console.log(JSON.stringify({ faults: results, missed: missed.map(({ fault }) => fault) }))
  else console.log(`\n${results.length - missed.length} of ${results.length} faults were noticed`)

  process.exitCode = missed.length > 0 ? 1 : 0
}

/** The seed or the test that notices a fault. */
interface Detection {
  readonly fault: string

  /** The last seed that was played. */
  readonly seed: number

  /** Description of the violation, or `null`. */
  readonly violation: string | null

  /** `'seed'` if a seed notices the fault. Otherwise the path of a test that notices it, or else `null`. */
  readonly shownBy: string | null
}

async function play(
  faults: readonly SeededFault[],
  jobs: number,
  report: (detection: Detection) => void,
): Promise<readonly Detection[]> {
  const results: Detection[] = []
  const record = ({ fault, seed, violation }: Omit<FaultResult, 'type'>): void => {
    const shownBy = violation === null ? findTest(fault) : 'seed'
    const detection = { fault, seed, violation: violation?.text ?? null, shownBy }
    results.push(detection)
    report(detection)
  }

  await runJobs<Job, FaultResult>(worker, faults.filter(isSimulated).map(createJob), jobs, record)
  for (const fault of faults) {
    if (!isSimulated(fault)) record({ fault, seed: 0, violation: null })
  }

  return results
}

/**
 * Simulated replicas run no effects and use the unmodified machine, transport and recovery, so only tests can
 * notice faults there.
 */
const unsimulatedFaults = {
  ...faultsInEffects,
  ...faultsInMachine,
  ...faultsInLoop,
  ...faultsInViews,
  ...faultsInRecoveredRecord,
}

const isSimulated = (fault: SeededFault): boolean => !(fault in unsimulatedFaults)

const createJob = (fault: SeededFault): Job => ({
  type: 'fault',
  fault,
  choice: chooseSetting(fault),
  seedsMax: findTest(fault) === null ? seedsMax : seedsWithTestMax,
})

const core = 'packages/core/src'
const tests = readdirSync(join(root, core), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => join(core, name))
  .concat('test/replica/effects.slow.test.ts')
  .map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }))

/** Returns the test file that runs a scenario with the fault; `null` if there is none. */
const findTest = (fault: SeededFault): string | null =>
  tests.find(({ text }) => text.includes(`'${fault}'`))?.path ?? null

/** The faults that only the simulator can notice. */
export const faultsWithoutTest: readonly SeededFault[] = seededFaultNames.filter(
  (fault) => findTest(fault) === null,
)

/** Some faults show only with certain settings. Each pattern matches the names of such faults. */
const settings: readonly (readonly [RegExp, SettingChoice])[] = [
  [/^(quorum|alone|fencing|hand-over)-/, { policy: 'votequorum' }],
  [/retire|^replaced-/, { operator: 'hasty' }],
  [/^unable|trial/, { upgrade: true }],
  [/stranger/, { strangers: 2 }],
]

/** Small groups are fast and show the same faults. Settings that a fault does not need would only hide it. */
function chooseSetting(fault: string): SettingChoice {
  const plain: SettingChoice = { policy: 'majority', operator: 'asked', upgrade: false, strangers: 0 }
  const special = settings.find(([pattern]) => pattern.test(fault))?.[1]
  const voters = fault in faultsInVoters ? { changes: true } : { nodes: 3, standbys: 0, changes: false }
  return { steps: 1500, ...voters, ...plain, ...special }
}

function formatLine({ fault, seed, violation, shownBy }: Detection): string {
  const name = fault.padEnd(28)
  if (violation !== null) return `${name} ${String(seed).padStart(6)}  ${violation}`
  return `${name} > ${String(seed).padStart(4)}  ${shownBy ?? 'NOT NOTICED'}`
}
