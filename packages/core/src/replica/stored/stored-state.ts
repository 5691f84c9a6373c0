// Checks whether a replica may use the content of its storage (R3.4, R5.34), and restores the replica's state
// from it.

import { setImmediate as turn } from 'node:timers/promises'
import { QuorateError } from '../../errors.ts'
import { ChunkDecoder } from '../../machine/data/chunk-decoder.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { checkNames, listNames, listVersions, lowestVersion } from '../../machine/define/versions.ts'
import { checkVersion } from '../../machine/state/group-state.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Index, ViewBody } from '../../model/entry.ts'
import type { Versions } from '../../model/versions.ts'
import type { Storage, StorageOwner, Stored } from '../../ports/storage.ts'
import type { StoredState } from '../../protocol/state.ts'
import { isView } from '../../wire/entry-bytes.ts'
import type { MachineVersions } from '../../wire/messages.ts'
import type { LoadedState, LoopStorage } from '../loop/loop-storage.ts'
import { fail } from '../open/options.ts'

const damageAdvice =
  'Keep it for investigation. If this is the only voter, restore a backup. Otherwise, open the replica with an empty data directory'

/**
 * Returns `storage` for the loop. Adds the owner to each write that fills an empty storage or archives the
 * old content.
 */
export function withOwner(storage: Storage, stored: LoadedState | null, owner: StorageOwner): LoopStorage {
  let isEmpty = stored === null
  return {
    stored,
    write(each, done) {
      const needsOwner = each.chunk === undefined && (isEmpty || each.archive)
      storage.write(needsOwner ? { ...each, owner } : each, done)
      isEmpty &&= !needsOwner
    },
  }
}

/** Reads the stored snapshot. Other work gets a turn of the event loop after each chunk. */
export async function loadSnapshot({ snapshot, ...stored }: Stored): Promise<LoadedState> {
  if (snapshot === null) return { ...stored, snapshot }
  const decoder = new ChunkDecoder()
  let bytes = 0
  for await (const chunk of snapshot.chunks) {
    decoder.add(chunk)
    bytes += chunk.length
    await turn()
  }
  return { ...stored, snapshot: { index: snapshot.index, bytes, decoder } }
}

/** Returns the stored log without the entries that the snapshot covers. */
export function logAfterSnapshot({ snapshot, start, entries }: Stored): Pick<Stored, 'start' | 'entries'> {
  const { index, chain } = snapshot ?? start
  return { start: { index, chain }, entries: entries.slice(index - start.index) }
}

/**
 * Returns the stored state for the engine. Restores `state` from the snapshot, unless `replay` has already
 * done so.
 */
export function storedState(replicated: ReplicatedState, stored: LoadedState | null): StoredState | null {
  if (stored === null) return null
  const { record, start, entries, replayed } = stored
  if (replayed === undefined) restoreStored(replicated, stored)
  const { versions } = replayed ?? replicated
  return { record, start: { ...start, versions }, entries, applied: replicated.index }
}

/** Restores `state` from the snapshot, if there is one. `state` must be new. */
export function restoreStored(replicated: ReplicatedState, stored: LoadedState): void {
  const { snapshot } = stored
  if (snapshot !== null) replicated.restoreFrom(snapshot.decoder)
  if (snapshot !== null && replicated.index !== snapshot.index) {
    throw new QuorateError(
      'Malformed',
      `The storage names ${snapshot.index} as the index of its snapshot, but the snapshot contains the state at ` +
        `index ${replicated.index}: the storage is damaged. ${damageAdvice}`,
    )
  }
  checkLogCoversState(stored, replicated.index)
}

/** Checks that the state is committed, and that the log has all committed entries after it. */
function checkLogCoversState({ record, start, entries }: LoadedState, applied: Index): void {
  const last = start.index + entries.length
  if (start.index <= applied && applied <= record.commit && record.commit <= last) return
  throw new QuorateError(
    'Malformed',
    `The storage has the state at index ${applied}, the entries from ${start.index + 1} to ${last}, and a commit index of ` +
      `${record.commit}. These do not fit together: the storage is damaged. ${damageAdvice}`,
  )
}

export function checkOwner({ owner: found }: Stored, owner: StorageOwner): void {
  if (found.group === owner.group && found.nodeid === owner.nodeid && found.machine === owner.machine) return
  fail(
    `the storage belongs to ${inWords(found)}, but this is ${inWords(owner)}. Give each replica its own storage. ` +
      'Nothing was changed',
  )
}

const inWords = ({ group, nodeid, machine }: StorageOwner): string =>
  `the replica of group '${group}' on node ${nodeid} with the machine '${machine}'`

/**
 * Returns `storage` for a replica that starts over. The first write archives the old content, so a crash
 * leaves either the old content or the new.
 */
export function archiveOnFirstWrite({ write }: LoopStorage): LoopStorage {
  let isFirst = true
  return {
    stored: null,
    write(each, done) {
      // A write with a chunk of a snapshot can have no other field.
      const mustArchive = isFirst && each.chunk === undefined
      write(mustArchive ? { ...each, archive: true } : each, done)
      isFirst &&= !mustArchive
    },
  }
}

/** Versions of the protocol that this build supports. */
export const protocolVersions = { lowest: 1, highest: 1 }

/** Returns the versions of the machine that this build supports. */
export function machineVersions(machine: Machine): MachineVersions {
  const names = listVersions(machine).map(listNames)
  return { lowest: lowestVersion(machine), highest: machine.version, names }
}

/**
 * Checks that this build supports the versions in the last VIEW entry of the log (R5.34). Call this before
 * anything is applied.
 */
export function checkStoredVersions({ entries, start, record }: LoadedState, machine: Machine): void {
  const view = entries.findLast(({ payload }) => isView(payload))
  if (view !== undefined) {
    const { versions } = view.body as ViewBody
    checkProtocolVersion(versions, 'log')
    checkVersion(machine, versions.machine, 'The stored log')
    checkNames(machine, versions)
  }
  // `replay` decodes the entries up to `commit`. The others are decoded here, to find damage before the
  // replica runs.
  for (const entry of entries.slice(Math.max(0, record.commit - start.index))) void entry.body
}

export function checkProtocolVersion({ protocol }: Versions, stored: 'log' | 'snapshot'): void {
  if (protocol <= protocolVersions.highest) return
  throw new QuorateError(
    'VersionTooNew',
    `The stored ${stored} has version ${protocol} of Quorate's protocol, and this build supports up to ` +
      `${protocolVersions.highest}. Start a build with a newer @quorate/core`,
  )
}
