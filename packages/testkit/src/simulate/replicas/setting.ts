// The setting of a run describes the group under test: its size, its disks, its limits, and how its operators
// behave. Anything that the caller does not choose is drawn from the seed, so that a range of seeds covers
// small and large groups, with and without disks, and with limits low enough for runs to reach them.
//
// Node ids start at 1, and are assigned to the voters first, then the standbys, learners and strangers.

import type { ReplicaBounds, VoterSet } from '@quorate/core'
import { defaultReplicaLimits, defaultReplicaTimeouts } from '@quorate/core/internal'
import { mixSeeds, Random } from '../world/random.ts'

export interface Setting extends ReplicaBounds {
  /** The initial voters. */
  readonly voters: VoterSet

  /** Number of nodes that may vote, but are not among the initial voters. */
  readonly standbys: number

  /** True if the initial configuration also lists standbys. `votersMax` then picks the initial voters. */
  readonly listsStandbys: boolean

  /** Number of replicas that never vote. */
  readonly learners: number

  /** True if an operator changes the voters at random. */
  readonly changes: boolean

  readonly disks: boolean

  /** True if the run may lose more stores than the protocol survives. The group then needs its operator. */
  readonly losesMajority: boolean

  /** Voters that make a ring quorate: more than half of them, or any one, as with corosync's `two_node`. */
  readonly quorate: 'majority' | 'any'

  /** When an operator recovers the group: never, only if the replicas cannot decide, or even needlessly. */
  readonly operator: 'never' | 'asked' | 'hasty'

  /** Number of misconfigured nodes, which use the group's name but do not belong to it. */
  readonly strangers: number

  /** True if nodes start with the first version of the machine, and are upgraded during the run. */
  readonly upgrade: boolean

  /** Number of requests that the clients of one replica can have open. */
  readonly waitingMax: number

  /** Number of steps in the faulty phase. */
  readonly steps: number
}

type Choosable = Pick<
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
  /** Number of voters. */
  readonly nodes: number

  readonly policy: VoterSet['policy']
}

/** The parts of a setting that a caller can choose. */
export type SettingChoice = { readonly [Name in keyof Choosable]?: Choosable[Name] | undefined }

type Membership = Pick<Setting, 'changes' | 'standbys' | 'listsStandbys' | 'voters'>

const defaultSteps = 2500

/** Mixed into the seed to derive two independent sequences of random numbers. */
const salts = { setting: 0x5e77, membership: 0xc4a9 }

// The values from which a setting is drawn. Repeating a value makes it more likely.
const voterCounts = [3, 3, 3, 3, 5, 5, 7]
const standbyCounts = [0, 0, 0, 1]
const learnerCounts = [0, 1, 1, 2]
const strangerCounts = [0, 0, 0, 0, 1, 2]
const votequorumRules = ['majority', 'any', 'any'] as const
const openRequestLimits = [4, 12]
const snapshotIdleTimeoutsMs = [300, defaultReplicaTimeouts.snapshotIdleMs]

// A run with voter changes starts with few voters, so that it has room to grow.
const changingVoterCounts = [1, 2, 3, 3, 3, 5]
const changingStandbyCounts = [1, 2, 2, 3]

// How many of the runs that could have a feature actually get it.
const votequorumOneIn = 8
const twoNodesOneIn = 2
const withoutDisksOneIn = 3
const losesMajorityOneIn = 4
const hastyOneIn = 4
const upgradeOneIn = 4
const changesOneIn = 2
const listsStandbysOneIn = 4

/** Draws the setting of one run. Reordering or skipping draws would change the run of each seed. */
export function drawSetting(seed: number, choice: SettingChoice = {}): Setting {
  const random = new Random(mixSeeds(seed, salts.setting))
  const voterCount = random.pick(voterCounts)
  const learners = random.pick(learnerCounts)
  const disks = !random.oneIn(withoutDisksOneIn)

  let { policy } = choice
  if (policy === undefined) {
    // The `votequorum` policy needs disks.
    const usesVotequorum = disks && random.oneIn(votequorumOneIn) && choice.disks !== false
    policy = usesVotequorum ? 'votequorum' : 'majority'
  }

  const setting: Setting = {
    ...drawMembership(seed, choice, policy, voterCount),
    learners: choice.learners ?? learners,
    disks: policy === 'votequorum' || (choice.disks ?? disks),
    limits: drawLimits(random),
    timeouts: { ...defaultReplicaTimeouts, snapshotIdleMs: random.pick(snapshotIdleTimeoutsMs) },
    quorate: policy === 'votequorum' ? random.pick(votequorumRules) : 'majority',
    waitingMax: random.pick(openRequestLimits),
    operator: choice.operator ?? (random.oneIn(hastyOneIn) ? 'hasty' : 'asked'),
    upgrade: choice.upgrade ?? random.oneIn(upgradeOneIn),
    strangers: choice.strangers ?? random.pick(strangerCounts),
    losesMajority: choice.losesMajority ?? random.oneIn(losesMajorityOneIn),
    steps: choice.steps ?? defaultSteps,
  }
  return avoidImpossibleUpgrade(setting, choice)
}

/** Returns the number of nodes that are eligible to vote. */
export function eligibleCount({ voters, standbys }: Setting): number {
  return voters.nodeids.length + standbys
}

export function replicaCount(setting: Setting): number {
  return eligibleCount(setting) + setting.learners
}

export function nodeCount(setting: Setting): number {
  return replicaCount(setting) + setting.strangers
}

export function nodeidsUpTo(lastNodeid: number): number[] {
  return Array.from({ length: lastNodeid }, (_, index) => index + 1)
}

function drawMembership(
  seed: number,
  choice: SettingChoice,
  policy: VoterSet['policy'],
  defaultVoterCount: number,
): Membership {
  const random = new Random(mixSeeds(seed, salts.membership))
  const changes = policy === 'majority' && (choice.changes ?? random.oneIn(changesOneIn))
  const isTwoNodeCluster = policy === 'votequorum' && random.oneIn(twoNodesOneIn)

  let voterCount = defaultVoterCount
  if (choice.nodes != null) {
    voterCount = choice.nodes
  } else if (changes) {
    voterCount = random.pick(changingVoterCounts)
  } else if (isTwoNodeCluster) {
    voterCount = 2
  }

  return {
    changes,
    standbys: choice.standbys ?? random.pick(changes ? changingStandbyCounts : standbyCounts),
    listsStandbys: changes && random.oneIn(listsStandbysOneIn),
    voters: { nodeids: nodeidsUpTo(voterCount), policy },
  }
}

/**
 * One or two voters cannot be upgraded without disks, because a restart would leave no majority with the
 * data. Such a setting gets disks or loses its upgrade, as far as the caller's choice allows.
 */
function avoidImpossibleUpgrade(setting: Setting, choice: SettingChoice): Setting {
  const alwaysHasEnoughVoters = setting.voters.nodeids.length >= 3 && !setting.changes
  if (!setting.upgrade || setting.disks || alwaysHasEnoughVoters) return setting

  if (choice.disks === false) return { ...setting, upgrade: choice.upgrade ?? false }
  return { ...setting, disks: true }
}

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
