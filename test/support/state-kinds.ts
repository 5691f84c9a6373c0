// The kinds of replicated state that clients can fill: those of Quorate's services, and those of a user's
// machine.

import { combine, defineMachine, type Replica, Table } from '@quorate/core'
import { service } from 'quorate'

const own = defineMachine({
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
    schedule: (_, key: string, ctx) => ctx.schedule(key, { afterMs: 1e9 }, 'wake', key),
    start: (_, key: string, ctx) => ctx.start(key, 'work', key),
    echo: (_, text: string) => text,
    remove(state, key: string, ctx) {
      for (const collection of [state.rows, state.indexed, state.plain]) collection.delete(key)
      ctx.cancel(key)
      ctx.stop(key)
    },
  },
})

export const machine = combine({ name: 'full', version: 1, parts: { ...service.machine.parts, own } })

type Group = Replica<typeof machine>

export interface StateKind {
  /** The tables, and the fields of the group's state, that grow. */
  readonly fills: readonly string[]
  /** Code of the error that ends the growth. Default: `memory-full`. */
  readonly code?: string
  /** Number of concurrent calls. Default: 100. */
  readonly concurrency?: number
  add(group: Group, id: number): Promise<unknown>
  /** Deletes the items with these ids. The last ones may have been rejected. */
  clear(group: Group, ids: readonly number[]): Promise<unknown>
}

const caller = { name: 'ann', hasShare: true }
const longKey = (id: number): string => `${id}`.padEnd(1000, '.')
/** V8 needs two bytes for each of its characters. */
const wideText = (length: number): string => '€'.padEnd(length, '.')

let lastName = 0
/** Of all values, these exceed their estimate most. */
const uniqueObject = () => Object.fromEntries(Array.from({ length: 15 }, () => [`k${lastName++}`, 0]))

const inStore = (fills: string[], key: typeof longKey, bytes: number, ttlMs: number | null): StateKind => ({
  fills,
  // The store's quotas leave room for the other services.
  code: 'full',
  add: (group, id) =>
    group
      .part('store')
      .submit.put({ key: key(id), value: new Uint8Array(bytes), ttlMs, condition: 'any', caller }),
  async clear(group) {
    const store = group.part('store')
    while (store.state.keys.size > 0) await store.submit.deleteFirst({ range: { from: '' }, caller })
    await store.submit.compact({ revision: store.state.revision })
  },
})

const inOwn = (
  fills: string,
  add: (own: Replica<typeof machine.parts.own>, key: string) => Promise<unknown>,
): StateKind => ({
  fills: [fills],
  add: (group, id) => add(group.part('own'), longKey(id)),
  clear: (group, ids) => Promise.all(ids.map((id) => group.part('own').submit.remove(longKey(id)))),
})

const hold = (id: number) => ({ session: `${id}`, id: 'holds', lock: `${id}`, name: 'value' })

export const stateKinds: Readonly<Record<string, StateKind>> = {
  'long keys with leases': inStore(['store.leases', 'store.attached', 'store.deleted'], longKey, 1, 1e9),
  'short keys': inStore(['store.keys', 'store.accounts'], String, 1, null),
  'old values of one key': inStore(['store.changes'], () => 'key', 50_000, null),
  'sessions with locks, waiters and values': {
    fills: [
      'sessions',
      'ended',
      'clients',
      'locks',
      'values',
      'requests',
      'owners',
      'queues',
      'holders',
      'tokens',
    ].map((table) => `locks.${table}`),
    async add(group, number) {
      const { submit } = group.part('locks')
      const { session, lock } = hold(number)
      const value = wideText(1000)
      await submit.openSession({ id: session, client: session, ttlMs: 1e9, lockDelayMs: 0 })
      const request = { session, value, waitMs: null, reentrant: false, detectDeadlock: false }
      for (const id of ['holds', 'waits']) {
        await submit.acquire({ ...request, id, owner: id, wants: [{ lock, mode: 'exclusive' }] })
      }
      await submit.setValue({ ...hold(number), value })
    },
    async clear(group) {
      const { submit, state } = group.part('locks')
      await Promise.all(
        [...state.values].map(([, { client }]) => submit.setValue({ ...hold(Number(client)), value: null })),
      )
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
  'rows of many small objects': inOwn('own.rows', ({ submit }, key) =>
    submit.setRow([key, Array.from({ length: 200 }, () => [{}])]),
  ),
  'rows with unique property names': inOwn('own.rows', ({ submit }, key) =>
    submit.setRow([key, Array.from({ length: 20 }, uniqueObject)]),
  ),
  'rows with many index keys': inOwn('own.indexed', ({ submit }, key) =>
    submit.setIndexed([key, [...'abcdefghij']]),
  ),
  'a Map': inOwn('own.plain', ({ submit }, key) => submit.setPlain([key, wideText(20_000)])),
  timers: inOwn('timers', ({ submit }, key) => submit.schedule(key)),
  effects: inOwn('effects', ({ submit }, key) => submit.start(key)),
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

/** The state that never rejects a command, and what bounds it instead. */
export const boundedOtherwise: Readonly<Record<string, string>> = {
  sessions: 'A session keeps only the responses to commands in flight',
  'locks.audit': 'New records replace the oldest',
  'jobs.outputs': 'New output replaces the oldest',
  'jobs.nodes': 'There is one row for each node',
}
