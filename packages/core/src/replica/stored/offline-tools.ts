// Functions for stored data without a running replica: they compute the state at an index, and start a new
// group.

import { failOnProblem, nodeListProblem } from '../../check-options.ts'
import { random53 } from '../../digest.ts'
import { badOption, messageOf, QuorateError } from '../../errors.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { checkNames } from '../../machine/define/versions.ts'
import { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { GroupMember } from '../../machine/state/sessions.ts'
import { type Ballot, noBallot } from '../../model/ballot.ts'
import type { Index, Position } from '../../model/entry.ts'
import { checkGroupName, type QuorumPolicy, type VoterSet } from '../../model/group.ts'
import type { StoreId } from '../../model/identity.ts'
import type { StoredDigest } from '../../model/storage-record.ts'
import type { Versions } from '../../model/versions.ts'
import type { StorageOwner, StorageRecord, Stored } from '../../ports/storage.ts'
import { firstGeneration } from '../../protocol/round/generations.ts'
import { historyChanged } from '../calls/call-errors.ts'
import { replay } from '../loop/apply.ts'
import type { LoadedState, Replayed } from '../loop/loop-storage.ts'
import { systemClock } from '../open/clock.ts'
import type { CompleteOptions } from '../open/options.ts'
import { checkStoredVersions, loadSnapshot } from './stored-state.ts'

/** The replicated state at an index of the log. */
export interface StateAt {
  readonly index: Index
  /** The machine's state, as `replica.state` shows it. */
  readonly state: unknown
  /** Digest of 53 bits, equal on all replicas that have applied the same entries. */
  readonly digest: number
  /** Cluster time in milliseconds since 1970. */
  readonly timeMs: number
  readonly versions: Versions
  readonly members: readonly GroupMember[]
}

/**
 * Computes the state after the last stored entry, even if that entry was not committed. Use {@link upTo} for
 * the state at an earlier index.
 *
 * @throws {QuorateError} `WrongMachine`: the data belongs to another machine; other codes: the data is
 * damaged, or the machine cannot apply it
 * @throws the signal's reason
 */
export async function stateAtEnd(machine: Machine, stored: Stored, signal?: AbortSignal): Promise<StateAt> {
  const { replicated, changedAt } = await replayAll(machine, stored, signal)
  // This is no error here, because a replay is the way to debug such a machine.
  if (changedAt !== null) {
    process.emitWarning(`At entry ${changedAt}, this machine gives another state than the replica had`, {
      code: 'QUORATE_HISTORY_CHANGED',
    })
  }
  const { index, timeMs, members } = replicated
  const versions = { protocol: replicated.versions.protocol, machine: replicated.versions.machine }
  return { index, state: replicated.state, digest: replicated.digest(), timeMs, versions, members }
}

/** Applies all stored entries, even those that were not committed. */
export async function replayAll(machine: Machine, stored: Stored, signal?: AbortSignal): Promise<Replayed> {
  checkMachineName(machine, stored)
  const found = await loadSnapshot(stored)
  const commit = found.start.index + found.entries.length
  const whole = { ...found, record: { ...found.record, commit } }
  return replay(new ReplicatedState(machine), whole, systemClock, signal)
}

function checkMachineName(machine: Machine, { owner }: Stored): void {
  if (machine.name !== owner.machine) {
    throw new QuorateError(
      'WrongMachine',
      `The stored data belongs to the machine '${owner.machine}', not to '${machine.name}'. Pass the machine that wrote this data`,
    )
  }
}

type ReplayOptions = Pick<CompleteOptions, 'machine' | 'clock'> &
  Partial<Pick<CompleteOptions, 'guard' | 'history' | 'signal' | 'acceptHistory'>>

/**
 * Does with stored data what a replica does when it opens: checks it, applies the committed entries, and
 * tries to migrate.
 */
export async function replayStored(
  stored: Stored,
  { machine, clock, signal, acceptHistory, ...options }: ReplayOptions,
): Promise<LoadedState & Required<Pick<LoadedState, 'replayed' | 'migrationFailure'>>> {
  const found = await loadSnapshot(stored)
  checkStoredVersions(found, machine)
  const replayed = await replay(new ReplicatedState(machine, options), found, clock, signal)
  const { replicated, changedAt } = replayed
  // The last VIEW entry may be in the snapshot.
  checkNames(machine, replicated.versions)
  if (changedAt !== null && changedAt !== acceptHistory) {
    throw historyChanged(replicated.versions, stored.record.digest as StoredDigest)
  }
  // This trial delays no other replica. It reveals a faulty `migrate` on the first node of a rolling upgrade.
  return { ...found, replayed, migrationFailure: replicated.tryMigration().failure }
}

/** Result of {@link checkUpgrade}. */
export interface UpgradeCheck {
  /** Last committed entry of the data. */
  readonly index: Index
  /** Number of entries that were applied again. The others were part of a snapshot. */
  readonly replayed: number
  /** Version of the machine in the data. */
  readonly from: number
  /** Version after the migration. */
  readonly to: number
}

/**
 * Checks that a replica with this machine could open the stored data, and migrate it to its version. Changes
 * nothing.
 *
 * @throws {QuorateError} `WrongMachine`; `MachineFailed`: `migrate` fails; or as `openReplica` would for this
 * data
 * @throws the signal's reason
 */
export async function checkUpgrade(
  machine: Machine,
  stored: Stored,
  signal?: AbortSignal,
): Promise<UpgradeCheck> {
  checkMachineName(machine, stored)
  const { replayed, migrationFailure } = await replayStored(stored, { machine, clock: systemClock, signal })
  const { index, versions } = replayed.replicated
  if (migrationFailure !== null) {
    throw new QuorateError(
      'MachineFailed',
      `The migration from version ${versions.machine} to ${machine.version} fails: ${messageOf(migrationFailure.error)}. Fix migrate`,
      { cause: migrationFailure.error },
    )
  }
  return {
    index,
    replayed: index - (stored.snapshot?.index ?? 0),
    from: versions.machine,
    to: machine.version,
  }
}

/**
 * Returns the stored data as if the log ended at `index`.
 *
 * @throws {QuorateError} `BadOption`: the state at `index` cannot be computed from the stored data
 */
export function upTo(stored: Stored, index: Index): Stored {
  const { record, snapshot, start, entries } = stored
  const oldest = snapshot?.index ?? 0
  const newest = start.index + entries.length
  if (index < oldest) badOption(`index ${index} is too old: the oldest state available is ${oldest}`)
  if (index > newest) badOption(`index ${index} is beyond the log: its last entry is ${newest}`)
  const certain = Math.min(record.certain, index)
  const commit = Math.min(record.commit, index)
  const digest = (record.digest?.index ?? 0) <= index ? record.digest : null
  return {
    ...stored,
    record: { ...record, certain, commit, digest },
    entries: entries.slice(0, index - start.index),
  }
}

/** Options of {@link newGroup}. Default: the values of the old group. */
export interface NewGroupOptions {
  readonly group?: string | undefined
  /** Node on which the storage will be used, one of the voters. */
  readonly nodeid?: number | undefined
  readonly voters?: readonly number[] | undefined
  readonly policy?: QuorumPolicy | undefined
}

/**
 * Owner and record for the storage of the new group's first voter. The snapshot and the entries stay the
 * same.
 */
export interface NewGroup {
  readonly owner: StorageOwner
  readonly record: StorageRecord
}

/**
 * Makes a stored replica the first voter of a new group. The group continues the replica's state and log
 * (R5.35).
 *
 * @throws {QuorateError} `BadOption`: an option is not valid, or the stored log is empty
 */
export function newGroup(stored: Stored, options: NewGroupOptions = {}): NewGroup {
  const storeId = random53() as StoreId
  const { owner, record } = stored
  const { index } = endOf(stored)
  if (index === 0) bad('the stored log is empty, so there is nothing to start a group with')
  const { nodeid = owner.nodeid, group = owner.group } = options
  const voters = voterSet(record.voters, options)
  if (!voters.nodeids.includes(nodeid)) {
    bad(`node ${nodeid}, which will use the storage, is not among the voters (${voters.nodeids})`)
  }
  return {
    owner: { ...owner, nodeid, group: checkGroupName(group) },
    record: {
      voters,
      storeId,
      source: storeId,
      blank: false,
      certain: index,
      commit: index,
      group: firstGeneration(random53()),
      promised: ballotAfter(record),
      epoch: { ballot: noBallot, participants: [] },
      wallAheadMs: record.wallAheadMs,
      digest: record.digest,
    },
  }
}

export function endOf({ start, entries }: Stored): Position {
  return { index: start.index + entries.length, chain: entries.at(-1)?.chain ?? start.chain }
}

/**
 * Returns a ballot above those of the old group, which may have run more rounds since the data was stored.
 */
function ballotAfter({ promised, epoch }: StorageRecord): Ballot {
  return { ...noBallot, number: Math.max(promised.number, epoch.ballot.number) + 2 ** 20 }
}

function voterSet(before: VoterSet, { voters, policy = before.policy }: NewGroupOptions): VoterSet {
  if (policy !== 'majority' && policy !== 'votequorum') {
    bad(`policy must be 'majority' or 'votequorum' (got ${policy})`)
  }
  if (voters === undefined) return { nodeids: before.next ?? before.nodeids, policy }
  failOnProblem('The group cannot be restored: voters ', nodeListProblem(voters))
  return { nodeids: [...voters].sort((a, b) => a - b), policy }
}

function bad(message: string): never {
  throw new QuorateError('BadOption', `The group cannot be restored: ${message}`)
}
