// The services Lock and Election. Each contender puts a key below the name, with its lease, and has its turn once no
// older key is left. etcd's clients do the same themselves, so both kinds of contenders exclude each other.

import { Rejection } from '@quorate/core'
import type { Identity } from '@quorate/server'
import { type RpcCall, RpcError } from '@quorate/server/internal'
import type { KeyValue, RangeQuery, RangeResult } from '../machine/reads.ts'
import { type Key, type KeyRange, keyBytes, oneKey, withPrefix } from '../machine/state.ts'
import { type Comparison, type Operation, only, type TransactionResult } from '../machine/transactions.ts'
import { etcdError, explain } from './errors.ts'
import {
  type Bytes,
  type Etcd,
  type Int64,
  type Methods,
  showKeyValue,
  toBytes,
  toKey,
  toLease,
  toNumber,
} from './messages.ts'
import { follow } from './waiting.ts'

interface ContenderRequest {
  readonly name: Bytes
  readonly lease: Int64
}

interface LeaderKey extends ContenderRequest {
  readonly key: Bytes
  readonly rev: Int64
}

/** A key that waits for its turn, or has it. */
interface Entry {
  readonly key: Key
  readonly lease: bigint
  readonly createRevision: number
  /** The store's revision when the key was put, or found. */
  readonly revision: number
}

/** TTL of the lease that a request without one gets, as in etcd. The lease is never renewed. */
const defaultTtlMs = 60_000

const below = ({ name }: Pick<ContenderRequest, 'name'>): KeyRange => withPrefix(`${toKey(name)}/`)

const wasCreatedAt = (key: Key, revision: number): Comparison[] => [
  { range: oneKey(key), field: 'createRevision', is: '=', than: revision },
]

const failure = (message: string): RpcError => new RpcError('unknown', message)

class ContenderQueues {
  readonly #etcd: Etcd
  readonly #identity: Identity

  constructor(etcd: Etcd, { identity }: RpcCall) {
    this.#etcd = etcd
    this.#identity = identity
  }

  /** Puts the contender's key. A key that exists keeps its place, and gets the value unless that is `null`. */
  async enter(contest: ContenderRequest, value: Uint8Array | null): Promise<Entry> {
    const { store } = this.#etcd
    const lease =
      toLease(contest.lease) ?? (await store.grant(this.#identity, { id: null, ttlMs: defaultTtlMs })).id
    const key = below(contest).from + lease.toString(16)
    const put: Operation = { type: 'put', key, value: value ?? new Uint8Array(), lease }
    const read: Operation = { type: 'range', range: oneKey(key) }
    const { revision, succeeded, results } = await this.#run(wasCreatedAt(key, 0), [put], [read])
    if (succeeded) return { key, lease, createRevision: revision, revision }
    const { createRevision, value: old } = (results[0] as RangeResult).keys[0] as KeyValue
    if (value !== null && Buffer.compare(old, value) !== 0)
      await this.proclaim(key, createRevision, value, lease)
    return { key, lease, createRevision, revision }
  }

  /** Waits until no older key is left. Returns the revision at which that holds. Gives the place up if it fails. */
  async awaitTurn(range: KeyRange, { key, createRevision }: Entry, call: RpcCall): Promise<number> {
    const filter = {
      createRevision: [0, createRevision],
      modRevision: [0, Number.POSITIVE_INFINITY],
    } as const
    try {
      for (;;) {
        const { keys, revision } = await this.read({
          range,
          filter,
          sortBy: 'createRevision',
          isDescending: true,
          limit: 2,
        })
        const [own, older] = keys
        if (own?.key !== key) throw failure('mutex: session is expired')
        if (older === undefined) return revision
        const ranges = [oneKey(older.key), oneKey(key)]
        for await (const { value } of follow(this.#etcd.store, { ranges, from: revision + 1 }, call.hold()))
          if (value === null) break
      }
    } catch (error) {
      // Without a majority, the key stays. The client can then ask another node, and keeps its place.
      if (error instanceof RpcError) await this.resign(key, createRevision)
      throw error
    }
  }

  async proclaim(key: Key, createRevision: number, value: Uint8Array, lease: bigint | null): Promise<number> {
    const { succeeded, revision } = await this.#run(wasCreatedAt(key, createRevision), [
      { type: 'put', key, value, lease },
    ])
    if (!succeeded) throw failure('election: not leader')
    return revision
  }

  async resign(key: Key, createRevision: number): Promise<number> {
    return (await this.#run(wasCreatedAt(key, createRevision), [{ type: 'delete', range: oneKey(key) }]))
      .revision
  }

  async read(query: RangeQuery): Promise<RangeResult & { readonly revision: number }> {
    const { results, revision } = await this.#etcd.store.transact(
      this.#identity,
      only({ type: 'range', ...query }),
    )
    return { ...(results[0] as RangeResult), revision }
  }

  readLeader(range: KeyRange): ReturnType<ContenderQueues['read']> {
    return this.read({ range, sortBy: 'createRevision', limit: 1 })
  }

  /** In these services, etcd reports the errors of the store with the code Unknown. */
  async #run(
    comparisons: Comparison[],
    success: Operation[],
    otherwise: Operation[] = [],
  ): Promise<TransactionResult> {
    try {
      return await this.#etcd.store.transact(this.#identity, { comparisons, success, failure: otherwise })
    } catch (error) {
      throw error instanceof Rejection ? failure(`${explain(error, {})?.message}`) : error
    }
  }
}

export const lockMethods = (etcd: Etcd): Methods => ({
  Lock: {
    waits: true,
    async respond(request: ContenderRequest, call) {
      const queues = new ContenderQueues(etcd, call)
      const entry = await queues.enter(request, null)
      return {
        header: etcd.header(await queues.awaitTurn(below(request), entry, call)),
        key: keyBytes(entry.key),
      }
    },
  },
  Unlock: {
    async respond({ key }: { readonly key: Bytes }, { identity }) {
      if (key.length === 0) throw failure(etcdError('emptyKey').message)
      const { revision } = await etcd.store.transact(
        identity,
        only({ type: 'delete', range: oneKey(toKey(key)) }),
      )
      return { header: etcd.header(revision) }
    },
  },
})

function readLeaderKey({
  leader,
}: {
  readonly leader: LeaderKey | null
}): [key: Key, createRevision: number] {
  if (leader === null) throw failure('"leader" field must be provided')
  return [toKey(leader.key), toNumber(leader.rev)]
}

export const electionMethods = (etcd: Etcd): Methods => ({
  Campaign: {
    waits: true,
    async respond(request: ContenderRequest & { readonly value: Bytes }, call) {
      const queues = new ContenderQueues(etcd, call)
      const entry = await queues.enter(request, toBytes(request.value))
      await queues.awaitTurn(below(request), entry, call)
      const leader = {
        name: toBytes(request.name),
        key: keyBytes(entry.key),
        rev: entry.createRevision,
        lease: `${entry.lease}`,
      }
      return { header: etcd.header(entry.revision), leader }
    },
  },
  Proclaim: {
    async respond(request: { readonly leader: LeaderKey | null; readonly value: Bytes }, call) {
      const [key, createRevision] = readLeaderKey(request)
      const lease = toLease((request.leader as LeaderKey).lease)
      return {
        header: etcd.header(
          await new ContenderQueues(etcd, call).proclaim(key, createRevision, toBytes(request.value), lease),
        ),
      }
    },
  },
  Resign: {
    respond: async (request: { readonly leader: LeaderKey | null }, call) => ({
      header: etcd.header(await new ContenderQueues(etcd, call).resign(...readLeaderKey(request))),
    }),
  },
  Leader: {
    async respond(request: Pick<ContenderRequest, 'name'>, call) {
      const { keys, revision } = await new ContenderQueues(etcd, call).readLeader(below(request))
      if (keys[0] === undefined) throw failure('election: no leader')
      return { header: etcd.header(revision), kv: showKeyValue(keys[0]) }
    },
  },
  Observe: {
    async *stream(requests: AsyncIterable<Pick<ContenderRequest, 'name'>>, call) {
      const signal = call.hold()
      for await (const request of requests)
        yield* observe(etcd, new ContenderQueues(etcd, call), below(request), signal)
    },
  },
})

const identify = ({ modRevision, key }: Pick<KeyValue, 'modRevision' | 'key'>): string =>
  `${modRevision} ${key}`

/** Yields each leader, and each value that it proclaims. */
async function* observe(
  etcd: Etcd,
  queues: ContenderQueues,
  range: KeyRange,
  signal: AbortSignal,
): AsyncIterable<object> {
  for (let shown = ''; ; ) {
    const { keys, revision } = await queues.readLeader(range)
    const [leader] = keys
    // After a compaction, the leader may be the one that was shown last.
    if (leader !== undefined && shown !== identify(leader))
      yield { header: etcd.header(revision), kv: showKeyValue(leader) }
    shown = leader === undefined ? '' : identify(leader)
    const ranges = [leader === undefined ? range : oneKey(leader.key)]
    for await (const event of follow(etcd.store, { ranges, from: revision + 1 }, signal)) {
      if (leader === undefined || event.value === null) break
      shown = identify(event)
      yield { header: etcd.header(event.modRevision), kv: showKeyValue(event) }
    }
  }
}
