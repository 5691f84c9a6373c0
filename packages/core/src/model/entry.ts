// The entries of the replicated log (docs/protocol, "Terms").
//
// An entry's *body* is its content, and its *payload* is the body in encoded form. Every entry also carries a
// *chain*, a running hash of all payloads so far, which lets two replicas compare whole logs by comparing a
// single number.
//
// The log is written in *epochs*, each with a fixed set of participants. A coordinator starts an epoch by
// sending an INSTALL message. Entries are stamped with *cluster time*, the group's monotonic clock.

import { digestOf, join53, mix } from '../digest.ts'
import type { Ballot } from './ballot.ts'
import type { GroupId, VoterSet } from './group.ts'
import type { Departed, Incarnation, Member, Process, Role, StoreId } from './identity.ts'
import type { AgreedVersions } from './versions.ts'

declare const chainBrand: unique symbol

/** Position in the log, counted from 1. Index 0 stands for the empty log. */
export type Index = number

/** A running hash of the payloads. Two logs with the same chain at an index are equal up to that index. */
export type Chain = number & { readonly [chainBrand]: true }

export const emptyChain: Chain = 0 as Chain

/** An index, together with the chain that identifies the log's content up to that index. */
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
 * The first entry of an epoch. Every replica that adopts the epoch builds it locally, using nothing but the
 * INSTALL message (R4.4).
 */
export interface ViewBody {
  readonly type: 'view'
  readonly ballot: Ballot

  /** Changes when an operator recovers the group or restores a backup (R5.35, R5.57). */
  readonly group: GroupId

  readonly voters: VoterSet
  readonly participants: readonly Participant[]
  readonly members: readonly ViewMember[]

  /** Processes that the coordinator saw leave, and why (R4.9). */
  readonly left: readonly Departed<Process>[]

  readonly versions: AgreedVersions

  /** Cluster time in milliseconds. */
  readonly timeMs: number

  /** The clocks of the participants that vote. */
  readonly clocks: readonly VoterClock[]

  /** Whether the determinism guard is on (R3.2). It makes some commands fail, so all replicas must agree. */
  readonly guard: boolean
}

/** A batch of commands, in the order in which one process, their *origin*, submitted them. */
export interface CommandsBody {
  readonly type: 'commands'
  readonly origin: Incarnation

  /** Index of the VIEW entry that opened the session. */
  readonly session: Index

  /** Sequence number of the first command. An origin numbers commands consecutively, even across sessions. */
  readonly first: number

  readonly count: number

  /** The lowest sequence number whose result the origin has not received yet. */
  readonly lowest: number

  /** The origin's estimate of cluster time, in milliseconds. */
  readonly timeMs: number

  /** The encoded commands, concatenated. Only the machine decodes them. */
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

/** An entry that a member can propose during an epoch. */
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

/** Computes an entry's chain from its payload and the chain of the previous entry. */
export function chainAfter(previous: Chain, payload: Uint8Array): Chain {
  return extendChain(previous, digestOf(payload))
}

/** Like `chainAfter`, for a caller that already has the payload's digest. */
export function extendChain(previous: Chain, digest: number): Chain {
  const scrambled = scramble(previous)
  return join53(highBits(scrambled) ^ highBits(digest), scrambled ^ digest) as Chain
}

const feistelRounds = 4

/**
 * Scrambles a chain, so that the next chain depends on the order of the entries. This step cannot cause
 * collisions, because a Feistel network is a permutation.
 */
function scramble(value: number): number {
  let high = highBits(value)
  let low = value >>> 0

  for (let round = 1; round <= feistelRounds; round++) {
    low ^= mix(high + round)
    high ^= mix(low) >>> 11 // Keep `high` within 21 bits.
  }
  return join53(high, low)
}

/** Returns the upper 21 bits of a 53-bit number. */
function highBits(value: number): number {
  return Math.floor(value / 2 ** 32)
}
