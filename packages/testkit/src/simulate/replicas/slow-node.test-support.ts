// A simulated group with the default timeouts, in which one node is slow and nothing else fails. A client
// writes at a healthy node, and the run measures for how long that node cannot commit. All invariants are
// checked meanwhile.

import type { ReplicaLimits } from '@quorate/core'
import { defaultReplicaLimits, defaultReplicaTimeouts } from '@quorate/core/internal'
import { defineMachine, type Loop, type State } from '@quorate/core/internal/simulation'
import { denseFaults } from '../world/fault-plan.ts'
import type { SlowPart } from '../world/node.ts'
import type { ProcessContext } from '../world/process.ts'
import { mixSeeds } from '../world/random.ts'
import { World } from '../world/world.ts'
import { Group } from './group.ts'
import { TestWorkload } from './protocol-run.ts'
import { Replica } from './replica.ts'
import { drawSetting, nodeCount, type SettingChoice } from './setting.ts'

export interface SlowNodeOptions
  extends Pick<SettingChoice, 'nodes' | 'policy' | 'standbys' | 'learners' | 'upgrade'> {
  readonly seed: number

  /** Id of the slow node. */
  readonly slow: number

  readonly part: SlowPart

  /** Minimum and maximum duration of one sync or pause. */
  readonly delayMs: readonly [number, number]

  readonly limits?: Partial<ReplicaLimits>

  /** Replaces the replicas' loop, for example by a copy with a seeded fault. */
  readonly Loop?: typeof Loop | undefined
}

/** The client's node, which is never the slow one. */
const healthyNodeid = 2
const healthySyncMs = [1, 4] as const
const writeIntervalMs = 500

/** A write that takes longer than this counts as stalled. */
const writeMsMax = 25

/** Time before the measurement starts: first for the group to form, and then with the node already slow. */
const warmUpMs = { healthy: 5000, slow: 2000 }

const definition = { name: 'slow', version: 1, initial: () => ({}), reducers: { write: () => null } }

/** The machine does nothing, but has two versions so that a run can include an upgrade. */
const machine = defineMachine({
  ...definition,
  version: 2,
  previous: defineMachine(definition),
  migrate: (old) => old,
})

export class SlowNodeRun {
  readonly group: Group

  /** Time for which the client's node was between two epochs, or waited too long for a write. */
  stalledMs = 0

  readonly #options: SlowNodeOptions

  /** Start time of each write that has no response yet, oldest first. */
  #pendingWriteStartsMs: number[] = []

  #steps = 0

  /** Starts a healthy group, and then slows the node down. */
  constructor(options: SlowNodeOptions) {
    const { seed, slow, part, delayMs, limits } = options
    const defaults = { nodes: 3, policy: 'majority', standbys: 0, learners: 0, upgrade: false } as const
    const setting = {
      ...drawSetting(seed, { ...defaults, ...options, disks: true, changes: false, strangers: 0 }),
      limits: { ...defaultReplicaLimits, ...limits },
      timeouts: defaultReplicaTimeouts,
    }

    this.#options = options
    this.group = new Group(machine, setting, (group) => new TestWorkload(group, seed), options.Loop)
    const world = new World({
      seed,
      nodes: nodeCount(setting),
      faults: { weights: { ...denseFaults.weights, wallJump: 0 }, diskLossOneIn: 0, ghostOneIn: 0 },
      start: (context) => this.#startReplica(context),
    })

    this.group.world = world
    for (const nodeid of this.group.replicas.keys()) world.slowDown(nodeid, 'disk', healthySyncMs)

    this.pass(warmUpMs.healthy)
    world.slowDown(slow, part, delayMs)
    this.pass(warmUpMs.slow)
    this.stalledMs = 0
  }

  replica(nodeid: number): Replica {
    return this.group.replicas.get(nodeid) as Replica
  }

  /** Cuts the slow node off for a moment. */
  changeView(): void {
    this.group.world.injectFault('ringAlone', this.#options.slow)
  }

  changeVoters(to: readonly number[]): void {
    const replica = this.replica(healthyNodeid)
    replica.loop.input({ type: 'change', change: { from: replica.state.voters.nodeids, to } })
    replica.settle()
  }

  /**
   * Advances the world by `ms` of virtual time, and adds any stalls to `stalledMs`.
   *
   * @throws {Violation} if an invariant is broken
   */
  pass(ms: number): void {
    const { seed } = this.#options
    const endMs = this.#nowMs + ms

    while (this.#nowMs < endMs) {
      const beforeMs = this.#nowMs
      const wasCommitting = isCommitting(this.replica(healthyNodeid).state)
      const writeDeadlineMs = (this.#pendingWriteStartsMs[0] ?? Number.POSITIVE_INFINITY) + writeMsMax

      this.#steps += 1
      this.group.world.step(mixSeeds(seed, this.#steps))

      const wasStalled = !wasCommitting || this.#nowMs > writeDeadlineMs
      if (wasStalled) this.stalledMs += this.#nowMs - beforeMs
    }
  }

  get #nowMs(): number {
    return this.group.world.environment.nowUs / 1000
  }

  #startReplica(context: ProcessContext): Replica {
    const replica = Replica.start(context, this.group)
    this.group.replicas.set(context.nodeid, replica)
    if (context.nodeid === healthyNodeid) this.#startClient(replica, context)
    return replica
  }

  /** Submits writes at a fixed rate, without waiting for their responses. */
  #startClient(replica: Replica, context: ProcessContext): void {
    this.#pendingWriteStartsMs = []
    const write = (): void => {
      this.#pendingWriteStartsMs.push(this.#nowMs)
      replica.submit('write', [{ input: null }], () => this.#pendingWriteStartsMs.shift())
      context.clock.setTimer(writeIntervalMs, write)
    }

    context.clock.setTimer(writeIntervalMs, write)
  }
}

/** True if the replica is in an epoch that has committed its first entry, and is not an upgrade's trial. */
function isCommitting({ active, installed, commit }: State): boolean {
  if (!active || installed === null) return false

  const { base, upgrade } = installed.install
  return commit > base && upgrade?.isTrial !== true
}
