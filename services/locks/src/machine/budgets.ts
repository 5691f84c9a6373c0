// Two budgets keep clients from harming the whole group.
//
// Memory: the service estimates each client's bytes in the same way as the group does (R10.11), and limits
// them both per client and in total. Otherwise, one client could crash all nodes or leave no room for others.
//
// Work: a replica can do nothing else while it applies a log entry, so each entry may do only a limited
// amount of work. Timers continue the rest in later entries.

import { estimateRowBytes, estimateTimerBytes, shareMemory } from '@quorate/core'
import type { LockContext } from './events.ts'
import { reject } from './rejections.ts'
import { defaultSettings } from './settings.ts'
import {
  addToCounter,
  type EntryWork,
  holderKey,
  type NamedValue,
  ownerKey,
  type Request,
  requestKey,
  type SessionRecord,
  tokenKey,
  unusedLock,
} from './state.ts'
import type { Draft } from './tables.ts'

/** The fraction of the group's memory that each client gets by default. */
const clientFraction = 1 / 8

/** Estimates the memory of a lock that is blocked by a lock delay, including its timer. */
export const estimateDelayBytes = (lock: string, client: string): number =>
  estimateRowBytes(lock, { ...unusedLock, delayedFor: client }) + estimateTimerBytes(lock, lock)

export const estimateSessionBytes = (id: string, session: SessionRecord): number =>
  estimateRowBytes(id, session) + estimateTimerBytes(id, id)

/** Estimates the memory of a named value, including the lock record that it keeps alive. */
export const estimateValueBytes = (key: string, named: NamedValue): number =>
  estimateRowBytes(key, named) + estimateRowBytes(key, unusedLock)

/**
 * Estimates the memory of a request, including its rows in all tables. The estimate is the same whether the
 * request is waiting or granted, so that a grant can never exceed a limit. Each request pays in full for its
 * locks' records, even if it shares them.
 */
export function estimateRequestBytes(request: Request): number {
  const { session, id, wants } = request
  const key = requestKey(session, id)

  let bytes =
    estimateRowBytes(key, { ...request, tokens: wants.map(() => 0) }) +
    estimateRowBytes(ownerKey(request), key) +
    estimateTimerBytes(key, key)

  for (const want of wants) {
    bytes +=
      estimateRowBytes(want.lock, unusedLock) +
      estimateRowBytes(holderKey(want, request), key) +
      estimateRowBytes(tokenKey(want.lock, Number.MAX_SAFE_INTEGER), 0)
  }
  return bytes
}

/** Adds bytes to a client's account. A negative number refunds them. */
export function charge(state: Draft, client: string, bytes: number): void {
  addToCounter(state.bytesByClient, client, bytes)
  state.bytes += bytes
}

/**
 * Returns the limit for one client. The default is capped at a share of the group's memory, but any other
 * setting applies as it is.
 */
function effectiveClientBytesMax({ settings }: Draft, stateBytesMax: number): number {
  const configured = settings.bytesPerClientMax
  if (configured !== defaultSettings.bytesPerClientMax) return configured

  return Math.min(configured, shareMemory(stateBytesMax, clientFraction))
}

/** @throws {Rejection} `too-many-bytes` if the client, or all clients together, would exceed their limit */
export function checkBytes(
  state: Draft,
  name: string,
  addedBytes: number,
  { stateBytesMax }: LockContext,
): void {
  if (addedBytes <= 0) return

  const bytesPerClientMax = effectiveClientBytesMax(state, stateBytesMax)
  const usedBytes = state.bytesByClient.get(name) ?? 0
  if (usedBytes + addedBytes > bytesPerClientMax) {
    reject(
      'too-many-bytes',
      `'${name}' has used up its ${bytesPerClientMax} bytes (bytesPerClientMax): release some locks first`,
    )
  }

  const { bytesMax } = state.settings
  if (state.bytes + addedBytes > bytesMax) {
    reject(
      'too-many-bytes',
      `All clients together have used up the service's ${bytesMax} bytes (bytesMax): try again later`,
    )
  }
}

/**
 * Lets the command exceed the group's memory limit if the client is a node (see `nodeClientName`). Every
 * scheduled job still gets one run while memory is full, and nodes must be able to acquire the locks for
 * those runs.
 */
export function allowNodeGrowth(client: string, ctx: LockContext): void {
  if (/^node \d+$/.test(client)) ctx.allowGrowth()
}

/** The work that one log entry may do. */
const workMax = {
  /** Work to check, grant or remove requests: one unit per lock. */
  served: 1_000,
  /** Requests and locks that deadlock searches read. */
  searched: 20_000,
}

type WorkKind = keyof typeof workMax

/** Returns the work of the current log entry. Counters left over from an earlier entry count as zero. */
const currentWork = ({ work }: Draft, { index }: LockContext): EntryWork =>
  work.index === index ? work : { index, served: 0, searched: 0 }

/** Returns whether this entry may still do this many units of work. */
export const hasBudget = (state: Draft, ctx: LockContext, kind: WorkKind, units = 1): boolean =>
  currentWork(state, ctx)[kind] + units <= workMax[kind]

/** Charges work to the current log entry. */
export function countWork(state: Draft, ctx: LockContext, kind: WorkKind, units: number): void {
  // Update `state.work` in place. Commands share an immer draft until one of them puts a new object into the
  // state, and creating a new draft is slow.
  Object.assign(state.work, currentWork(state, ctx))
  state.work[kind] += units
}
