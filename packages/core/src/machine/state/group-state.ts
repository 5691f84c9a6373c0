// The group state is the part of the replicated state that Quorate maintains alongside the application's:
// members, sessions, timers, effects and so on. This file defines it, and the format of the snapshots that
// hold both parts:
//
//     [magic, format, machine name, machine version, group state, application state]
//
// Replicas detect divergence by comparing digests of the same structure, so the order of its fields matters.

import { keepDataAdvice, messageOf, QuorateError } from '../../errors.ts'
import type { Index } from '../../model/entry.ts'
import type { GroupId } from '../../model/group.ts'
import { convertGroupId, isPrerelease, type PrereleaseGroupId } from '../../model/prerelease.ts'
import { noTimeOfDay, type TimeOfDay } from '../../model/time-of-day.ts'
import { type AgreedVersions, noVersions } from '../../model/versions.ts'
import { ChunkEncoder } from '../data/chunk-encoder.ts'
import { describePath } from '../data/describe.ts'
import { fingerprintOf } from '../data/fingerprint.ts'
import type { LeafCache } from '../data/leaf-cache.ts'
import { defaultMachineLimits, type MachineLimits } from '../define/limits.ts'
import type { Machine } from '../define/machine.ts'
import { findVersion, lowestVersion } from '../define/versions.ts'
import { Effects, type SavedEffects } from '../effects/effects.ts'
import type { ReadableApplication } from '../run/application-state.ts'
import { IdempotencyKeys, type SavedKeys } from './idempotency-keys.ts'
import { MetadataRecords } from './metadata.ts'
import { toPrerelease } from './prerelease-state.ts'
import { restoreSession, type SavedSession, saveSession } from './saved-session.ts'
import { type GroupMember, SessionTable } from './sessions.ts'
import { restoreTimer, type SavedTimer, saveTimer, Timers } from './timers.ts'

export interface GroupState {
  /** The group of the last VIEW entry; `null` before the first VIEW entry. */
  id: GroupId | null

  /** Index of the last applied entry. */
  index: Index

  /** Cluster time of the last applied entry. */
  timeMs: number

  /** Highest revision that has been handed out. */
  revision: number

  /** The first revision since the group was started, recovered or restored. */
  firstRevision: number

  timeOfDay: TimeOfDay

  /** Seed of the group's randomness; 0 before the first VIEW entry. */
  seed: number

  /** The group's secret (../run/secret.ts). It is missing before protocol version 4, whose digests lack it. */
  secret?: string

  /** The agreed versions; 0 before the first VIEW entry. */
  versions: AgreedVersions

  limits: MachineLimits

  /** Whether the machine's functions run under the determinism guard. */
  guard: boolean

  members: readonly GroupMember[]
  readonly sessions: SessionTable
  readonly keys: IdempotencyKeys
  readonly timers: Timers
  readonly effects: Effects
  readonly metadata: MetadataRecords
}

/** Returns the state before the first entry. `guard` applies until the first VIEW entry overrides it. */
export function emptyGroupState(guard: boolean): GroupState {
  return {
    id: null,
    index: 0,
    timeMs: 0,
    revision: 0,
    firstRevision: 0,
    timeOfDay: noTimeOfDay,
    seed: 0,
    versions: noVersions,
    limits: defaultMachineLimits,
    guard,
    members: [],
    sessions: new SessionTable(),
    keys: new IdempotencyKeys(),
    timers: new Timers(),
    effects: new Effects(),
    metadata: new MetadataRecords(),
  }
}

/**
 * Returns a copy for readers to use while the next entry is being applied. Sessions and idempotency keys are
 * shared with the original, because they only change once the entry is complete.
 */
export function checkpointGroupState(state: GroupState): GroupState {
  const { timers, effects, metadata } = state
  return {
    ...state,
    timers: timers.copy(),
    effects: effects.copy(),
    metadata: new MetadataRecords(metadata.encoded),
  }
}

const magic = 'quorate-state'

/** Version of the snapshot format. Digests include it, so raising it requires a higher `digestFormat`. */
const format = 16

interface SavedGroup
  extends Omit<GroupState, 'id' | 'sessions' | 'keys' | 'timers' | 'effects' | 'metadata'> {
  readonly id: GroupId | PrereleaseGroupId | null
  readonly keys: SavedKeys
  readonly sessions: readonly SavedSession[]
  readonly timers: readonly SavedTimer[]
  readonly scheduled: number
  readonly stalledMs: number
  readonly effects: SavedEffects
  readonly metadata: ReadonlyMap<string, string>
}

/** The collections that a snapshot and a digest represent differently. */
type Collections = Record<'keys' | 'sessions' | 'timers' | 'effects', unknown>

/** Returns an encoder for a snapshot. Later changes to the state do not affect its output. */
export function snapshotEncoder(
  machine: Machine,
  state: GroupState,
  application: Pick<ReadableApplication, 'save'>,
  cache?: LeafCache,
): ChunkEncoder {
  const collections = {
    keys: state.keys.save(),
    timers: state.timers.all().map(saveTimer),
    effects: state.effects.save(),
    sessions: state.sessions.all().map((session) => saveSession(session, { withMessages: true })),
  }
  return createEncoder(machine, state, collections, application.save(), cache)
}

/**
 * Returns an encoder for the bytes that a digest covers. They resemble a snapshot, but fingerprints stand in
 * for the large parts, and rejection messages are left out because they may differ between replicas (R13.8).
 */
export function digestEncoder(
  machine: Machine,
  state: GroupState,
  application: ReadableApplication,
): ChunkEncoder {
  const collections = {
    keys: state.keys.fingerprint(),
    timers: state.timers.fingerprint(),
    effects: state.effects.fingerprint(),
    sessions: state.sessions.all().map((session) => saveSession(session, { withMessages: false })),
  }
  const fingerprint = isPrerelease(state.id)
    ? fingerprintOf(toPrerelease(findVersion(machine, state.versions.machine), application.state))
    : application.fingerprint()

  return createEncoder(machine, state, collections, fingerprint)
}

function createEncoder(
  machine: Machine,
  state: GroupState,
  collections: Collections,
  application: unknown,
  cache?: LeafCache,
): ChunkEncoder {
  // `id` and `keys` stay among the other fields and are overwritten below, so they keep their positions.
  const { sessions, timers, effects, metadata, ...otherFields } = state
  const group: { [Name in keyof SavedGroup]: unknown } = {
    ...otherFields,
    id: isPrerelease(state.id) ? state.id.prerelease : state.id,
    keys: collections.keys,
    sessions: collections.sessions,
    timers: collections.timers,
    scheduled: timers.scheduled,
    stalledMs: timers.stalledMs,
    effects: collections.effects,
    metadata: metadata.encoded,
  }

  const snapshot = [magic, format, machine.name, state.versions.machine, group, application]
  const applicationIndex = snapshot.length - 1

  // Users know the application's part as `state`, and not by its position in the snapshot.
  const describe = (path: readonly unknown[]): string =>
    path[0] === applicationIndex ? `state${describePath(path.slice(1))}` : describePath(path)

  return new ChunkEncoder(snapshot, describe, cache)
}

/**
 * Restores the group state from a decoded snapshot, and returns it with the application's state, which is
 * still in its saved form. The result takes ownership of the snapshot's objects.
 *
 * @throws {QuorateError} `Malformed` if the value is not a snapshot
 * @throws {QuorateError} `WrongMachine` if the snapshot belongs to another machine
 * @throws {QuorateError} `VersionTooNew` or `VersionTooOld` if its format or machine version is unsupported
 */
export function restoreGroupState(
  machine: Machine,
  snapshot: unknown,
): { readonly group: GroupState; readonly application: unknown } {
  if (!Array.isArray(snapshot) || snapshot[0] !== magic) throw malformedError('the header is wrong')

  const [, writtenFormat, name, version, group, application] = snapshot
  if (writtenFormat !== format) {
    throw new QuorateError(
      writtenFormat < format ? 'VersionTooOld' : 'VersionTooNew',
      `Another build of Quorate wrote the snapshot in format ${writtenFormat}, and this one reads only ` +
        `format ${format}. ${keepDataAdvice}`,
    )
  }
  if (name !== machine.name) {
    throw new QuorateError(
      'WrongMachine',
      `The snapshot belongs to machine '${name}', and this build runs '${machine.name}'`,
    )
  }
  checkVersion(machine, version, 'The snapshot')

  try {
    return { group: restoreGroup(group), application }
  } catch (cause) {
    throw malformedError(messageOf(cause), cause)
  }
}

/**
 * Throws unless this build can run version `needed` of the machine. A new group has version 0, which passes.
 *
 * @param subject the start of the error message, such as 'The group'
 */
export function checkVersion(machine: Machine, needed: number, subject: string): void {
  const { name, version } = machine
  const lowest = lowestVersion(machine)
  const mismatch =
    `${subject} has version ${needed}, but ` +
    `this build has version ${version} of machine '${name}' (lowest supported: ${lowest})`

  if (needed > version) throw new QuorateError('VersionTooNew', `${mismatch}. Start a newer build`)
  if (needed !== 0 && needed < lowest) {
    throw new QuorateError(
      'VersionTooOld',
      `${mismatch}. First upgrade the group with a build that runs versions ` +
        `${needed} to ${lowest}. A machine runs the versions that it names as 'previous'`,
    )
  }
}

function restoreGroup(saved: SavedGroup): GroupState {
  const { id, sessions, timers, scheduled, stalledMs, effects, metadata, ...otherFields } = saved
  return {
    id: id !== null && 'generation' in id ? convertGroupId(id) : id,
    ...otherFields,
    keys: new IdempotencyKeys(saved.keys),
    sessions: new SessionTable(sessions.map(restoreSession)),
    timers: new Timers(timers.map(restoreTimer), scheduled, stalledMs),
    effects: new Effects(effects),
    metadata: new MetadataRecords(metadata),
  }
}

function malformedError(reason: string, cause?: unknown): QuorateError {
  const message = `These bytes are not a snapshot of a replicated state: ${reason}`
  return new QuorateError('Malformed', message, { cause })
}
