// The storage as the event loop sees it: what was loaded at the start, and a way to write.

import type { ChunkDecoder } from '../../machine/data/chunk-decoder.ts'
import type { MachineFailure } from '../../machine/run/machine-failure.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Index } from '../../model/entry.ts'
import type { AgreedVersions } from '../../model/versions.ts'
import type { StorageWrite, Stored } from '../../ports/storage.ts'
import type { InputOf } from '../../protocol/input.ts'

export interface LoopStorage {
  /** The loaded state. The loop's constructor sets it to `null`, to free the RAM. */
  stored: LoadedState | null
  write(write: StorageWrite, done: (error?: Error) => void): void
}

/** The stored content whose snapshot has been read. */
export interface LoadedState extends Omit<Stored, 'owner' | 'snapshot'> {
  readonly snapshot: { readonly index: Index; readonly bytes: number; readonly decoder: ChunkDecoder } | null
  /** The state after the committed entries. If it is missing, the loop applies these entries itself. */
  readonly replayed?: Replayed
  /** Why the replayed state cannot be migrated to the build's version, if it cannot. */
  readonly migrationFailure?: MachineFailure | null
}

/** The machine's state at the last entry that is known to be committed, as `replay` returns it. */
export interface Replayed {
  readonly replicated: ReplicatedState
  /** Versions at the snapshot. */
  readonly versions: AgreedVersions
  /** Size of the entries that were applied after the snapshot. */
  readonly bytes: number
  readonly digests: readonly InputOf<'digest'>[]
  /** Index of the stored digest if the replay gave another state there (R13.6); otherwise `null`. */
  readonly changedAt: Index | null
}
