// The inputs of the engine: everything that can happen to it.

import type { Index, Position } from '../model/entry.ts'
import type { VoterSet } from '../model/group.ts'
import type { Departed, Member, RingId } from '../model/identity.ts'
import type { ReplicaBounds } from '../model/limits-and-timeouts.ts'
import type { StoredDigest } from '../model/storage-record.ts'
import type { TimeOfDay } from '../model/time-of-day.ts'
import type { Received } from '../wire/messages.ts'

export type Input =
  /**
   * The transport reports a new view (`ports/transport.ts`). `nodeids` are all nodes of `ring`, including
   * those without a member.
   */
  | {
      readonly type: 'view'
      readonly members: readonly Member[]
      readonly left: readonly Departed[]
      readonly ring: RingId
      readonly nodeids: readonly number[]
    }
  /** Corosync's quorum service says whether `ring` is quorate. */
  | { readonly type: 'quorum'; readonly ring: RingId; readonly quorate: boolean }
  | { readonly type: 'message'; readonly received: Received }
  /** A message of the direct channel. */
  | { readonly type: 'direct'; readonly received: Received }
  /** The direct channel has connections to these members now. */
  | { readonly type: 'connections'; readonly members: readonly Member[] }
  /** The process has become a member: for the first time, or again after `down`. */
  | { readonly type: 'up'; readonly self: Member }
  /** The membership has ended because the local Corosync daemon died. */
  | { readonly type: 'down' }
  /** The write with this token and all earlier ones are on disk. */
  | { readonly type: 'stored'; readonly token: number }
  /**
   * The storage has all chunks of this replica's own snapshot at `at`. The next write makes it current
   * (R9.7).
   */
  | { readonly type: 'compact'; readonly at: Position }
  | AppliedInput
  /** Responds to the output `take-snapshot`: the machine now keeps its state at `index` for joiners. */
  | { readonly type: 'snapshot'; readonly index: Index }
  /** The next chunk of the snapshot at `index`. It has the requested length, unless it is the last one. */
  | {
      readonly type: 'encoded-chunk'
      readonly index: Index
      readonly offset: number
      readonly bytes: Uint8Array
      readonly last: boolean
    }
  /**
   * Digest of the machine's state after the entry at `index`. Required wherever `isDigestIndex` returns true.
   */
  | { readonly type: 'digest'; readonly index: Index; readonly digest: number }
  /**
   * The application submits a command. `request` identifies it until the output `numbered` assigns a number.
   */
  | { readonly type: 'submit'; readonly request: number; readonly command: Uint8Array }
  /** The application cancels a command. This has no effect once the command has a number. */
  | { readonly type: 'withdraw'; readonly request: number }
  /**
   * The application requests a linearizable read. The output `readable` names it by this number. With
   * `viaRing`, only a PROBE serves it (R12.9).
   */
  | { readonly type: 'read'; readonly read: number; readonly viaRing?: boolean }
  /** A fencing report: all processes that ran on node `nodeid` until `agoMs` ago have ended (R5.22). */
  | { readonly type: 'fenced'; readonly nodeid: number; readonly agoMs: number }
  /** The process is about to stop. With policy `votequorum`, it hands over to the other voters (R5.44). */
  | { readonly type: 'leave' }
  | { readonly type: 'force'; readonly force: Force }
  /**
   * An order to change the voters. It replaces the previous order. `null` only withdraws that one (R5.39).
   */
  | { readonly type: 'change'; readonly change: VoterChange | null }
  /**
   * The node's wall clock in ms since 1970, minus monotonic time. The driver reads both once a second
   * (R11.4).
   */
  | { readonly type: 'wall'; readonly offsetMs: number }
  /** The limits or timeouts have changed. `chunkBytesMax` and `chunksInFlightMax` cannot change. */
  | ({ readonly type: 'tune' } & ReplicaBounds)
  /** The result of the output `try-migration`: the state at `index` can be migrated up to `version`. */
  | { readonly type: 'trial'; readonly index: Index; readonly version: number; readonly hasFailed: boolean }
  /** The engine's deadline has been reached. */
  | { readonly type: 'time' }
  /** No further input is waiting, so the engine sends and stores what it has collected. */
  | { readonly type: 'flush' }
  /** The storage must learn `commit` now, and the digest of the applied state if there is one (R13.6). */
  | { readonly type: 'save'; readonly digest?: StoredDigest | null }

export type InputOf<Type extends Input['type']> = Extract<Input, { readonly type: Type }>

/**
 * Facts about the machine's state after each output `apply`, `restore` and `archive`, and after a restart.
 */
export interface AppliedInput {
  readonly type: 'applied'
  readonly index: Index
  /** Index of the VIEW entry that opened this process's session, or 0 if it has none. */
  readonly session: Index
  /** Numbers of this process's commands whose outcome has become known. */
  readonly completed: readonly number[]
  /**
   * Number of this process's first command that was passed over since the last `applied`; 0 if none was. A
   * command that is passed over has no effect, and must be sent again (R10.5).
   */
  readonly firstPassedOver: number
  /** While command `n` is open, the machine passes over command `n + openCommandsMax` and all later ones. */
  readonly openCommandsMax: number
  /** Cluster time in milliseconds. */
  readonly timeMs: number
  /** When the next timer is due, in cluster time. */
  readonly nextTimerMs: number | null
  readonly timeOfDay: TimeOfDay
  /** Whether an operator keeps the group from raising its versions (R5.49). */
  readonly isUpgradeHeld: boolean
}

/** An order to change the voters (R5.39). Both lists are ascending and not empty. */
export interface VoterChange {
  /** The current voters. The order has no effect if the group has others. */
  readonly from: readonly number[]
  readonly to: readonly number[]
}

/** An operator's order to force a round (R5.30). */
export interface Force {
  /** Node ids of the voters that are lost. The round does not wait for them. */
  readonly missing: readonly number[]
  /** Node whose log to take. `null` leaves the choice to the protocol. */
  readonly logOf: number | null
  /** New voter set, or `null` to keep the current one. A joint set leaves its new voters. */
  readonly voters: VoterSet | null
}
