// Plays the clients of all services against their nodes. For many seeds:
//
//   npm run simulate:services -- --seeds 1000

import type { SimulationResult } from '@quorate/testkit'
import { Random } from '@quorate/testkit/internal/simulation'
import { type SimulateServiceOptions, simulateService } from '@quorate/testkit/service'
import { createAdminWorkload } from './admin-callers.ts'
import { createBoardWorkload } from './board-callers.ts'
import { createFreshnessWorkload } from './freshness-callers.ts'
import { createJobWorkload } from './job-callers.ts'
import { createLedgerWorkload } from './ledger-callers.ts'
import { createLockWorkload } from './lock-callers.ts'
import { createLoginWorkload } from './login-callers.ts'
import { ServedCalls } from './operations.ts'
import { playRecovery } from './recovery.ts'
import { createBuilds, type Simulated } from './service.ts'
import { createStoreWorkload } from './store-callers.ts'

interface PlayOptions extends Pick<SimulateServiceOptions<Simulated>, 'seed' | 'faults' | 'durationMs'> {
  /** True: the run has all workloads. Default: the seed chooses some. */
  readonly isComplete?: boolean
}

/**
 * Every ninth seed forces or restores its group. This is coprime to the number of workloads, so each keeps
 * its turns.
 */
const recoveryInterval = 9

export default async function play({
  isComplete = false,
  ...options
}: PlayOptions): Promise<SimulationResult> {
  const { seed } = options
  // A recovery loses confirmed commands, which the checks of the workloads forbid.
  if (!isComplete && seed % recoveryInterval === 0) return playRecovery(seed)
  const random = new Random(~seed >>> 0)
  const ledger = createLedgerWorkload()
  const { service, directory } = createBuilds(ledger.task)
  const board = createBoardWorkload()
  const store = createStoreWorkload(isComplete || random.oneIn(2))
  // The admin's check comes first, because it resumes the nodes on which jobs must finish.
  const all = [
    createAdminWorkload(),
    ledger,
    store,
    createFreshnessWorkload(),
    createLockWorkload(),
    createJobWorkload(),
    board,
    createLoginWorkload(directory),
  ]
  // Each workload has its turn, and others join it at random. With few, a run is short, and the faults hit
  // each caller often.
  const workloads = all.filter((_, place) => isComplete || place === seed % all.length || random.oneIn(12))
  using calls = new ServedCalls((...call) => {
    for (const each of workloads) each.served?.(...call)
  })
  const result = await simulateService(service, {
    ...options,
    // `addAndGive` has this bug on purpose.
    expectedErrors: [/a second command, 'give'/],
    // With a short history, slow readers must start over, and events must fail.
    ...([board, ledger].includes(workloads[0] as never) &&
      seed % 3 > 0 && { node: { history: { entriesMax: 32 } } }),
    onStart({ replica }) {
      for (const each of workloads) each.follow?.(replica as never)
    },
    callers: Object.assign({}, ...workloads.map(({ callers }) => callers)),
    // A few seeds may call `open` only in the older version, which forbids it.
    neverSucceeds: ['ledger/refuse', 'ledger/addAndGive', 'ledger/open'],
    invariant: (state) =>
      state.ledger.isBreached && 'A client has submitted a command that only operators may',
    async afterFaults(run) {
      const { cluster } = run
      await cluster.callNode(1, ({ service }) =>
        service.identities.addToken('checker', 'checker', { role: 'operator' }),
      )
      for (const each of workloads) await each.check(run, { urls: cluster.urls(), token: 'checker' })
    },
  })
  return { ...result, neverRan: [...(result.neverRan ?? []), ...calls.listMissing()] }
}
