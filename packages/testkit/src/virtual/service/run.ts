// Takes one simulation run through its phases. First the user's callers use the service while faults come and
// go. Then the cluster recovers, the callers stop, the remaining timers fire, and the final state is checked.

import { type Moment, RunFailure } from '../../report/report.ts'
import type { AppliedCommand } from '../../report/transcript.ts'
import type { SimulationResult } from '../../simulate/replicas/simulate.ts'
import { Callers } from './callers.ts'
import { fastForward } from './fast-forward.ts'
import { FaultInjector } from './fault-injector.ts'
import type { AnyService, CausedFault, SimulatedRun } from './options.ts'
import type { RunPlan } from './plan.ts'
import { type RunSetup, RunState } from './run-state.ts'
import type { ServiceCluster } from './service-cluster.ts'

/** How long the repaired cluster runs undisturbed before the checks start. */
const settleMs = 5_000

const catchUpDeadlineMs = 120_000

export class Run<S extends AnyService> implements SimulatedRun {
  readonly cluster: ServiceCluster
  readonly isHarsh: boolean
  readonly faults: readonly CausedFault[]

  /** True while the user's `afterFaults` or `check` is running. It stays true if that function fails. */
  isChecking = false

  readonly #state: RunState<S>
  readonly #callers: Callers<S>
  readonly #injector: FaultInjector<S>

  constructor(setup: RunSetup<S>) {
    this.#state = new RunState(setup)
    this.#callers = new Callers(this.#state, this)
    this.#injector = new FaultInjector(this.#state, this.#callers)

    this.cluster = setup.cluster
    this.isHarsh = this.#state.isHarsh
    this.faults = this.#injector.caused
  }

  get applied(): readonly AppliedCommand[] {
    return this.#state.observer.transcript.applied
  }

  /** The faults and failed calls so far, for the failure report. */
  get notes(): readonly Moment[] {
    return this.#state.notes
  }

  /** The part of the plan that has been played so far. */
  get playedPlan(): RunPlan {
    const { plan, elapsedMs } = this.#state
    const playedMs = Math.max(0, Math.ceil(elapsedMs))
    return { ...plan, faults: this.#injector.played, durationMs: Math.min(plan.durationMs, playedMs) }
  }

  count(event: string): void {
    this.#state.observer.count(event)
  }

  async play(): Promise<SimulationResult> {
    const { cluster, service, options, observer } = this.#state
    const severity = this.isHarsh ? 'harsh' : 'gentle'
    cluster.note(`a ${severity} run; a dead host stalls the ring for ${cluster.failureDetectionMs} ms`)

    // Without a previous service, the old build has no operations to call, so the upgrade has to come first.
    if (service.previous === undefined) await this.#injector.upgradeIfDue()
    await this.#callers.start()
    await this.#injector.run()
    await this.#injector.upgradeIfDue()

    cluster.note('the faults are over')
    await cluster.repair()
    await cluster.clock.advance(settleMs)
    await this.#catchUp()

    await this.#runUserCheck(() => options.afterFaults?.(this))
    await this.#callers.stop()
    this.#checkOutcomes()

    this.#state.addNote('the callers have stopped, and the clocks leap to the remaining timers')
    const reachedLastTimer = await fastForward(cluster)
    if (!reachedLastTimer) this.count('runs that have not reached their last timer')
    await this.#catchUp()

    // The cluster does not know the machine's type, hence the cast.
    await this.#runUserCheck(() => options.check?.(cluster.service(1).replica.state as never, this))
    await observer.checkNodes(cluster)
    return this.#summarize()
  }

  async #runUserCheck(check: () => unknown): Promise<void> {
    this.isChecking = true
    await check()
    this.isChecking = false
  }

  #checkOutcomes(): void {
    const violation = this.#callers.outcomes.findViolation(this.#state.service, this.applied)
    if (violation !== undefined) throw new RunFailure('An outcome is false', violation)
  }

  /** Waits for every node, since one that rejoined may still be applying expensive commands it missed. */
  async #catchUp(): Promise<void> {
    for (const nodeid of this.cluster.nodes) {
      await this.cluster.callNode(nodeid, ({ replica }) => replica.barrier({ deadlineMs: catchUpDeadlineMs }))
    }
  }

  #summarize(): SimulationResult {
    const { cluster, options, observer } = this.#state
    return {
      seeds: 1,
      steps: cluster.clock.steps,
      events: observer.events,
      commands: this.#callers.outcomes.counts,
      effects: observer.effects,
      neverSucceeds: options.neverSucceeds ?? [],
      neverRan: observer.listNeverRan(this.#injector.allowedFaults),
    }
  }
}
