// Log entries, their positions, and the chain that identifies a log's content (docs/protocol, "Terms").

import { digestOf, join53, mix } from '../digest.ts'
import type { Ballot } from './ballot.ts'
import type { GroupId, VoterSet } from './group.ts'
import type { Departed, Incarnation, Member, Process, Role, StoreId } from './identity.ts'
import type { AgreedVersions } from './versions.ts'

declare const chainBrand: unique symbol

/** Position in the log, counted from 1. Index 0 stands for the empty log. */
export type Index = number

/** Running hash over all payloads up to an entry. Equal chains at an index mean equal logs up to there. */
export type Chain = number & { readonly [chainBrand]: true }

export const emptyChain: Chain = 0 as Chain

/** A place in a log. The chain identifies the content of the log up to there. */
export interface Position {
  readonly index: Index
  readonly chain: Chain
}

export const samePosition = (a: Position, b: Position): boolean => a.index === b.index && a.chain === b.chain

/** The position before the first entry. */
export const beginning: Position = { index: 0, chain: emptyChain }

/** A member listed in an INSTALL. `storeId` is 0 unless it is a voter. */
export interface Participant extends Process {
  readonly role: Role
  readonly storeId: StoreId | 0
}

/** A member of an epoch's view. `incarnation` is 0 if the member had not responded before INSTALL (R4.6). */
export interface ViewMember extends Member {
  readonly incarnation: Incarnation | 0
}

/** The wall clock of a voter's node. */
export interface VoterClock {
  readonly nodeid: number
  /** Wall clock minus cluster time, in milliseconds. */
  readonly aheadMs: number
}

/**
 * The first entry of each epoch. Each replica that adopts the epoch makes this entry from INSTALL alone
 * (R4.4).
 */
export interface ViewBody {
  readonly type: 'view'
  readonly ballot: Ballot
  /** Changes when an operator forces a round, or restores a backup (R5.30, R5.35). */
  readonly group: GroupId
  readonly voters: VoterSet
  readonly participants: readonly Participant[]
  readonly members: readonly ViewMember[]
  /** Processes that the coordinator has seen leave, and why (R4.9). */
  readonly left: readonly Departed<Process>[]
  readonly versions: AgreedVersions
  /** Cluster time in milliseconds. */
  readonly timeMs: number
  /** The clocks of the participants that vote. */
  readonly clocks: readonly VoterClock[]
  /**
   * Whether the determinism guard is on (R3.2). It makes some commands fail, so all replicas need the same
   * setting.
   */
  readonly guard: boolean
}

/** Commands of one origin, in the order of their submission. */
export interface CommandsBody {
  readonly type: 'commands'
  readonly origin: Incarnation
  /** Index of the VIEW entry that opened the session. */
  readonly session: Index
  /**
   * Number of the first command. The others have the next numbers. A later session continues the numbering.
   */
  readonly first: number
  readonly count: number
  /** The lowest number whose result the origin has not received yet. */
  readonly lowest: number
  /** The origin's estimate of cluster time, in milliseconds. */
  readonly timeMs: number
  /** The encoded commands, one after the other. Only the machine decodes them. */
  readonly commands: Uint8Array
}

/** Advances cluster time, so that due timers fire. */
export interface TickBody {
  readonly type: 'tick'
  readonly timeMs: number
}

/** A voter reports that its wall clock has changed (R11.4). Advances cluster time as a tick does. */
export interface ClockBody {
  readonly type: 'clock'
  readonly timeMs: number
  readonly nodeid: number
  /** Wall clock minus cluster time, in milliseconds. */
  readonly aheadMs: number
}

export type ProposedBody = CommandsBody | TickBody | ClockBody

export type EntryBody = ViewBody | ProposedBody

/** An entry without its chain, which depends on where the entry is appended. */
export interface Unchained<Body = EntryBody> {
  readonly body: Body
  /** The encoded `body`, as it is hashed, stored and transferred. */
  readonly payload: Uint8Array
}

export interface Entry extends Unchained {
  readonly chain: Chain
}

/** Returns the chain at an entry whose predecessor has the chain `previous`. */
export function chainAfter(previous: Chain, payload: Uint8Array): Chain {
  const scattered = scatter(previous)
  const digest = digestOf(payload)
  return join53(highOf(scattered) ^ highOf(digest), scattered ^ digest) as Chain
}

/**
 * Scrambles a chain, so that the same entries in another order give another chain. Different chains stay
 * different, because a Feistel network is a permutation.
 */
function scatter(value: number): number {
  let high = highOf(value)
  let low = value >>> 0
  for (let round = 1; round <= 4; round++) {
    low ^= mix(high + round)
    high ^= mix(low) >>> 11
  }
  return join53(high, low)
}

/** The upper 21 of 53 bits. */
function highOf(value: number): number {
  return Math.floor(value / 2 ** 32)
}
