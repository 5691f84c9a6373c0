// One round of `--service all`: the workloads of the store, the locks and the jobs, from their start to their
// verdicts.

import type { Findings, Nemesis, Workload } from '@quorate/testkit'
import type { ServiceProcess } from '../../support/service-process.ts'
import type { Clocks } from '../clocks.ts'
import { JobWorkload, jobs } from '../jobs/workload.ts'
import { LockWorkload, locks } from '../locks/workload.ts'
import { StoreWorkload } from '../store/workload.ts'
import type { Setting, WorkloadKind } from '../workload.ts'

export type RoundFigures = Readonly<Record<'responded' | 'events' | 'leases' | 'grants' | 'attempts', number>>

/**
 * The store's clients pause ten times as long as when they are alone, which leaves processor time for the
 * others.
 */
const pauseMsMax = 500

/** Returns the seeded fault of the run, if it belongs to this workload. */
export const findFault = <Fault extends string>(
  kind: WorkloadKind<Fault>,
  { seededFault }: Setting,
): Fault | undefined => kind.seededFaults.find((each) => each === seededFault)

export class Round implements Workload<RoundFigures> {
  readonly nemesis: Nemesis<ServiceProcess>
  readonly parts: { readonly store: StoreWorkload; readonly locks: LockWorkload; readonly jobs: JobWorkload }
  #isJudged = false

  /**
   * @param sockets path of the operator's socket of each node
   * @param first present revision of the store, which has no keys
   */
  constructor(
    setting: Setting,
    nemesis: Nemesis<ServiceProcess>,
    sockets: readonly string[],
    first: number,
    clocks: Clocks,
  ) {
    const urls = sockets.map((socket) => `unix:${socket}`)
    this.nemesis = nemesis
    this.parts = {
      store: new StoreWorkload(setting, nemesis, { sockets, first, pauseMsMax }),
      locks: new LockWorkload({ ...setting, seededFault: findFault(locks, setting) }, nemesis),
      jobs: new JobWorkload({ ...setting, seededFault: findFault(jobs, setting) }, nemesis, urls, clocks),
    }
  }

  start(): Promise<void> {
    return this.#inAll((part) => part.start())
  }

  beforeEpisode(episode: number): Promise<void> {
    return this.#inAll((part) => part.beforeEpisode(episode))
  }

  recover(): Promise<void> {
    return this.#inAll((part) => part.recover())
  }

  /** Judges only once, so that no violation is reported twice. */
  async judge(): Promise<void> {
    if (this.#isJudged) return
    this.#isJudged = true
    await this.#inAll((part) => part.judge())
  }

  close(): Promise<void> {
    return this.#inAll((part) => part.close())
  }

  findings(): Findings<RoundFigures> {
    const { responded, events, leases } = this.parts.store.findings().stats
    const { stats, faults = {} } = this.parts.locks.findings()
    const { attempts } = this.parts.jobs.findings().stats
    return { stats: { responded, events, leases, grants: stats.grants, attempts }, summary: {}, faults }
  }

  evidence(): Record<string, string> {
    return Object.fromEntries(
      Object.entries(this.parts).flatMap(([service, part]) =>
        Object.entries(part.evidence()).map(([name, text]) => [`${service}-${name}`, text]),
      ),
    )
  }

  /** Runs a phase in all parts at once. Even if one fails, the others end before the next phase begins. */
  async #inAll(phase: (part: Workload) => Promise<void>): Promise<void> {
    const phases = Object.values(this.parts).map(phase)
    await Promise.allSettled(phases)
    await Promise.all(phases)
  }
}
