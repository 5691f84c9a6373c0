// Decides which faults hit a simulation run and when, or replays the faults of an earlier run.
//
// Faults are organized in lanes. Those in one lane happen one after another, while the lanes run
// concurrently. A gentle run has a single lane. A harsh run has three, but only the first may hit the nodes
// or their ring.

import { RunFailure } from '../../report/report.ts'
import { isSettingsCommand } from '../../simulate/coverage.ts'
import { Random } from '../../simulate/world/random.ts'
import type { Callers } from './callers.ts'
import { faults, needsRepair } from './faults.ts'
import type { AnyService, CausedFault } from './options.ts'
import type { PlannedFault, ServiceFault } from './plan.ts'
import type { RunState } from './run-state.ts'

/** Some faults, such as a voter change, wait for the group. If it is stuck, the run must fail, not hang. */
const faultTimeoutMs = 900_000

const firstFaultDelayMs = 1_000
const firstFaultJitterMs = 3_000
const faultGapMsMax = 2_000

/** A harsh run sometimes uses this limit instead of a fault's own maximum duration. */
const harshDurationMsMax = 40_000

/** The fixed part of the break that follows each fault in a gentle run. */
const recoveryMs = 5_000

export class FaultInjector<S extends AnyService> {
  /** The faults so far, as the user's checks see them. */
  readonly caused: CausedFault[] = []

  /** The faults that the lanes have started so far, in a form that can be replayed. */
  readonly played: PlannedFault[] = []

  readonly #state: RunState<S>
  readonly #callers: Callers<S>

  constructor(state: RunState<S>, callers: Callers<S>) {
    this.#state = state
    this.#callers = callers
  }

  /** The faults that the user listed, or by default all that are possible in this run. */
  get allowedFaults(): readonly ServiceFault[] {
    const allNames = Object.keys(faults) as ServiceFault[]
    return this.#state.options.faults ?? allNames.filter((name) => this.#isPossible(name))
  }

  /** Injects faults for the planned duration, and waits for the last ones. The callers must have started. */
  async run(): Promise<void> {
    const { cluster, plan, isHarsh } = this.#state
    const names = this.#chooseFaults()
    const overlappingNames = names.filter((name) => !needsRepair(name))
    const lanes = isHarsh ? [names.filter(needsRepair), overlappingNames, overlappingNames] : [names]

    await Promise.all(
      lanes.map((laneNames, lane) =>
        plan.faults === null ? this.#playRandomLane(lane, laneNames) : this.#replayLane(lane, plan.faults),
      ),
    )
    await cluster.clock.advance(plan.durationMs - this.#state.elapsedMs)
  }

  /** Performs the upgrade now if the plan includes one and no lane has started it. */
  async upgradeIfDue(): Promise<void> {
    if (this.#state.upgrade === 'due') await this.#inject('upgrade', this.#state.createRandom('upgrade'))
  }

  #isPossible(name: ServiceFault): boolean {
    const { machine } = this.#state.service
    const { actors } = this.#callers

    if (name === 'upgrade') return machine.previous !== undefined
    if (name === 'settings') return [...machine.functions.reducers.keys()].some(isSettingsCommand)
    if (name === 'long-client-pause' && !this.#state.isHarsh) return false
    if (name === 'burst') return actors.some(({ caller }) => caller.burst)
    return faults[name].target !== 'client' || actors.length > 0
  }

  /**
   * Chooses a random subset of the faults, because some bugs need the same fault several times or are masked
   * by another fault, such as a restart. This is known as swarm testing (Groce et al., 2012).
   */
  #chooseFaults(): ServiceFault[] {
    const random = this.#state.createRandom('swarm')
    const possible = this.allowedFaults.filter((name) => this.#isPossible(name))
    const keepOneIn = random.pick([1, 2, 4])

    const chosen: ServiceFault[] = []
    for (const name of possible) {
      if (name !== 'upgrade' && random.oneIn(keepOneIn)) chosen.push(name)
    }

    // The plan decides whether there is an upgrade, and the lanes skip it unless it is due.
    return chosen.length === 0 ? possible : [...chosen, 'upgrade']
  }

  async #playRandomLane(lane: number, names: readonly ServiceFault[]): Promise<void> {
    const state = this.#state
    const { clock } = state.cluster
    const random = state.createRandom(`lane ${lane}`)

    await clock.advance(firstFaultDelayMs + random.below(firstFaultJitterMs))
    while (!state.isTimeUp) {
      const candidates = names.filter((name) => name !== 'upgrade' || state.upgrade === 'due')
      if (candidates.length === 0) return

      const name = random.pick(candidates)
      await this.#play({ name, lane, afterMs: state.elapsedMs, seed: random.bits32() })
      await clock.advance(random.below(faultGapMsMax))
    }
  }

  async #replayLane(lane: number, plannedFaults: readonly PlannedFault[]): Promise<void> {
    for (const fault of plannedFaults) {
      if (fault.lane !== lane) continue

      await this.#state.cluster.clock.advance(fault.afterMs - this.#state.elapsedMs)
      await this.#play(fault)
    }
  }

  async #play(fault: PlannedFault): Promise<void> {
    const { clock, failureDetectionMs } = this.#state.cluster

    this.played.push(fault)
    await this.#inject(fault.name, new Random(fault.seed))

    // A gentle run gives the clients time to notice the fault and renew their leases.
    if (!this.#state.isHarsh) await clock.advance(recoveryMs + failureDetectionMs / 4)
  }

  /** Causes one fault, waits until it is over, and repairs the cluster if necessary. */
  async #inject(name: ServiceFault, random: Random): Promise<void> {
    const { cluster, service, observer, isHarsh } = this.#state
    const { clock } = cluster
    const { target, cause } = faults[name]

    const nodeid = random.pick(cluster.nodes)
    const actor = target === 'client' ? random.pick(this.#callers.actors) : undefined
    const record: CausedFault = { name, nodeid: target === 'node' ? nodeid : null, untilMs: null }
    this.#recordStart(record, target === 'node' ? `node ${nodeid}` : actor?.context.name)

    // A harsh run sometimes crashes a second node as well, which can cost the group its majority.
    const secondNodeid = random.pick(cluster.nodes)
    if (isHarsh && target === 'node' && secondNodeid !== nodeid && random.oneIn(3)) {
      this.#state.addNote(`fault: crash of node ${secondNodeid}`)
      cluster.kill(secondNodeid)
    }

    const cancelTimeout = clock.setTimer(faultTimeoutMs, () => {
      throw new RunFailure(`The fault '${name}' does not end`, `It has waited for ${faultTimeoutMs / 1000} s`)
    })
    await cause({
      cluster,
      random,
      nodeid,
      client: actor?.process ?? clock.root,
      newBuild: service,
      bugs: observer.bugs,
      waitUpTo: (msMax) => clock.advance(this.#drawDurationMs(msMax, random)),
      burst: () => this.#callers.burst(),
    })
    cancelTimeout()

    if (needsRepair(name)) await cluster.repair()
    this.#recordEnd(record)
  }

  #drawDurationMs(msMax: number, random: Random): number {
    const isProlonged = this.#state.isHarsh && random.oneIn(3)
    return random.below(isProlonged ? harshDurationMsMax : msMax)
  }

  #recordStart(fault: CausedFault, victim: string | undefined): void {
    const { name } = fault
    if (name === 'upgrade') this.#state.upgrade = 'started'

    this.#state.observer.count(`fault ${name}`)
    this.caused.push(fault)
    this.#state.addNote(victim === undefined ? `fault: ${name}` : `fault: ${name} of ${victim}`)
  }

  #recordEnd(fault: CausedFault): void {
    if (fault.name === 'upgrade') this.#state.upgrade = 'done'

    fault.untilMs = this.#state.cluster.clock.monotonicMs()
    this.#state.addNote(`the ${fault.name} is over`)
  }
}
