// The replicated machine of the store: keys with values, versions and leases. All decisions are made here, so every
// replica decides alike. Nothing here depends on HTTP.

import type { Condition } from '@quorate/client'
import {
  type AnyEffects,
  type AnyTimers,
  type Context,
  type DraftState,
  declareEvents,
  defineMachine,
  type Replica,
  Table,
} from '@quorate/core'

export interface Entry {
  readonly value: string
  /**
   * The store's revision when the value was put. Clients can compare and set, because no version is used twice, not
   * even after a delete. But after `quorate force`, or a restore from a backup, the latest changes may be lost. Their
   * versions are then used again.
   */
  readonly version: number
  /** Cluster time at which the key expires, in milliseconds since 1970; `null` if it does not. */
  readonly expiresAtMs: number | null
  /** Client to whose share the key counts: the one that put it last. Missing if that client has no share. */
  readonly account?: string
}

/** The keys that count to a client's share, and their size in bytes. */
interface Usage {
  readonly keys: number
  readonly bytes: number
}

export interface Store {
  /** Grows by one with each change. */
  readonly revision: number
  readonly entries: Table<Entry>
  /** Size of all keys and values in UTF-8, in bytes. */
  readonly bytes: number
  readonly accounts: Table<Usage>
}

export interface PutInput extends Pick<Entry, 'account'> {
  readonly key: string
  readonly value: string
  readonly condition: Condition
  /** Time until the key expires, unless it is put or renewed before; `null` keeps it forever. */
  readonly ttlMs: number | null
  /** Name of the client. The machine ignores it, but the log then tells who changed the key. */
  readonly by?: string
}

export interface RenewInput {
  readonly key: string
  readonly condition: Condition
  readonly ttlMs: number
}

export interface DeleteInput extends Pick<PutInput, 'key' | 'condition' | 'by'> {}

/** Limits the number of keys, and with it the number of timers. */
export const keysMax = 10_000

/**
 * Highest number of leases that expire in one log entry. Later entries expire the rest. A longer entry would delay
 * every replica, because a replica does nothing else while it applies an entry.
 */
const timersPerEntryMax = 1_000

/** Limits the memory of the state, together with `keysMax`. */
export const bytesMax = 64 * 1024 * 1024

/** Limits of one client, which leave room for others. */
export const share: Usage = { keys: keysMax / 4, bytes: bytesMax / 4 }

const rejections = ['bad-request', 'version-mismatch', 'not-found', 'no-lease', 'full'] as const

export type RejectionCode = (typeof rejections)[number]

type Draft = DraftState<Store>
type StoreContext = Context<AnyTimers, AnyEffects, never, RejectionCode>

export const store = defineMachine({
  name: 'config-store',
  version: 1,
  initial: (): Store => ({
    revision: 0,
    entries: new Table<Entry>(),
    bytes: 0,
    accounts: new Table<Usage>(),
  }),
  events: declareEvents<{ expired: string }>(),
  rejections,
  limits: { timersMax: keysMax, timersPerEntryMax },
  timers: {
    expire(state, key: string, ctx) {
      ctx.emit({ expired: key })
      remove(state, key)
    },
  },
  reducers: {
    put(state, { key, value, condition, ttlMs, account }: PutInput, ctx) {
      if (typeof value !== 'string') throw ctx.rejection('bad-request', 'A value must be text')
      const before = check(state, ctx, key, condition)
      if (before === undefined && state.entries.size >= keysMax)
        throw ctx.rejection('full', `The store is full with ${keysMax} keys: delete some first`)
      const bytes = state.bytes - sizeOf(key, before) + sizeOf(key, { value })
      if (bytes > bytesMax)
        throw ctx.rejection(
          'full',
          `The store is full: this value would raise its size to ${bytes} bytes, and the limit is ${bytesMax}. Delete some keys first`,
        )
      state.bytes = bytes
      const version = ++state.revision
      const entry = { value, version, expiresAtMs: lease(ctx, key, ttlMs), ...(account && { account }) }
      state.entries.set(key, entry)
      charge(state, key, before, -1)
      charge(state, key, entry, 1)
      if (account) checkShare(state, ctx, account)
      return { version, created: before === undefined }
    },

    /** Extends a lease to `ttlMs` from now. The version stays, and watchers are not notified. */
    renew(state, { key, condition, ttlMs }: RenewInput, ctx) {
      const entry = checkPresent(state, ctx, key, condition)
      if (entry.expiresAtMs === null)
        throw ctx.rejection('no-lease', `'${key}' has no lease to renew: put it with ttlMs`)
      const expiresAtMs = lease(ctx, key, ttlMs)
      state.entries.set(key, { ...entry, expiresAtMs })
      return { version: entry.version, expiresAtMs }
    },

    delete(state, { key, condition }: DeleteInput, ctx) {
      const { version } = checkPresent(state, ctx, key, condition)
      ctx.cancel(key)
      remove(state, key)
      return { version }
    },
  },
})

export type StoreReplica = Replica<typeof store>

/** Sets or cancels the key's timer. Returns the time at which it fires. */
function lease(ctx: Context, key: string, ttlMs: number | null): number | null {
  if (ttlMs === null) {
    ctx.cancel(key)
    return null
  }
  ctx.schedule(key, { afterMs: ttlMs }, 'expire', key)
  return ctx.now + ttlMs
}

function remove(state: Draft, key: string): void {
  state.revision++
  state.bytes -= sizeOf(key, state.entries.get(key))
  charge(state, key, state.entries.get(key), -1)
  state.entries.delete(key)
}

/** Adds an entry to the usage of its client, or subtracts it. */
function charge({ accounts }: Draft, key: string, entry: Entry | undefined, sign: 1 | -1): void {
  if (entry?.account === undefined) return
  const { keys = 0, bytes = 0 } = accounts.get(entry.account) ?? {}
  if (keys + sign === 0) accounts.delete(entry.account)
  else accounts.set(entry.account, { keys: keys + sign, bytes: bytes + sign * sizeOf(key, entry) })
}

function checkShare({ accounts }: Draft, ctx: StoreContext, account: string): void {
  for (const unit of ['keys', 'bytes'] as const)
    if ((accounts.get(account) as Usage)[unit] > share[unit])
      throw ctx.rejection(
        'full',
        `'${account}' may store at most ${share[unit]} ${unit}: delete some of its keys first`,
      )
}

/** Returns the size in bytes; 0 if there is no entry. */
function sizeOf(key: string, entry: Pick<Entry, 'value'> | undefined): number {
  return entry === undefined ? 0 : Buffer.byteLength(key) + Buffer.byteLength(entry.value)
}

function check(state: Draft, ctx: StoreContext, key: string, condition: Condition): Entry | undefined {
  const entry = state.entries.get(key)
  if (!holds(condition, entry))
    throw ctx.rejection('version-mismatch', mismatch(ctx, key, condition, entry), {
      version: entry?.version ?? null,
    })
  return entry
}

function checkPresent(state: Draft, ctx: StoreContext, key: string, condition: Condition): Entry {
  const entry = check(state, ctx, key, condition)
  if (entry === undefined) throw ctx.rejection('not-found', `There is no key '${key}'`)
  return entry
}

function holds(condition: Condition, entry: Entry | undefined): boolean {
  if (condition === 'any') return true
  if (condition === 'absent') return entry === undefined
  return condition === 'present' ? entry !== undefined : entry?.version === condition
}

function mismatch(ctx: Context, key: string, condition: Condition, entry: Entry | undefined): string {
  if (entry === undefined) return `There is no key '${key}'. To create it, put it with If-None-Match: *`
  // The key may be a lock. So no message suggests If-Match, with which a client could take it from its holder.
  if (condition === 'absent') return `'${key}' exists ${howLong(ctx, entry)}: wait until it is gone`
  return `'${key}' has version ${entry.version}, not ${condition}: read it again before you change it`
}

function howLong({ now, timeOfDay }: Context, { expiresAtMs }: Entry): string {
  if (expiresAtMs === null) return 'until it is deleted'
  return `until ${new Date(timeOfDay + expiresAtMs - now).toISOString()} unless it is renewed`
}
