// The service simulation's entry point, which runs real clients against real nodes on virtual time. A seed
// determines the faults and the workloads, which each exercise and check one feature. To run many seeds:
//
//   npm run simulate:services -- --seeds 1000

import type { SimulationResult } from '@quorate/testkit'
import { Random } from '@quorate/testkit/internal/simulation'
import { type SimulatedRun, type SimulateServiceOptions, simulateService } from '@quorate/testkit/service'
import { AdminWorkload } from './admin-callers.ts'
import { BoardWorkload } from './board-callers.ts'
import { FreshnessWorkload } from './freshness-callers.ts'
import { JobWorkload } from './job-callers.ts'
import { LedgerWorkload } from './ledger-callers.ts'
import { LockWorkload } from './lock-callers.ts'
import { LoginWorkload } from './login-callers.ts'
import { ServedCalls } from './operations.ts'
import { playRecovery } from './recovery.ts'
import { createBuilds, type Simulated, type Workload } from './service.ts'
import { StoreWorkload } from './store-callers.ts'

interface PlayOptions extends Pick<SimulateServiceOptions<Simulated>, 'seed' | 'faults' | 'durationMs'> {
  /** Runs all workloads together. By default, the seed chooses a few. */
  readonly isComplete?: boolean
}

/**
 * Every ninth seed recovers or restores its group. The interval is coprime to the number of workloads, so that
 * recoveries displace all of them equally often.
 */
const recoveryInterval = 9

/** Each workload joins another workload's run with a chance of one in this many. */
const joinOdds = 12

/** With so little history, slow watches have to start over and slow event streams have to fail. */
const shortHistory = { node: { history: { entriesMax: 32 } } }

/** Plays one seed, and throws if any check fails. */
export default async function play({
  isComplete = false,
  ...options
}: PlayOptions): Promise<SimulationResult> {
  const { seed } = options

  // A recovery needs a separate run, because the workloads do not tolerate the loss of confirmed commands.
  if (!isComplete && seed % recoveryInterval === 0) return playRecovery(seed)

  const { service, workloads } = setUp({ seed, isComplete })
  using calls = new ServedCalls((path, input, result) => {
    for (const workload of workloads) workload.onCallServed?.(path, input, result)
  })

  const result = await simulateService(service, {
    ...options,
    // `addAndGive` has this bug on purpose.
    expectedErrors: [/a second command, 'give'/],
    ...(usesShortHistory(seed, workloads) && shortHistory),
    onStart({ replica }) {
      for (const workload of workloads) workload.onNodeStart?.(replica as never)
    },
    callers: Object.assign({}, ...workloads.map(({ callers }) => callers)),
    // A few seeds may call `open` only in the older version, which forbids it.
    neverSucceeds: ['ledger/refuse', 'ledger/addAndGive', 'ledger/open'],
    invariant: (state) =>
      state.ledger.isBreached && 'A client has submitted a command that only operators may',
    afterFaults: (run) => checkWorkloads(run, workloads),
  })

  const { neverRan = [] } = result
  return { ...result, neverRan: [...neverRan, ...calls.listMissing()] }
}

/** Creates the service, and chooses the seed's workloads. */
function setUp({ seed, isComplete }: PlayOptions): { service: Simulated; workloads: Workload[] } {
  const random = new Random(~seed >>> 0)
  const ledger = new LedgerWorkload()
  const { service, directory } = createBuilds(ledger.performTask)

  // The admin workload comes first, because its check resumes the drained nodes on which jobs must finish.
  const candidates: Workload[] = [
    new AdminWorkload(),
    ledger,
    new StoreWorkload({ compacts: isComplete || random.oneIn(2) }),
    new FreshnessWorkload(),
    new LockWorkload(),
    new JobWorkload(),
    new BoardWorkload(),
    new LoginWorkload(directory),
  ]
  if (isComplete) return { service, workloads: candidates }

  // Consecutive seeds rotate through the workloads, and others join at random. Having only a few keeps a run
  // short, and lets the faults hit each caller often.
  const mainIndex = seed % candidates.length
  const workloads: Workload[] = []
  for (const [index, workload] of candidates.entries()) {
    if (index === mainIndex || random.oneIn(joinOdds)) workloads.push(workload)
  }
  return { service, workloads }
}

/** True for two out of three seeds whose first workload is the board or the ledger. */
function usesShortHistory(seed: number, [first]: readonly Workload[]): boolean {
  const hasSlowReaders = first instanceof BoardWorkload || first instanceof LedgerWorkload
  return hasSlowReaders && seed % 3 > 0
}

async function checkWorkloads(run: SimulatedRun, workloads: readonly Workload[]): Promise<void> {
  const { cluster } = run
  const token = 'checker'
  await cluster.callNode(1, ({ service }) =>
    service.identities.addToken('checker', token, { role: 'operator' }),
  )

  for (const workload of workloads) await workload.check(run, { urls: cluster.urls(), token })
}
