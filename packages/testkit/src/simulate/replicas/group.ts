// Data that all replicas of one run share: the setting, the versions of the machine, the invariants, the
// counters, and the clients.

import {
  type Incarnation,
  type Index,
  type LoopEngineOptions,
  listVersions,
  type Machine,
  machineVersions,
  Loop as ProductionLoop,
  type ReplicatedState,
  type StoreId,
  type VoterSet,
} from '@quorate/core/internal/simulation'
import type { Place } from '../world/process.ts'
import type { Random } from '../world/random.ts'
import type { World } from '../world/world.ts'
import { Census } from './census.ts'
import { FaultModel } from './fault-model.ts'
import { Invariants } from './invariants/invariants.ts'
import { openingBounds, Programs } from './operators.ts'
import type { Replica } from './replica.ts'
import { eligibleCount, type Setting } from './setting.ts'

export class Group {
  readonly programs: Programs
  readonly setting: Setting
  readonly Loop: typeof ProductionLoop
  readonly workload: Workload
  readonly invariants: Invariants
  readonly faultModel: FaultModel
  readonly census: Census = new Census()
  /** The latest replica of each node. Wrongly configured nodes (strangers) are not included. */
  readonly replicas: Map<number, Replica> = new Map()
  /**
   * The voters in the configuration, which a process reads at its start. An operator lists a node before
   * adding it.
   */
  configured: VoterSet
  /** True once an operator has forced a round. From then on, replicas may have archived their state. */
  hasForced = false
  /** True once the configuration of all strangers was corrected. */
  areStrangersRepaired = false
  /** Logical clock that grows with the requests and responses of clients. */
  instant = 0
  /** Set before the first step. */
  world!: World

  constructor(
    machine: Machine,
    setting: Setting,
    workload: (group: Group) => Workload,
    Loop: typeof ProductionLoop = ProductionLoop,
  ) {
    this.setting = setting
    const eligible = Array.from({ length: eligibleCount(setting) }, (_, place) => place + 1)
    this.configured = setting.listsStandbys ? { ...setting.voters, nodeids: eligible } : setting.voters
    this.Loop = Loop
    this.programs = new Programs(setting.upgrade ? listVersions(machine) : [machine], this)
    this.invariants = new Invariants(this)
    this.faultModel = new FaultModel(setting.voters)
    this.workload = workload(this)
  }

  /**
   * Records that a request has completed, and returns the instant of the response. Checks that the request
   * saw everything that was confirmed before it started (I6).
   */
  confirm({ nodeid, state }: Replica, what: 'read' | 'write', index: Index, invokedAt: number): number {
    const confirmation = { what, index, invokedAt, returnedAt: ++this.instant }
    this.invariants.generations.of(nodeid, state)?.realTime.confirm(nodeid, confirmation)
    this.census.count(`${what} confirmed`)
    return this.instant
  }
}

/** Decides what the clients of a run do, and checks their responses. */
export interface Workload {
  /** True if the group runs with the determinism guard. */
  readonly guard: boolean
  /** True if a failed trial of a migration is no violation. Default: false. */
  readonly migrationsMayFail?: boolean
  /** Creates the replicated state for the replica on this node. */
  makeState(machine: Machine, nodeid: number): ReplicatedState
  act(replica: Replica, random: Random): void
  /** Returns false while no build may be replaced. Default: true. */
  mayUpgrade?(phase: 'faults' | 'calm'): boolean
  /**
   * Called whenever the calm phase is at rest. Returns true if clients have acted, so that the phase must
   * continue.
   */
  actAtRest?(): boolean
  /** Called in the calm phase: submits something that must get a response. */
  ask(replica: Replica): void
  /** Called when a replica has applied an entry at which the machine emitted events. */
  emitted(replica: Replica, index: Index, events: readonly unknown[]): void
  /** Checks the replicas after each step. @throws {Violation} */
  look?(): void
  /** Checks the responses at the end of the run. @throws {Violation} */
  finish?(): void
  /** Called after each step once the group has recovered, until it returns true. @throws {Violation} */
  afterRecovery?(): boolean
}

/** Returns the options for a new process whose configuration lists `voters`. */
export function engineOptions(
  { nodeid, pid, random }: Place,
  { setting, workload }: Group,
  machine: Machine,
  voters: VoterSet,
): LoopEngineOptions {
  return {
    self: { nodeid, pid, incarnation: (random.bits53() || 1) as Incarnation },
    mayVote: nodeid <= eligibleCount(setting) || voters.nodeids.includes(nodeid),
    voters,
    votersMax: setting.listsStandbys ? setting.voters.nodeids.length : undefined,
    storeId: (random.bits53() || 1) as StoreId,
    protocolVersions: { lowest: 1, highest: 1 },
    machineVersions: machineVersions(machine),
    guard: workload.guard,
    ...openingBounds(setting, random),
    messageBytesMax: Number.POSITIVE_INFINITY,
  }
}
