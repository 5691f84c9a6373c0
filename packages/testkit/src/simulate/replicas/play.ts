// Plays one run: replicas in a simulated world, with clients, operators and wrongly configured nodes
// (strangers).

import type { Loop, Machine } from '@quorate/core/internal/simulation'
import { type Plan, type RunOptions, type RunResult, runPlan, wholePlan } from '../run.ts'
import { RejectedWrite } from '../world/disk.ts'
import type { FaultPlan } from '../world/fault-plan.ts'
import type { Statistics } from '../world/statistics.ts'
import type { ReplicaEventKind } from './census.ts'
import { manage, stopLeaving } from './cluster-manager.ts'
import type { LossLimit } from './fault-model.ts'
import { Group, type Workload } from './group.ts'
import { changeVoters, forceApart, forceInHaste, strikeDuringChange, tune } from './operators.ts'
import { calmStepsMax, Progress } from './progress.ts'
import { Replica } from './replica.ts'
import { nodeCount, type Setting } from './setting.ts'
import { isStranger, startStranger } from './strangers.ts'
import { type InvariantName, Violation } from './violation.ts'

export interface SeedOptions {
  readonly seed: number
  /**
   * The replicas' event loop, for example a copy with a deliberate bug (seeded fault). Default: the original.
   */
  readonly Loop?: typeof Loop | undefined
  /** By default, all steps of the faulty phase are played. */
  readonly plan?: Plan | undefined
  readonly traceLines?: number | undefined
  readonly diskLives?: RunOptions['diskLives']
}

interface PlayOptions extends SeedOptions {
  /** The newest version. In a run with an upgrade, nodes start with the oldest of its `previous` versions. */
  readonly machine: Machine
  readonly setting: Setting
  readonly workload: (group: Group) => Workload
  readonly faults?: Partial<FaultPlan> | undefined
}

export interface Played extends RunResult {
  /** The violated invariant, or `'error'` if another error was thrown. */
  readonly invariant: InvariantName | 'error' | undefined
  /** True if the run ended because the group was waiting for an operator. Invariant I7 allows this. */
  readonly isWaiting: boolean
  /** The highest version of the machine that a replica has at the end. */
  readonly version: number
  readonly events: Statistics<ReplicaEventKind>
}

export function play(options: PlayOptions): Played {
  const { seed, setting, plan = wholePlan(seed, setting.steps), traceLines = 0, faults = {} } = options
  const group = new Group(options.machine, setting, options.workload, options.Loop)
  const { replicas } = group
  const progress = new Progress(group)
  const result = runPlan({
    plan,
    faults,
    traceLines,
    diskLives: options.diskLives,
    nodes: nodeCount(setting),
    hasDisk: () => setting.disks,
    quorate: (nodeids) => isQuorate(setting, nodeids),
    begin(world) {
      group.world = world
    },
    start: (place) => {
      if (isStranger(group, place.nodeid)) return startStranger(group, place)
      const replica = Replica.start(place, group)
      replicas.set(place.nodeid, replica)
      return replica
    },
    client: (nodeid, random) => {
      const replica = replicas.get(nodeid)
      if (replica === undefined) return
      group.workload.act(replica, random)
      changeVoters(group, replica, random)
      forceApart(group, replica, random)
      manage(group, replica, random)
    },
    disturb: (nodeid, random) => {
      forceInHaste(group, random)
      tune(group, replicas.get(nodeid), random)
      // Half of the time, only voters are upgraded. The group can then raise its version while a learner is
      // away. When the learner returns, its build is too old.
      if (group.workload.mayUpgrade?.('faults') ?? true) {
        group.programs.replaceSome(random.oneIn(2) ? setting.voters.nodeids : [...replicas.keys()], random)
      }
    },
    mayLose: (nodeid) => group.faultModel.mayLose(nodeid, chooseLossLimit(group)),
    storeLost: (nodeid) => group.faultModel.lost(nodeid),
    step: () => {
      strikeDuringChange(group)
      stopLeaving(group)
      group.census.faultsSeen(group.world.environment.statistics, group.faultModel.isChanging)
      group.workload.look?.()
    },
    calm: { reached: (world) => progress.reached(world), stepsMax: calmStepsMax, what: 'an agreement' },
  })
  return {
    ...result,
    invariant: invariantOf(result),
    isWaiting: progress.isWaiting,
    version: Math.max(0, ...[...replicas.values()].map(({ loop }) => loop.replicated.versions.machine)),
    events: group.census.statistics,
  }
}

/**
 * After a forced round, the protocol does not notice every loss of a majority (R5.20). And the restarts of
 * the calm phase stand for an operator's careful upgrade.
 */
function chooseLossLimit({ setting, hasForced, world }: Group): LossLimit {
  return setting.losesMajority && !hasForced && !world.environment.calm ? 'all-but-one' : 'survivable'
}

function isQuorate({ voters, quorate }: Setting, nodeids: readonly number[]): boolean {
  const present = voters.nodeids.filter((nodeid) => nodeids.includes(nodeid)).length
  return quorate === 'any' ? present > 0 : 2 * present > voters.nodeids.length
}

/** A violation without an error means that the group did not recover in the calm phase, which violates I7. */
function invariantOf({ violation, error }: RunResult): Played['invariant'] {
  if (violation === undefined) return undefined
  if (error === undefined) return 'I7'
  if (error instanceof RejectedWrite) return 'storage'
  return error instanceof Violation ? error.invariant : 'error'
}
