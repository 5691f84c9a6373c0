// Two budgets keep clients from harming the whole group.
//
// Memory: the service counts each client's bytes as the group does (R10.11). There is a limit for each
// client, and one for all together. Otherwise one client could crash all nodes, or leave no room for others.
//
// Work: every replica waits while a log entry is applied, so the work of one entry is limited. Timers
// continue the rest in later entries.

import { estimateRowBytes, estimateTimerBytes, shareMemory } from '@quorate/core'
import type { LockContext } from './events.ts'
import { reject } from './rejections.ts'
import { defaultSettings } from './settings.ts'
import {
  type Client,
  type Effort,
  holderKey,
  type NamedValue,
  ownerKey,
  type Request,
  requestKey,
  type Session,
  tokenKey,
  unused,
} from './state.ts'
import type { Draft } from './tables.ts'

/** The part of the group's memory that each client gets by default. */
const clientFraction = 1 / 8

/** Returns the bytes of a blocked lock, with its timer. */
export const bytesOfDelay = (lock: string, client: string): number =>
  estimateRowBytes(lock, { ...unused, delayedFor: client }) + estimateTimerBytes(lock, lock)

export const bytesOfSession = (id: string, session: Session): number =>
  estimateRowBytes(id, session) + estimateTimerBytes(id, id)

/** Returns the bytes of a named value, and of the record that it keeps for its lock. */
export const bytesOfValue = (key: string, named: NamedValue): number =>
  estimateRowBytes(key, named) + estimateRowBytes(key, unused)

/**
 * Returns the bytes of a request, with its rows in all tables. They are the same while it waits and once it
 * is granted, so that no grant can exceed a limit. Each request pays for the records of its locks, although
 * it may share them.
 */
export function bytesOfRequest(request: Request): number {
  const { session, id, wants } = request
  const key = requestKey(session, id)
  let bytes =
    estimateRowBytes(key, { ...request, tokens: wants.map(() => 0) }) +
    estimateRowBytes(ownerKey(request), key) +
    estimateTimerBytes(key, key)
  for (const want of wants) {
    bytes +=
      estimateRowBytes(want.lock, unused) +
      estimateRowBytes(holderKey(want, request), key) +
      estimateRowBytes(tokenKey(want.lock, Number.MAX_SAFE_INTEGER), 0)
  }
  return bytes
}

const nobody: Client = { sessions: 0, bytes: 0 }

export const clientOf = ({ clients }: Pick<Draft, 'clients'>, name: string): Client =>
  clients.get(name) ?? nobody

/** Adds to what a client uses, or subtracts if the numbers are negative. */
export function charge(state: Draft, name: string, bytes: number, sessions = 0): void {
  const before = clientOf(state, name)
  const client = { sessions: before.sessions + sessions, bytes: before.bytes + bytes }
  if (client.sessions + client.bytes > 0) state.clients.set(name, client)
  else state.clients.delete(name)
  state.bytes += bytes
}

/** @throws {Rejection} `too-many-bytes`: the client, or all clients together, would exceed their limit */
export function checkBytes(state: Draft, name: string, more: number, { stateBytesMax }: LockContext): void {
  if (more <= 0) return
  const { bytesMax, bytesPerClientMax: given } = state.settings
  const isDefault = given === defaultSettings.bytesPerClientMax
  const bytesPerClientMax = isDefault ? Math.min(given, shareMemory(stateBytesMax, clientFraction)) : given
  if (clientOf(state, name).bytes + more > bytesPerClientMax) {
    reject(
      'too-many-bytes',
      `'${name}' has used up its ${bytesPerClientMax} bytes (bytesPerClientMax): release some locks first`,
    )
  }
  if (state.bytes + more > bytesMax) {
    reject(
      'too-many-bytes',
      `All clients together have used up the service's ${bytesMax} bytes (bytesMax): try again later`,
    )
  }
}

/**
 * Scheduled runs continue while the memory is full, one for each job. So a node (`clientOfNode`) must still
 * get their locks.
 */
export function allowNodeGrowth(client: string, ctx: LockContext): void {
  if (/^node \d+$/.test(client)) ctx.allowGrowth()
}

const workMax = {
  /** Work to check, grant or remove requests: one unit per lock. */
  served: 1_000,
  /** Requests and locks that deadlock searches look at. */
  searched: 20_000,
}

type Kind = keyof typeof workMax

const workOf = ({ work }: Draft, { index }: LockContext): Effort =>
  work.index === index ? work : { index, served: 0, searched: 0 }

/** Returns whether this entry may still do `more` units of work. */
export const hasBudget = (state: Draft, ctx: LockContext, kind: Kind, more = 1): boolean =>
  workOf(state, ctx)[kind] + more <= workMax[kind]

/**
 * Adds to the work of this entry. Changes the object `state.work` instead of replacing it. Commands share an
 * immer draft until one of them puts a new object into the state. The next command then needs a new draft,
 * which is slow.
 */
export function countWork(state: Draft, ctx: LockContext, kind: Kind, done: number): void {
  Object.assign(state.work, workOf(state, ctx))
  state.work[kind] += done
}
