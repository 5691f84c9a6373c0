// The setting of a run: size of the group, disks, limits, and the mistakes of operators. The seed determines
// what the caller does not choose. So a range of seeds covers small and large groups, with and without disks,
// and with limits so low that runs reach them.

import type { ReplicaBounds, VoterSet } from '@quorate/core'
import { defaultReplicaLimits, defaultReplicaTimeouts } from '@quorate/core/internal'
import { mixSeeds, Random } from '../world/random.ts'

export interface Setting extends ReplicaBounds {
  /** The first voters. */
  readonly voters: VoterSet
  /**
   * Number of nodes that may vote, but are not among the first voters. Their ids follow those of the voters.
   */
  readonly standbys: number
  /** True if the first configuration lists the standbys, too. `votersMax` then chooses the first voters. */
  readonly listsStandbys: boolean
  readonly learners: number
  /** True if an operator changes the voters at random. */
  readonly changes: boolean
  readonly disks: boolean
  /**
   * True if the run may lose more stores than the protocol can survive. The group must then wait for its
   * operator.
   */
  readonly losesMajority: boolean
  /** Voters that make a ring quorate: more than half of them, or any one, as with corosync's `two_node`. */
  readonly quorate: 'majority' | 'any'
  /** When an operator forces a round: never, only if the replicas cannot decide, or also without need. */
  readonly operator: 'never' | 'asked' | 'hasty'
  /** Number of nodes that do not belong to the group. They have the highest ids. */
  readonly strangers: number
  /** True if nodes start with the first version of the machine, and are upgraded during the run. */
  readonly upgrade: boolean
  /** Number of requests that the clients of one replica can have open. */
  readonly waitingMax: number
  readonly steps: number
}

type Chosen = Pick<
  Setting,
  | 'standbys'
  | 'changes'
  | 'learners'
  | 'disks'
  | 'losesMajority'
  | 'steps'
  | 'operator'
  | 'upgrade'
  | 'strangers'
> & {
  /** Number of voters. Their node ids start at 1. */
  readonly nodes: number
  readonly policy: VoterSet['policy']
}

/** The parts of a setting that a caller can choose. */
export type SettingChoice = { readonly [Name in keyof Chosen]?: Chosen[Name] | undefined }

const defaultSteps = 2500
const nodeCounts = [3, 3, 3, 3, 5, 5, 7]
const learnerCounts = [0, 1, 1, 2]
const votequorumOneIn = 8
const twoNodesOneIn = 2
const withoutDisksOneIn = 3
const losesMajorityOneIn = 4
const hastyOneIn = 4
const upgradeOneIn = 4
const strangerCounts = [0, 0, 0, 0, 1, 2]
const standbyCounts = [0, 0, 0, 1]
const changesOneIn = 2
const listsStandbysOneIn = 4
/** A run with changes starts with few voters, so that it has room to grow. */
const changingNodeCounts = [1, 2, 3, 3, 3, 5]
const changingStandbyCounts = [1, 2, 2, 3]

export function drawSetting(seed: number, choice: SettingChoice = {}): Setting {
  const random = new Random(mixSeeds(seed, 0x5e77))
  const drawnNodes = random.pick(nodeCounts)
  const learners = random.pick(learnerCounts)
  const disks = !random.oneIn(withoutDisksOneIn)
  // The policy `votequorum` needs disks.
  const policy =
    choice.policy ??
    (disks && random.oneIn(votequorumOneIn) && choice.disks !== false ? 'votequorum' : 'majority')
  const ofChanges = new Random(mixSeeds(seed, 0xc4a9))
  const changes = policy === 'majority' && (choice.changes ?? ofChanges.oneIn(changesOneIn))
  const fixedNodes = policy === 'votequorum' && ofChanges.oneIn(twoNodesOneIn) ? 2 : drawnNodes
  const nodes = choice.nodes ?? (changes ? ofChanges.pick(changingNodeCounts) : fixedNodes)
  const setting: Setting = {
    changes,
    standbys: choice.standbys ?? ofChanges.pick(changes ? changingStandbyCounts : standbyCounts),
    listsStandbys: changes && ofChanges.oneIn(listsStandbysOneIn),
    voters: { nodeids: Array.from({ length: nodes }, (_, place) => place + 1), policy },
    learners: choice.learners ?? learners,
    disks: policy === 'votequorum' || (choice.disks ?? disks),
    limits: drawLimits(random),
    timeouts: {
      ...defaultReplicaTimeouts,
      snapshotIdleMs: random.pick([300, defaultReplicaTimeouts.snapshotIdleMs]),
    },
    quorate: policy === 'votequorum' ? random.pick(['majority', 'any', 'any'] as const) : 'majority',
    waitingMax: random.pick([4, 12]),
    operator: choice.operator ?? (random.oneIn(hastyOneIn) ? 'hasty' : 'asked'),
    upgrade: choice.upgrade ?? random.oneIn(upgradeOneIn),
    strangers: choice.strangers ?? random.pick(strangerCounts),
    losesMajority: choice.losesMajority ?? random.oneIn(losesMajorityOneIn),
    steps: choice.steps ?? defaultSteps,
  }
  // Without disks, one or two voters cannot be upgraded: each restart would lose the majority of the stores.
  if (!setting.upgrade || setting.disks || (nodes >= 3 && !changes)) return setting
  return choice.disks === false
    ? { ...setting, upgrade: choice.upgrade ?? false }
    : { ...setting, disks: true }
}

/** Number of nodes that can be voters. Their ids start at 1. */
export const eligibleCount = ({ voters, standbys }: Setting): number => voters.nodeids.length + standbys

export const replicaCount = (setting: Setting): number => eligibleCount(setting) + setting.learners

export const nodeCount = (setting: Setting): number => replicaCount(setting) + setting.strangers

function drawLimits(random: Random): ReplicaBounds['limits'] {
  return {
    ...defaultReplicaLimits,
    batchCommandsMax: random.pick([1, 2, 512]),
    proposalsInFlightMax: random.pick([1, 2, 4]),
    uncommittedEntriesMax: random.pick([4, 16, 256]),
    queuedBytesMax: random.pick([250, 1000, defaultReplicaLimits.queuedBytesMax]),
    retainedEntriesMax: random.pick([4, 12, 20, 10_000]),
    chunkBytesMax: random.pick([100, 300, defaultReplicaLimits.chunkBytesMax]),
    chunksInFlightMax: random.pick([1, 2, 4]),
  }
}
