// The state that the callers, the fault injector and the checks share during one simulation run.

import type { Moment } from '../../report/report.ts'
import { mixSeeds, Random } from '../../simulate/world/random.ts'
import type { Observer } from './observer.ts'
import type { AnyService, SimulateServiceOptions } from './options.ts'
import type { OpenPlan } from './plan.ts'
import type { ServiceCluster } from './service-cluster.ts'

/** One in this many runs is harsh. */
const harshOneIn = 4

export interface RunSetup<S extends AnyService> {
  readonly cluster: ServiceCluster
  readonly service: S
  readonly options: SimulateServiceOptions<S>
  readonly plan: OpenPlan
  readonly observer: Observer
}

export class RunState<S extends AnyService> {
  readonly cluster: ServiceCluster
  readonly service: S
  readonly options: SimulateServiceOptions<S>
  readonly plan: OpenPlan
  readonly observer: Observer

  /** See `SimulatedRun.isHarsh`. */
  readonly isHarsh: boolean

  /** The events that a failure report may show, such as faults and failed calls. */
  readonly notes: Moment[] = []

  /** Progress of the rolling upgrade. A run without an upgrade starts at `'done'`. */
  upgrade: 'due' | 'started' | 'done'

  #callersStartMs = Number.POSITIVE_INFINITY

  constructor({ cluster, service, options, plan, observer }: RunSetup<S>) {
    this.cluster = cluster
    this.service = service
    this.options = options
    this.plan = plan
    this.observer = observer

    this.isHarsh = cluster.random.oneIn(harshOneIn)
    this.upgrade = plan.isUpgraded ? 'due' : 'done'
  }

  /** Virtual time since `markCallersStarted`, or `-Infinity` before that call. */
  get elapsedMs(): number {
    return this.cluster.clock.monotonicMs() - this.#callersStartMs
  }

  /** True once the planned duration has passed. */
  get isTimeUp(): boolean {
    return this.elapsedMs >= this.plan.durationMs
  }

  markCallersStarted(): void {
    this.#callersStartMs = this.cluster.clock.monotonicMs()
  }

  /** Records an event for both the failure report and the full trace. */
  addNote(text: string): void {
    this.notes.push({ atMs: this.cluster.clock.monotonicMs(), text })
    this.cluster.note(text)
  }

  /**
   * Creates a generator that depends only on the run's seed and on `purpose`, so that it yields the same
   * numbers when other parts of the plan are removed.
   */
  createRandom(purpose: string): Random {
    let { seed } = this.options
    for (const character of purpose) seed = mixSeeds(seed, character.charCodeAt(0))

    return new Random(seed)
  }
}
