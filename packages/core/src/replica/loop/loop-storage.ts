// The storage as the event loop sees it: the data that was loaded at startup, and a function for writing. The
// wrappers in this file take care of the storage's owner and of archiving, so that the protocol engine's
// writes need not.

import type { ChunkDecoder } from '../../machine/data/chunk-decoder.ts'
import type { MachineFailure } from '../../machine/run/machine-failure.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Index } from '../../model/entry.ts'
import type { AgreedVersions } from '../../model/versions.ts'
import type { Storage, StorageOwner, StorageWrite, Stored } from '../../ports/storage.ts'
import type { InputOf } from '../../protocol/input.ts'
import type { LogSize } from './compaction.ts'

export interface LoopStorage {
  /** `null` if the storage was empty. The loop's constructor also sets it to `null`, to free the memory. */
  stored: LoadedState | null

  write(write: StorageWrite, done: (error?: Error) => void): void
}

/** The contents of the storage, with the snapshot already read into memory. */
export interface LoadedState extends Omit<Stored, 'owner' | 'snapshot'> {
  readonly snapshot: { readonly index: Index; readonly bytes: number; readonly decoder: ChunkDecoder } | null

  /** The result of replaying the committed entries. If it is absent, the loop applies them itself. */
  readonly replayed?: Replayed

  /** Set if a trial migration of the replayed state to this build's version failed. */
  readonly migrationFailure?: MachineFailure | null
}

/** The result of `replay`. */
export interface Replayed {
  /** The state after the last entry that is known to be committed. */
  readonly replicated: ReplicatedState

  /** The versions that were in force at the snapshot. */
  readonly versions: AgreedVersions

  /** Size of the entries that were applied on top of the snapshot. */
  readonly logSize: LogSize

  /** Digests computed along the way, for the engine to compare with those of other replicas. */
  readonly digests: readonly InputOf<'digest'>[]

  /** The index of the stored digest if the replayed state did not match it (R13.6); otherwise `null`. */
  readonly changedAt: Index | null
}

/** Adapts `storage` for the loop, recording `owner` whenever a write initializes or archives the storage. */
export function withOwner(storage: Storage, stored: LoadedState | null, owner: StorageOwner): LoopStorage {
  let isEmpty = stored === null

  return {
    stored,
    write(write, done) {
      const needsOwner = canCarryExtraFields(write) && (isEmpty || write.archive)
      if (needsOwner) {
        storage.write({ ...write, owner }, done)
        isEmpty = false
      } else {
        storage.write(write, done)
      }
    },
  }
}

/**
 * Makes a storage appear empty to a replica that is starting over. The old contents are archived atomically
 * with the first new write, so that a crash leaves either the old contents or the new.
 */
export function archiveOnFirstWrite({ write: writeThrough }: LoopStorage): LoopStorage {
  let isArchived = false

  return {
    stored: null,
    write(write, done) {
      if (!isArchived && canCarryExtraFields(write)) {
        writeThrough({ ...write, archive: true }, done)
        isArchived = true
      } else {
        writeThrough(write, done)
      }
    },
  }
}

/** A write that contains a snapshot chunk must not contain anything else. */
function canCarryExtraFields(write: StorageWrite): boolean {
  return write.chunk === undefined
}
