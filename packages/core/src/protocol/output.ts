// The outputs of the engine: what its driver must do, in the given order.

import type { Ballot } from '../model/ballot.ts'
import type { Entry, Index, Position } from '../model/entry.ts'
import type { QuorumPolicy } from '../model/group.ts'
import type { Member } from '../model/identity.ts'
import type { StorageRecord } from '../model/storage-record.ts'
import type { NameDifference, Versions } from '../model/versions.ts'
import type { DirectMessage, Message } from '../wire/messages.ts'
import type { State } from './state.ts'

/**
 * Write this in one transaction, then report it with the input `stored`. Without storage, report it
 * immediately.
 */
export interface PersistOutput {
  readonly type: 'persist'
  readonly token: number
  readonly record: StorageRecord
  /** Position of the snapshot whose chunks are now complete, if any. It replaces the previous snapshot. */
  readonly snapshot: Position | null
  /** If not `null`, first delete the log, and start it over after this position. */
  readonly begin: Position | null
  /** Delete the entries after this index, and then append those in `append`. */
  readonly truncate: Index
  readonly append: readonly Entry[]
  /** If not `null`, the entries up to this index can be deleted. */
  readonly forget: Index | null
}

/** Apply these committed entries in order, then report it with the input `applied`. */
export interface ApplyOutput {
  readonly type: 'apply'
  readonly first: Index
  readonly entries: readonly Entry[]
}

/**
 * Store a chunk of a donor's snapshot, then report it with the input `stored`. Offset 0 replaces earlier
 * chunks.
 */
export interface RestoreChunkOutput {
  readonly type: 'restore-chunk'
  readonly token: number
  readonly offset: number
  readonly bytes: Uint8Array
}

/** Members whose builds cannot run the `needed` versions. */
export interface Unable {
  readonly needed: Versions
  readonly nodeids: readonly number[]
  /** Present if a build has the needed version of the machine, but with other names (R5.42). */
  readonly names?: NameDifference
}

/**
 * The proof that the last epoch of the present nodes gives about their data, with the policy `votequorum`
 * (R5.21).
 */
export interface Evidence {
  /**
   * - `complete`: no absent node can have continued the group. Only the quorum of Corosync is missing.
   * - `awaits-fencing`: the data is complete once `nodeids` are reported as fenced, because a witness is
   *   here.
   * - `unknown`: `nodeids` voted beside a present node, and may have continued without it.
   * - `behind`: only `nodeids` voted, for example after a hand-over. They have all that was committed since.
   */
  readonly data: 'complete' | 'awaits-fencing' | 'unknown' | 'behind'
  /** The absent voters of that epoch that stand in the way. Empty if the data is complete. */
  readonly nodeids: readonly number[]
}

/** Why no epoch can start in this view. */
export type Obstacle =
  /**
   * Too few intact voters participate. These nodes are missing. A voter is intact if it remembers everything
   * that it ever acked (R2.2). If `missing` is empty, the quorum service of at least one voter does not
   * report a quorum for this ring (R5.21). Only the policy `votequorum` has `evidence`.
   */
  | {
      readonly reason: 'no-quorum'
      readonly missing: readonly number[]
      /** The voters that are present but not intact, if there are any. Their volumes may not be mounted. */
      readonly withoutData?: readonly number[]
      readonly evidence?: Evidence
    }
  /**
   * Every voter is present, but these started without the group's data, and may have been the only ones with
   * a committed entry (R5.20, R5.21). The group waits until the data is back, or an operator calls
   * `force({})`.
   */
  | { readonly reason: 'lost-data'; readonly nodeids: readonly number[] }
  /**
   * This node does not vote, and reaches too few of the voters. They may well have a quorum among themselves.
   */
  | { readonly reason: 'cut-off'; readonly missing: readonly number[] }
  /**
   * A new group needs all voters, and a response from every member (R5.23). These nodes are missing, or have
   * not responded. If `missing` is empty, no new group may start, because one already exists.
   */
  | { readonly reason: 'bootstrap'; readonly missing: readonly number[] }
  /**
   * Logs contradict each other at this index. Only the voters in `missing` could show which entry is
   * committed (R6.5). If `missing` is empty, the operator must choose.
   */
  | { readonly reason: 'ambiguous'; readonly index: Index; readonly missing: readonly number[] }
  /** Members belong to different groups. */
  | { readonly reason: 'groups'; readonly nodeids: readonly number[] }
  /**
   * These voters are in the view, but belong to another group of the same name, or would start one (R5.28).
   */
  | {
      readonly reason: 'strangers'
      readonly nodeids: readonly number[]
      /**
       * The sides that belong to a group, and so have data to lose: this replica (`here`), or these voters
       * (`there`).
       */
      readonly data: 'none' | 'here' | 'there' | 'both'
      /** The policy of these voters. Present only if this replica has another one. */
      readonly policy?: QuorumPolicy
    }
  /**
   * The group was forced in several places, and an operator must choose one of these histories (R5.51). Each
   * element of `sides` lists the nodes that have the same one.
   */
  | { readonly reason: 'siblings'; readonly sides: readonly (readonly number[])[] }
  /** Two processes of the same node claim its vote (R5.29). */
  | { readonly reason: 'two-votes'; readonly nodeids: readonly number[] }
  /** Members have committed different entries at this index: the transport has broken its guarantees. */
  | { readonly reason: 'broken-order'; readonly index: Index }
  /** These nodes cannot run the agreed versions or, in a new group, the versions that other members need. */
  | ({ readonly reason: 'version' } & Unable)
  /** The operator chose the log of a node that is not here. */
  | { readonly reason: 'no-such-log'; readonly nodeid: number }
  /** A forced round failed: none of these voters is here, so the new epoch could commit nothing. */
  | { readonly reason: 'no-voter'; readonly voters: readonly number[] }

/** Members of a view have histories that only an operator can choose between. */
export type Conflict = Extract<Obstacle, { readonly reason: 'siblings' | 'strangers' }>

export type Notice =
  | { readonly notice: 'adopted'; readonly ballot: Ballot; readonly base: Index }
  /** The replica has left its epoch. It commits nothing until it adopts the next one. */
  | { readonly notice: 'left'; readonly ballot: Ballot }
  | { readonly notice: 'obstacle'; readonly obstacle: Obstacle }
  /** This replica lacks the entries after `from`, up to `to`. It has `bytes` of an incomplete snapshot. */
  | { readonly notice: 'catching-up'; readonly from: Index; readonly to: Index; readonly bytes: number }
  /** The state was replaced by a donor's snapshot. */
  | { readonly notice: 'restored'; readonly index: Index }
  /**
   * The group continues the forced or restored log of the nodes in `intact`, which most voters lack (R5.20).
   */
  | { readonly notice: 'intact-minority'; readonly intact: readonly number[] }
  /** Members of the view have different histories, and each side may be serving clients (R5.25, R5.51). */
  | { readonly notice: 'conflict'; readonly conflict: Conflict }
  /** The coordinator ignores these nodes, because they cannot run the agreed versions (R5.33). */
  | ({ readonly notice: 'left-out' } & Unable)
  /**
   * The group keeps its version, because these nodes have other names for the next one than the rest (R5.42).
   */
  | ({ readonly notice: 'upgrade-blocked' } & Unable)
  /** Too many writes wait for the disk. The replica takes part in no epoch until all of them are stored. */
  | { readonly notice: 'slow-disk'; readonly entries: number; readonly bytes: number }
  /** This node's wall clock differs from the group's time (R11.10). `text` explains what to do. */
  | {
      readonly notice: 'wrong-clock'
      readonly nodeid: number
      readonly aheadMs: number
      readonly text: string
    }
  /**
   * A fencing report named a node that is in the view, or is older than the last epoch. It came too late, or
   * is wrong.
   */
  | { readonly notice: 'fencing-rejected'; readonly fenced: number }
  /** This replica's state differs from that of a majority at `index`. The last agreement was at `after`. */
  | { readonly notice: 'diverged'; readonly after: Index; readonly index: Index }
  /**
   * The voters' states differ at `index`, and nothing tells which one is right. The last agreement was at
   * `after`. Each element of `nodeids` lists the nodes that have the same state.
   */
  | {
      readonly notice: 'states-differ'
      readonly after: Index
      readonly index: Index
      readonly nodeids: readonly (readonly number[])[]
    }
  /**
   * The state was archived: an operator has forced another log, or the voters have started another group
   * (R5.27).
   */
  | { readonly notice: 'archived' }

/** The replica must stop, because continuing would do harm. */
export interface StopOutput {
  readonly type: 'stop'
  readonly reason: 'commit-cut' | 'other-group' | 'mismatch' | 'diverged' | 'invariant'
  readonly text: string
}

export type Output =
  /** Multicast a message, after all earlier ones. */
  | { readonly type: 'send'; readonly message: Message }
  /** Send a message on the direct channel. It may be lost. */
  | { readonly type: 'send-to'; readonly to: Member; readonly message: DirectMessage }
  | PersistOutput
  | ApplyOutput
  | RestoreChunkOutput
  /** Replace the machine's state with the received snapshot, then report it with the input `applied`. */
  | { readonly type: 'restore'; readonly index: Index }
  /** Delete the received chunks: the snapshot will not be completed. */
  | { readonly type: 'drop-restore' }
  /**
   * Keep the machine's current state for joiners, instead of the previous one. Then report the input
   * `snapshot`.
   */
  | { readonly type: 'take-snapshot' }
  /**
   * Encode the next chunk of the kept state: `bytes` bytes, or the rest. Report it with the input
   * `encoded-chunk`.
   */
  | { readonly type: 'encode-chunk'; readonly bytes: number }
  /** Release the kept state and its chunks. */
  | { readonly type: 'drop-snapshot' }
  /**
   * Try to migrate the machine's state to `version`, without changing it. Report it with the input `trial`.
   */
  | { readonly type: 'try-migration'; readonly version: number }
  /** Archive the stored state, and start with an empty one. Then report the input `applied`. */
  | { readonly type: 'archive' }
  /**
   * These requests are being sent for the first time. They have the numbers `first`, `first` + 1 and so on.
   */
  | { readonly type: 'numbered'; readonly first: number; readonly requests: readonly number[] }
  /** This replica will never learn the outcome of these commands, because their session has ended. */
  | { readonly type: 'expired'; readonly numbers: readonly number[] }
  /** Serve these reads from the machine's current state. */
  | { readonly type: 'readable'; readonly reads: readonly number[] }
  | { readonly type: 'notice'; readonly notice: Notice }
  | StopOutput

export function send(state: State, message: Message): void {
  state.outputs.push({ type: 'send', message })
}

export function notify(state: State, notice: Notice): void {
  state.outputs.push({ type: 'notice', notice })
}

/** Reports what prevents an epoch in this view, if that has changed. */
export function reportObstacle(state: State, obstacle: Obstacle): void {
  if (JSON.stringify(state.obstacle) === JSON.stringify(obstacle)) return
  state.obstacle = obstacle
  notify(state, { notice: 'obstacle', obstacle })
}

export function stop(state: State, reason: StopOutput['reason'], text: string): void {
  state.stopped = true
  state.outputs.push({ type: 'stop', reason, text })
}

/** Advice for a replica that stops because its committed data contradicts that of the other nodes. */
export const chooseDataAdvice: string =
  "To keep the other nodes' data, move this replica's data directory away and restart it. To keep this replica's data, " +
  'stop all nodes, back up its data directory, and restore that backup (docs/operations/storage.md)'
