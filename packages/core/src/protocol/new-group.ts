// Builds the record with which one stopped replica starts a new group from its log. An operator asks for this
// in one of two ways:
//
// - A *restore* starts an unrelated group from a backup, and leaves the old group alone (R5.35).
// - A *recovery* starts a group that replaces the old one, whose replicas retire when they hear of it
//   (round/retire.ts).
//
// Either way, the replica's whole log counts as committed, and the ordinary rounds do the rest. See
// docs/protocol/membership.md.

import { failOnProblem, nodeListProblem } from '../check-options.ts'
import { badOption, QuorateError } from '../errors.ts'
import { noBallot, sameBallot } from '../model/ballot.ts'
import type { Index } from '../model/entry.ts'
import { type GroupId, unite, type VoterSet } from '../model/group.ts'
import type { StoreId } from '../model/identity.ts'
import type { StorageRecord } from '../model/storage-record.ts'

/**
 * How many ballot numbers a new group skips. The old group may have run more rounds since the data was
 * stored, and its ballots must not be reused.
 */
const ballotGap = 2 ** 20

interface NewGroupFields extends Pick<StorageRecord, 'group' | 'voters' | 'storeId'> {
  /** Index of the last stored entry. */
  readonly lastIndex: Index
}

/** Returns the record of a new group's first voter, which continues the log that `old` describes. */
export function buildFirstRecord(old: StorageRecord, fields: NewGroupFields): StorageRecord {
  const { group, voters, storeId, lastIndex } = fields
  const highestBallotNumber = Math.max(old.promised.number, old.epoch.ballot.number)

  return {
    storeId,
    source: storeId,
    group,
    replacedAtMs: null,
    voters,
    promised: { ...noBallot, number: highestBallotNumber + ballotGap },
    epoch: { ballot: noBallot, participants: [] },
    blank: false,
    certain: lastIndex,
    commit: lastIndex,
    wallAheadMs: old.wallAheadMs,
    digest: old.digest,
  }
}

/** Whether a replica has this file's record, because it has not adopted the new group's first epoch yet. */
export function isFirstRecord({ blank, epoch }: Pick<StorageRecord, 'blank' | 'epoch'>): boolean {
  return !blank && sameBallot(epoch.ballot, noBallot)
}

export interface RecoveryInput {
  /** The node that recovers. */
  readonly nodeid: number

  /** Index of its last stored entry. */
  readonly lastIndex: Index

  /** The operator's choice of voters, if any. */
  readonly voters?: readonly number[] | undefined

  /** The time of day, in milliseconds since 1970. */
  readonly wallMs: number

  /** Returns 53 random bits. */
  random(): number
}

/**
 * Returns the record with which a replica recovers its group (R5.57).
 *
 * @throws {QuorateError} `Rejected` if the replica is blank, and `BadOption` if `voters` is not allowed
 */
export function buildRecoveredRecord(old: StorageRecord, input: RecoveryInput): StorageRecord {
  if (old.blank || old.group === null) throw nothingToRecover()

  return buildFirstRecord(old, {
    group: buildLaterGroup(old.group, old.replacedAtMs, input),
    voters: chooseVoters(old.voters, input),
    storeId: input.random() as StoreId,
    lastIndex: input.lastIndex,
  })
}

export function nothingToRecover(): QuorateError {
  return new QuorateError(
    'Rejected',
    "This node does not have the group's data, because it has not joined the group or has not finished " +
      'catching up. Nothing was changed. Recover a node that has the data, or restore a backup',
  )
}

/** Returns an id that ranks after every group that the replica knows, even if its clock is behind (R5.59). */
function buildLaterGroup(old: GroupId, replacedAtMs: number | null, input: RecoveryInput): GroupId {
  const latestKnownMs = replacedAtMs ?? old.startedMs
  const startedMs = Math.max(Math.floor(input.wallMs), latestKnownMs + 1)

  return { random: input.random(), origin: old.origin, startedMs }
}

/** Chooses the voters of the recovered group (R5.58). */
function chooseVoters({ policy, nodeids }: VoterSet, { nodeid, voters }: RecoveryInput): VoterSet {
  if (policy === 'majority') {
    if (voters === undefined) return { nodeids: [nodeid], policy }

    badOption(
      'Only a group with the policy votequorum can be recovered with other voters. With the policy majority, ' +
        'this node becomes the only voter, and you can add other voters afterwards',
    )
  }

  const chosen = voters ?? nodeids
  failOnProblem('The group cannot be recovered: voters ', nodeListProblem(chosen))
  if (!chosen.includes(nodeid)) {
    badOption(
      `The group cannot be recovered: this node (${nodeid}) is not among the voters (${chosen.join(', ')}). ` +
        'Name voters that include it',
    )
  }

  return { nodeids: unite(chosen), policy }
}
