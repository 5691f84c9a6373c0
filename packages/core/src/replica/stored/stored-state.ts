// Restores a replica's state from its storage, and checks that the replica may use what it finds there: the
// data must belong to this replica, be consistent, and have versions that this build supports (R3.4, R5.34).
//
// The data passes through three forms on its way from the disk to the protocol engine:
//
// 1. `Stored` is what the storage returns. Its snapshot is still a stream of chunks.
// 2. `LoadedState` has the snapshot in memory. From it, `restoreSnapshot` rebuilds the machine's state.
// 3. `StoredState` is the part that the engine needs: the record and the log, but no snapshot.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { damageAdvice, otherBuildError, QuorateError } from '../../errors.ts'
import { ChunkDecoder } from '../../machine/data/chunk-decoder.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { checkNames, listNames, listVersions, lowestVersion } from '../../machine/define/versions.ts'
import { checkVersion } from '../../machine/state/group-state.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Index, ViewBody } from '../../model/entry.ts'
import { protocolVersions, type Versions } from '../../model/versions.ts'
import type { StorageOwner, Stored } from '../../ports/storage.ts'
import type { StoredState } from '../../protocol/state.ts'
import { isView } from '../../wire/entry-bytes.ts'
import type { MachineVersions } from '../../wire/messages.ts'
import type { LoadedState } from '../loop/loop-storage.ts'
import { badOpenOption } from '../open/options.ts'

/** Returns the versions of the machine that this build supports. */
export function machineVersions(machine: Machine): MachineVersions {
  const names = listVersions(machine).map(listNames)
  return { lowest: lowestVersion(machine), highest: machine.version, names }
}

/** Reads the stored snapshot into memory, yielding to the event loop after each chunk. */
export async function loadSnapshot({ snapshot, ...stored }: Stored): Promise<LoadedState> {
  if (snapshot === null) return { ...stored, snapshot }

  const decoder = new ChunkDecoder()
  let bytes = 0
  for await (const chunk of snapshot.chunks) {
    readIntactSnapshot(() => decoder.add(chunk))
    bytes += chunk.length
    await nextTurn()
  }

  return { ...stored, snapshot: { index: snapshot.index, bytes, decoder } }
}

/** The storage has verified a snapshot's checksums, so if it cannot be decoded, another build wrote it. */
function readIntactSnapshot(read: () => void): void {
  try {
    read()
  } catch (error) {
    const isUndecodable = error instanceof QuorateError && error.code === 'Malformed'
    throw isUndecodable ? otherBuildError('The stored snapshot', 'its state', error) : error
  }
}

/** Returns the stored log without the entries that the snapshot covers. */
export function logAfterSnapshot({ snapshot, start, entries }: Stored): Pick<Stored, 'start' | 'entries'> {
  const { index, chain } = snapshot ?? start
  return { start: { index, chain }, entries: entries.slice(index - start.index) }
}

/**
 * Returns the data that the protocol engine starts from, or `null` if nothing is stored.
 *
 * @param replicated the result of `replay` if `loaded.replayed` is set. Otherwise it must be a new state,
 * and this function restores the snapshot into it.
 */
export function restoreForEngine(
  replicated: ReplicatedState,
  loaded: LoadedState | null,
): StoredState | null {
  if (loaded === null) return null

  const { record, start, entries, replayed } = loaded
  if (replayed === undefined) restoreSnapshot(replicated, loaded)

  // The engine needs the versions as of the snapshot. A replay saved them before it applied later entries.
  // Without a replay, `replicated` was restored just above and still has them.
  const { versions } = replayed ?? replicated
  return { record, start: { ...start, versions }, entries, applied: replicated.index }
}

/**
 * Restores the snapshot, if there is one, into `replicated`, which must be new.
 *
 * @throws {QuorateError} `Malformed` if the snapshot, the log and the record contradict each other
 * @throws {QuorateError} `UnknownFormat` if the snapshot cannot be decoded
 */
export function restoreSnapshot(replicated: ReplicatedState, loaded: LoadedState): void {
  const { snapshot } = loaded

  if (snapshot !== null) {
    readIntactSnapshot(() => replicated.restoreFrom(snapshot.decoder))
    if (replicated.index !== snapshot.index) {
      throw damagedStorageError(
        `The storage names ${snapshot.index} as the index of its snapshot, ` +
          `but the snapshot contains the state at index ${replicated.index}`,
      )
    }
  }

  checkLogCoversState(loaded, replicated.index)
}

/** Checks that the restored state is committed, and that the log has all committed entries after it. */
function checkLogCoversState({ record, start, entries }: LoadedState, stateIndex: Index): void {
  const lastIndex = start.index + entries.length
  const isConsistent = start.index <= stateIndex && stateIndex <= record.commit && record.commit <= lastIndex
  if (isConsistent) return

  throw damagedStorageError(
    `The storage has the state at index ${stateIndex}, the entries from ${start.index + 1} to ${lastIndex}, ` +
      `and a commit index of ${record.commit}. These do not fit together`,
  )
}

function damagedStorageError(symptom: string): QuorateError {
  return new QuorateError('Malformed', `${symptom}: the storage is damaged. ${damageAdvice}`)
}

/** Throws `BadOption` if the data was written for another group, node or machine. */
export function checkOwner({ owner }: Stored, expected: StorageOwner): void {
  const isSameOwner =
    owner.group === expected.group && owner.nodeid === expected.nodeid && owner.machine === expected.machine
  if (isSameOwner) return

  badOpenOption(
    `the storage belongs to ${describeOwner(owner)}, but this is ${describeOwner(expected)}. ` +
      'Give each replica its own storage. Nothing was changed',
  )
}

function describeOwner({ group, nodeid, machine }: StorageOwner): string {
  return `the replica of group '${group}' on node ${nodeid} with the machine '${machine}'`
}

/**
 * Checks that this build supports the versions in the log's last VIEW entry (R5.34), and that it can decode
 * the uncommitted entries. Call this before anything is applied.
 */
export function checkStoredLog({ entries, start, record }: LoadedState, machine: Machine): void {
  const lastView = entries.findLast(({ payload }) => isView(payload))
  if (lastView !== undefined) {
    const { versions } = lastView.body as ViewBody
    checkProtocolVersion(versions, 'log')
    checkVersion(machine, versions.machine, 'The stored log')
    checkNames(machine, versions)
  }

  // `replay` decodes the committed entries. Decode the rest here, so that an unknown format is found
  // before the replica runs.
  const committedCount = Math.max(0, record.commit - start.index)
  for (const entry of entries.slice(committedCount)) {
    // `body` is a getter that decodes the entry on first use, and throws if it cannot.
    void entry.body
  }
}

export function checkProtocolVersion({ protocol }: Versions, source: 'log' | 'snapshot'): void {
  if (protocol <= protocolVersions.highest) return

  throw new QuorateError(
    'VersionTooNew',
    `The stored ${source} has version ${protocol} of Quorate's protocol, and this build supports up to ` +
      `${protocolVersions.highest}. Start a build with a newer @quorate/core`,
  )
}
