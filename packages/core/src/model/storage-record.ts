// The record that a replica stores beside its log and its snapshot (docs/protocol, "State of a replica").

import type { Ballot } from './ballot.ts'
import type { Index, Participant } from './entry.ts'
import type { GroupId, VoterSet } from './group.ts'
import type { StoreId } from './identity.ts'

/** An epoch that a replica has adopted. */
export interface EpochRecord {
  readonly ballot: Ballot
  readonly participants: readonly Participant[]
}

/**
 * Identifies how this release computes the digest of a state. Raise it if the same state gets another digest:
 * only digests of equal formats are compared (R13.7).
 */
export const digestFormat = 3

/** Digest of the state after the entry at `index`. */
export interface StateDigest {
  readonly index: Index
  /** `digestFormat` of the release that computed the digest. */
  readonly format: number
  readonly digest: number
}

/** A digest on disk. */
export interface StoredDigest extends StateDigest {
  /** Version of Node.js that computed the state, such as `v24.1.0`. */
  readonly nodeVersion: string
}

/** Written together with new log entries, in one transaction (R9.2). */
export interface StorageRecord {
  readonly storeId: StoreId
  readonly group: GroupId | null
  /**
   * The voter set of `epoch` (R5.36). A blank replica has that of its options, or of the epoch that it joins.
   */
  readonly voters: VoterSet
  readonly promised: Ballot
  readonly epoch: EpochRecord
  /**
   * True if the replica has adopted no epoch since its store was created, or since it archived its state
   * (R5.27, R5.31). But a restored backup is not blank (R5.35).
   */
  readonly blank: boolean
  /**
   * Index up to which this replica has received its own acks while it was in `epoch` (R7.4). The value starts
   * at the epoch's base, and is never below `commit`.
   */
  readonly certain: Index
  readonly commit: Index
  /**
   * Wall clock minus cluster time, in milliseconds. After a restart, the replica estimates cluster time with
   * it (R11.8). `null` if the replica does not know cluster time.
   */
  readonly wallAheadMs: number | null
  /**
   * Store from which the state came (R13.5). It can differ from `storeId` after this replica has received a
   * snapshot, until the voters have confirmed the state.
   */
  readonly source: StoreId
  /** The digest that a replay of the log must reach (R13.6), or `null` if none was taken. */
  readonly digest: StoredDigest | null
}
