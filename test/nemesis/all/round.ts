// One round of `--service all`. A round runs the store, lock and job workloads side by side on the same
// services, and takes them through every phase together, from their start to their verdicts.

import type { Findings, Nemesis, Workload } from '@quorate/testkit'
import type { ServiceProcess } from '../../support/service-process.ts'
import type { Clocks } from '../clocks.ts'
import { JobWorkload, jobs } from '../jobs/workload.ts'
import { LockWorkload, locks } from '../locks/workload.ts'
import { StoreWorkload } from '../store/workload.ts'
import type { WorkloadContext, WorkloadKind } from '../workload.ts'

export type RoundStats = Readonly<Record<'responded' | 'events' | 'leases' | 'grants' | 'attempts', number>>

interface RoundOptions {
  readonly nemesis: Nemesis<ServiceProcess>
  readonly clocks: Clocks

  /** Path of each node's operator socket. */
  readonly sockets: readonly string[]

  /** Current revision of the store, which must be empty. */
  readonly baseRevision: number
}

/** Ten times the usual pause of the store's clients, which leaves CPU time for the other workloads. */
const storePauseMsMax = 500

/** Returns the run's seeded fault if it belongs to this kind of workload. */
export function findSeededFault<Fault extends string>(
  kind: WorkloadKind<Fault>,
  { seededFault }: WorkloadContext,
): Fault | undefined {
  return kind.seededFaults.find((fault) => fault === seededFault)
}

export class Round implements Workload<RoundStats> {
  readonly nemesis: Nemesis<ServiceProcess>
  readonly workloads: {
    readonly store: StoreWorkload
    readonly locks: LockWorkload
    readonly jobs: JobWorkload
  }
  #isChecked = false

  constructor(context: WorkloadContext, { nemesis, clocks, sockets, baseRevision }: RoundOptions) {
    const urls = sockets.map((socket) => `unix:${socket}`)
    const lockContext = { ...context, seededFault: findSeededFault(locks, context) }
    const jobContext = { ...context, seededFault: findSeededFault(jobs, context) }

    this.nemesis = nemesis
    this.workloads = {
      store: new StoreWorkload(context, nemesis, { sockets, baseRevision, pauseMsMax: storePauseMsMax }),
      locks: new LockWorkload(lockContext, nemesis),
      jobs: new JobWorkload(jobContext, nemesis, urls, clocks),
    }
  }

  start(): Promise<void> {
    return this.#runPhase((workload) => workload.start())
  }

  beforeEpisode(episode: number): Promise<void> {
    return this.#runPhase((workload) => workload.beforeEpisode(episode))
  }

  recover(): Promise<void> {
    return this.#runPhase((workload) => workload.recover())
  }

  /** Checks the histories on the first call only, so that no violation is reported twice. */
  async judge(): Promise<void> {
    if (this.#isChecked) return

    this.#isChecked = true
    await this.#runPhase((workload) => workload.judge())
  }

  close(): Promise<void> {
    return this.#runPhase((workload) => workload.close())
  }

  findings(): Findings<RoundStats> {
    const { responded, events, leases } = this.workloads.store.findings().stats
    const { stats: lockStats, faults = {} } = this.workloads.locks.findings()
    const { attempts } = this.workloads.jobs.findings().stats

    return { stats: { responded, events, leases, grants: lockStats.grants, attempts }, summary: {}, faults }
  }

  evidence(): Record<string, string> {
    const files: Record<string, string> = {}

    for (const [service, workload] of Object.entries(this.workloads)) {
      for (const [name, contents] of Object.entries(workload.evidence())) {
        files[`${service}-${name}`] = contents
      }
    }
    return files
  }

  /** Runs a phase in all workloads concurrently. */
  async #runPhase(phase: (workload: Workload) => Promise<void>): Promise<void> {
    const results = Object.values(this.workloads).map(phase)

    // Let every workload finish before we throw an error, so that this phase cannot overlap the next.
    await Promise.allSettled(results)
    await Promise.all(results)
  }
}
