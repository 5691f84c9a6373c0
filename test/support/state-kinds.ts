// Every kind of replicated state that clients can grow, both in Quorate's services and in a user's machine.
// Memory tests add items of one kind until the group rejects them, and then delete the items again.

import { combine, defineMachine, type Replica, Table } from '@quorate/core'
import { service } from 'quorate'

/** A TTL or delay that never expires during a test. */
const foreverMs = 1e9

const userMachine = defineMachine({
  name: 'own',
  version: 1,
  initial: () => ({
    rows: new Table<unknown>(),
    indexed: new Table<string[]>().indexedBy({ tag: (tags) => tags }),
    plain: new Map<string, string>(),
  }),
  timers: { wake(_, _text: string) {} },
  effects: { work: { done(_, _text: string) {} } },
  reducers: {
    setRow: (state, [key, value]: [string, unknown]) => void state.rows.set(key, value),
    setIndexed: (state, [key, tags]: [string, string[]]) => void state.indexed.set(key, tags),
    setPlain: (state, [key, text]: [string, string]) => void state.plain.set(key, text),
    schedule: (_, key: string, ctx) => ctx.schedule(key, { afterMs: foreverMs }, 'wake', key),
    start: (_, key: string, ctx) => ctx.start(key, 'work', key),
    echo: (_, text: string) => text,
    remove(state, key: string, ctx) {
      for (const collection of [state.rows, state.indexed, state.plain]) collection.delete(key)
      ctx.cancel(key)
      ctx.stop(key)
    },
  },
})

export const machine = combine({
  name: 'full',
  version: 1,
  parts: { ...service.machine.parts, own: userMachine },
})

type Group = Replica<typeof machine>

export interface StateKind {
  /** The tables, and the fields of the group's state, that grow. */
  readonly fills: readonly string[]

  /** Code of the error with which the group eventually rejects new items. Default: `memory-full`. */
  readonly code?: string

  /** Number of concurrent calls. Default: 100. */
  readonly concurrency?: number

  add(group: Group, id: number): Promise<unknown>

  /** Deletes the items with these ids. The last ones may have been rejected. */
  clear(group: Group, ids: readonly number[]): Promise<unknown>
}

const caller = { name: 'ann', hasShare: true }
const longKey = (id: number): string => `${id}`.padEnd(1000, '.')

/** Returns a string for which V8 needs two bytes per character. */
const wideText = (length: number): string => '€'.padEnd(length, '.')

let nextPropertyId = 0

/** Returns an object with unique property names. No other value exceeds its estimated size by more. */
function uniqueObject(): Record<string, number> {
  const entries = Array.from({ length: 15 }, () => [`k${nextPropertyId++}`, 0])
  return Object.fromEntries(entries)
}

interface StoreKindOptions {
  readonly fills: readonly string[]
  readonly key: (id: number) => string
  readonly valueBytes?: number
  readonly ttlMs?: number | null
}

const storeKind = ({ fills, key, valueBytes = 1, ttlMs = null }: StoreKindOptions): StateKind => ({
  fills,
  // The store's quotas leave room for the other services.
  code: 'full',
  add(group, id) {
    const value = new Uint8Array(valueBytes)
    return group.part('store').submit.put({ key: key(id), value, ttlMs, condition: 'any', caller })
  },
  async clear(group) {
    const store = group.part('store')
    while (store.state.keys.size > 0) await store.submit.deleteFirst({ range: { from: '' }, caller })
    await store.submit.compact({ revision: store.state.revision })
  },
})

const userKind = (
  fills: string,
  add: (replica: Replica<typeof machine.parts.own>, key: string) => Promise<unknown>,
): StateKind => ({
  fills: [fills],
  add: (group, id) => add(group.part('own'), longKey(id)),
  clear: (group, ids) => Promise.all(ids.map((id) => group.part('own').submit.remove(longKey(id)))),
})

/** Identifies the value of an item's lock, along with the request that holds the lock. */
const lockValueRef = (id: number) => ({ session: `${id}`, id: 'holds', lock: `${id}`, name: 'value' })

export const stateKinds: Readonly<Record<string, StateKind>> = {
  'long keys with leases': storeKind({
    fills: ['store.leases', 'store.attached', 'store.deleted'],
    key: longKey,
    ttlMs: foreverMs,
  }),
  'short keys': storeKind({ fills: ['store.keys', 'store.accounts'], key: String }),
  'old values of one key': storeKind({ fills: ['store.changes'], key: () => 'key', valueBytes: 50_000 }),

  'sessions with locks, waiters and values': {
    fills: [
      'sessions',
      'ended',
      'bytesByClient',
      'sessionsByClient',
      'locks',
      'values',
      'requests',
      'owners',
      'queues',
      'holders',
      'tokens',
    ].map((table) => `locks.${table}`),
    async add(group, itemId) {
      const { submit } = group.part('locks')
      const { session, lock } = lockValueRef(itemId)
      const value = wideText(1000)
      await submit.openSession({ id: session, client: session, ttlMs: foreverMs, lockDelayMs: 0 })

      const request = { session, value, waitMs: null, reentrant: false, detectDeadlock: false }
      for (const id of ['holds', 'waits']) {
        await submit.acquire({ ...request, id, owner: id, wants: [{ lock, mode: 'exclusive' }] })
      }
      await submit.setValue({ ...lockValueRef(itemId), value })
    },
    async clear(group) {
      const { submit, state } = group.part('locks')
      await Promise.all(
        [...state.values].map(([, { client }]) =>
          submit.setValue({ ...lockValueRef(Number(client)), value: null }),
        ),
      )

      // Keep the session that programs/full-node.ts renews.
      const ids = [...state.sessions].map(([id]) => id).filter((id) => id !== 'renewed')
      await Promise.all(ids.map((id) => submit.closeSession(id)))
    },
  },

  'jobs with runs': {
    fills: ['jobs.jobs', 'jobs.runs', 'jobs.accounts'],
    async add(group, id) {
      const { submit } = group.part('jobs')
      const job = { name: `job${id}`, by: `${id}`, hasShare: true }
      await submit.put({ ...job, condition: 'any', spec: { handler: 'absent', input: wideText(5000) } })
      await submit.run(job)
    },
    clear(group) {
      const { submit, state } = group.part('jobs')
      return Promise.all(
        [...state.jobs].map(([name]) => submit.remove({ name, by: 'ann', condition: 'any' })),
      )
    },
  },

  'rows of many small objects': userKind('own.rows', ({ submit }, key) =>
    submit.setRow([key, Array.from({ length: 200 }, () => [{}])]),
  ),

  'rows with unique property names': userKind('own.rows', ({ submit }, key) =>
    submit.setRow([key, Array.from({ length: 20 }, uniqueObject)]),
  ),

  'rows with many index keys': userKind('own.indexed', ({ submit }, key) =>
    submit.setIndexed([key, [...'abcdefghij']]),
  ),

  'a Map': userKind('own.plain', ({ submit }, key) => submit.setPlain([key, wideText(20_000)])),
  timers: userKind('timers', ({ submit }, key) => submit.schedule(key)),
  effects: userKind('effects', ({ submit }, key) => submit.start(key)),

  'idempotency keys of many users': {
    fills: ['keys'],
    code: 'TooManyKeys',
    add(group, id) {
      const idempotency = { client: `user:${id}`, key: 'key', notAfterMs: group.status.nowMs + 30_000 }
      return group.part('own').with({ idempotency }).submit.echo(wideText(20_000))
    },
    // The keys expire.
    clear: async () => {},
  },

  metadata: {
    fills: ['metadata'],
    code: 'MetadataFull',
    concurrency: 1,
    add: (group, id) => group.metadata.update(`test ${id}`, () => wideText(200_000)),
    clear: (group, ids) => Promise.all(ids.map((id) => group.metadata.update(`test ${id}`, () => undefined))),
  },
}

/** State whose growth never causes a rejection, with the reason why it stays bounded anyway. */
export const boundedOtherwise: Readonly<Record<string, string>> = {
  sessions: 'A session keeps only the responses to commands in flight',
  'locks.audit': 'New records replace the oldest',
  'jobs.outputs': 'New output replaces the oldest',
  'jobs.nodes': 'There is one row for each node',
}
