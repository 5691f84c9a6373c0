// The group's part of the replicated state, and the format of snapshots.

import { messageOf, QuorateError } from '../../errors.ts'
import type { Index } from '../../model/entry.ts'
import type { GroupId } from '../../model/group.ts'
import type { Incarnation } from '../../model/identity.ts'
import { noTimeOfDay, type TimeOfDay } from '../../model/time-of-day.ts'
import { type AgreedVersions, noVersions } from '../../model/versions.ts'
import { ChunkEncoder } from '../data/chunk-encoder.ts'
import { defaultMachineLimits, type MachineLimits } from '../define/limits.ts'
import type { Machine } from '../define/machine.ts'
import { lowestVersion } from '../define/versions.ts'
import { Effects, type SavedEffects } from '../effects/effects.ts'
import type { ReadableApplication } from '../run/application-state.ts'
import { type CommandResponse, failedResponse, notCalled, RejectedResponse } from '../run/responses.ts'
import { IdempotencyKeys, type SavedKeys } from './idempotency.ts'
import { MetadataRecords } from './metadata.ts'
import { type GroupMember, Session, SessionTable } from './sessions.ts'
import { restoreTimer, type SavedTimer, saveTimer, Timers } from './timers.ts'

export interface GroupState {
  /** Identifies the group and its generation; `null` before the first VIEW entry. */
  id: GroupId | null
  index: Index
  /** Cluster time. */
  timeMs: number
  revision: number
  /** The first revision since the group was started, forced or restored. */
  firstRevision: number
  timeOfDay: TimeOfDay
  /** Seed of the group's randomness; 0 before the first VIEW entry. */
  seed: number
  /** The agreed versions; 0 before the first VIEW entry. */
  versions: AgreedVersions
  limits: MachineLimits
  guard: boolean
  members: readonly GroupMember[]
  readonly sessions: SessionTable
  readonly keys: IdempotencyKeys
  readonly timers: Timers
  readonly effects: Effects
  readonly metadata: MetadataRecords
}

/** @param guard initial setting of the determinism guard. The first VIEW entry replaces this setting */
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

/** Returns a copy of the state that the next entry does not affect until it is complete. */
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
/** Also part of each digest. So a later format needs a higher `digestFormat`. */
const format = 16

type SavedRejection = readonly [place: number, code: string, message: string, data: unknown]
type SavedSession = readonly [
  ...process: [nodeid: number, pid: number, incarnation: Incarnation],
  index: Index,
  absentSinceMs: number | null,
  lowest: number,
  results: readonly CommandResponse[],
  rejections: readonly SavedRejection[],
  /** Places of the failed commands in `results`. */
  failures: readonly number[],
  /** Places of the commands that were meant for another version; left out if there are none. */
  uncalled?: readonly number[],
]
interface SavedGroup extends Omit<GroupState, 'sessions' | 'keys' | 'timers' | 'effects' | 'metadata'> {
  readonly keys: SavedKeys
  readonly sessions: readonly SavedSession[]
  readonly timers: readonly SavedTimer[]
  readonly scheduled: number
  readonly stalledMs: number
  readonly effects: SavedEffects
  readonly metadata: ReadonlyMap<string, string>
}

/** Returns an encoder of a snapshot. Later changes of the state do not affect its bytes. */
export function snapshotEncoder(
  machine: Machine,
  state: GroupState,
  application: Pick<ReadableApplication, 'save'>,
): ChunkEncoder {
  const { keys, timers, effects } = state
  const large = { keys: keys.save(), timers: timers.all().map(saveTimer), effects: effects.save() }
  const sessions = state.sessions.all().map((session) => saveSession(session, { withMessages: true }))
  return encoderOf(machine, state, { ...large, sessions }, application.save())
}

/**
 * Returns an encoder of the bytes that a digest covers: those of a snapshot, with fingerprints for its large
 * parts.
 */
export function digestEncoder(
  machine: Machine,
  state: GroupState,
  application: ReadableApplication,
): ChunkEncoder {
  const { keys, timers, effects } = state
  const large = { keys: keys.fingerprint(), timers: timers.fingerprint(), effects: effects.fingerprint() }
  // R13.8
  const sessions = state.sessions.all().map((session) => saveSession(session, { withMessages: false }))
  return encoderOf(machine, state, { ...large, sessions }, application.fingerprint())
}

function encoderOf(
  machine: Machine,
  state: GroupState,
  saved: Record<'keys' | 'sessions' | 'timers' | 'effects', unknown>,
  application: unknown,
): ChunkEncoder {
  const { sessions, timers, effects, metadata, ...others } = state
  const group: Record<keyof SavedGroup, unknown> = {
    ...others,
    keys: saved.keys,
    sessions: saved.sessions,
    timers: saved.timers,
    scheduled: timers.scheduled,
    stalledMs: timers.stalledMs,
    effects: saved.effects,
    metadata: metadata.encoded,
  }
  return new ChunkEncoder([magic, format, machine.name, state.versions.machine, group, application])
}

/**
 * @param snapshot the decoded snapshot. Its objects become part of the restored state
 * @throws {QuorateError} `Malformed`: it is not a snapshot; `WrongMachine`: it belongs to another machine;
 * `VersionTooNew`, `VersionTooOld`: this build cannot read its format, or `machine` cannot run its version
 */
export function restoreGroupState(
  machine: Machine,
  snapshot: unknown,
): { readonly group: GroupState; readonly application: unknown } {
  if (!Array.isArray(snapshot) || snapshot[0] !== magic) malformed('the header is wrong')
  const [, writtenFormat, name, version, group, application] = snapshot
  if (writtenFormat !== format) {
    throw new QuorateError(
      writtenFormat < format ? 'VersionTooOld' : 'VersionTooNew',
      `The snapshot has format ${writtenFormat}, but this build reads only format ${format}. ` +
        'Start the build that wrote it',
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
    return malformed(messageOf(cause), cause)
  }
}

/** Throws if the machine cannot run version `needed`. The message starts with `what`, such as 'The group'. */
export function checkVersion(machine: Machine, needed: number, what: string): void {
  const { name, version } = machine
  const lowest = lowestVersion(machine)
  const runs = `this build has version ${version} of machine '${name}' (lowest supported: ${lowest})`
  if (needed > version) {
    throw new QuorateError('VersionTooNew', `${what} has version ${needed}, but ${runs}. Start a newer build`)
  }
  if (needed !== 0 && needed < lowest) {
    throw new QuorateError(
      'VersionTooOld',
      `${what} has version ${needed}, but ${runs}. First upgrade the group with a build that runs versions ` +
        `${needed} to ${lowest}. A machine runs the versions that it names as 'previous'`,
    )
  }
}

function saveSession(
  { process, index, absentSinceMs, lowest, responses }: Session,
  { withMessages }: { readonly withMessages: boolean },
): SavedSession {
  const { nodeid, pid, incarnation } = process
  const results = responses.map((response) =>
    response instanceof RejectedResponse || typeof response === 'symbol' ? undefined : response,
  )
  const rejections = responses.flatMap((response, place): SavedRejection[] =>
    response instanceof RejectedResponse
      ? [[place, response.code, withMessages ? response.message : '', response.data]]
      : [],
  )
  const placesOf = (kind: symbol) =>
    responses.flatMap((response, place) => (response === kind ? [place] : []))
  const failures = placesOf(failedResponse)
  const uncalled = placesOf(notCalled)
  const saved = [
    nodeid,
    pid,
    incarnation,
    index,
    absentSinceMs,
    lowest,
    results,
    rejections,
    failures,
  ] as const
  return uncalled.length === 0 ? saved : [...saved, uncalled]
}

function restoreGroup(saved: SavedGroup): GroupState {
  const { sessions, timers, scheduled, stalledMs, effects, metadata, ...others } = saved
  return {
    ...others,
    keys: new IdempotencyKeys(saved.keys),
    sessions: new SessionTable(sessions.map(restoreSession)),
    timers: new Timers(timers.map(restoreTimer), scheduled, stalledMs),
    effects: new Effects(effects),
    metadata: new MetadataRecords(metadata),
  }
}

function restoreSession(saved: SavedSession): Session {
  const [
    nodeid,
    pid,
    incarnation,
    index,
    absentSinceMs,
    lowest,
    results,
    rejections,
    failures,
    uncalled = [],
  ] = saved
  const responses = [...results]
  for (const [place, code, message, data] of rejections) {
    responses[place] = new RejectedResponse(code, message, data)
  }
  for (const place of failures) responses[place] = failedResponse
  for (const place of uncalled) responses[place] = notCalled
  const session = new Session({ nodeid, pid, incarnation }, index, lowest, responses)
  session.absentSinceMs = absentSinceMs
  return session
}

function malformed(why: string, cause?: unknown): never {
  throw new QuorateError('Malformed', `These bytes are not a snapshot of a replicated state: ${why}`, {
    cause,
  })
}
