// The services Lock and Election. Each contender puts a key below the name, with its lease, and has its turn
// once no older key is left. etcd's clients do the same themselves, so both kinds of contenders exclude each
// other.

import { Rejection } from '@quorate/core'
import { RpcError, type StreamItem } from '@quorate/server/internal'
import type { KeyValue, RangeQuery, RangeResult, Version } from '../machine/reads.ts'
import { type Key, type KeyRange, keyBytes, oneKey, withPrefix } from '../machine/state.ts'
import {
  type Comparison,
  only,
  type TransactionResult,
  type TransactionStep,
} from '../machine/transactions.ts'
import { etcdError, explain } from './errors.ts'
import {
  type Bytes,
  type Etcd,
  type EtcdCall,
  type Int64,
  type Methods,
  showKeyValue,
  toBytes,
  toKey,
  toLease,
  toNumber,
} from './messages.ts'
import { Wakeup } from './waiting.ts'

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

type Found = RangeResult & { readonly revision: number }

/** TTL of the lease that a request without one gets, as in etcd. The lease is never renewed. */
const defaultTtlMs = 60_000

const below = ({ name }: Pick<ContenderRequest, 'name'>): KeyRange => withPrefix(`${toKey(name)}/`)

const wasCreatedAt = (key: Key, revision: number): Comparison[] => [
  { range: oneKey(key), field: 'createRevision', is: '=', than: revision },
]

const failure = (message: string): RpcError => new RpcError('unknown', message)

class ContenderQueues {
  readonly #etcd: Etcd
  readonly #call: EtcdCall
  #wakeup: Wakeup | null = null

  constructor(etcd: Etcd, call: EtcdCall) {
    this.#etcd = etcd
    this.#call = call
  }

  /**
   * Puts the contender's key. A key that exists keeps its place, and gets the value unless that is `null`.
   */
  async enter(contest: ContenderRequest, value: Uint8Array | null): Promise<Entry> {
    const { store } = this.#etcd
    const lease =
      toLease(contest.lease) ?? (await store.grant(this.#call, { id: null, ttlMs: defaultTtlMs })).id
    const key = below(contest).from + lease.toString(16)
    const put: TransactionStep = { type: 'put', key, value: value ?? new Uint8Array(), lease }
    const read: TransactionStep = { type: 'range', range: oneKey(key) }
    const { revision, succeeded, results } = await this.#run(wasCreatedAt(key, 0), [put], [read])
    if (succeeded) return { key, lease, createRevision: revision, revision }
    const { createRevision, value: old } = (results[0] as RangeResult).keys[0] as KeyValue
    if (value !== null && Buffer.compare(old, value) !== 0) {
      await this.proclaim(key, createRevision, value, lease)
    }
    return { key, lease, createRevision, revision }
  }

  /**
   * Waits until no older key is left. Returns the revision at which that holds. Gives the place up if it
   * fails.
   */
  async awaitTurn(range: KeyRange, entry: Entry): Promise<number> {
    const { key, createRevision } = entry
    try {
      for (;;) {
        const { older, revision } = await this.#findOlder(range, entry)
        if (older === undefined) return revision
        await this.#awaitDeletion([oneKey(older), oneKey(key)], revision + 1)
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

  readLeader(range: KeyRange): Promise<Found> {
    return this.#read({ range, sortBy: 'createRevision', limit: 1 })
  }

  /** Returns only the key of the contender that is next ahead, so that the wait keeps no value in memory. */
  async #findOlder(range: KeyRange, { key, createRevision }: Entry) {
    const filter = {
      createRevision: [0, createRevision],
      modRevision: [0, Number.POSITIVE_INFINITY],
    } as const
    const query = { range, filter, sortBy: 'createRevision', isDescending: true, limit: 2 } as const
    const { keys, revision } = await this.#read(query)
    const [own, older] = keys
    if (own?.key !== key) throw failure('mutex: session is expired')
    return { older: older?.key, revision }
  }

  /** Also returns if a compaction has overtaken the wait. */
  async #awaitDeletion(ranges: readonly KeyRange[], from: number): Promise<void> {
    this.#wakeup ??= new Wakeup(this.#call)
    const wake = this.#wakeup.ring
    const watch = this.#etcd.store.watches.open({ ranges, from, skips: { puts: true }, wake })
    try {
      while (await this.#call.inTurn(() => watch.next() === null)) await this.#wakeup.wait()
    } finally {
      watch.close()
    }
  }

  async #read(query: RangeQuery): Promise<Found> {
    const read = () => this.#etcd.store.transact(this.#call, only({ type: 'range', ...query }))
    const { results, revision } = await this.#call.inTurn(read)
    return { ...(results[0] as RangeResult), revision }
  }

  /** In these services, etcd reports the errors of the store with the code Unknown. */
  async #run(
    comparisons: Comparison[],
    success: TransactionStep[],
    otherwise: TransactionStep[] = [],
  ): Promise<TransactionResult> {
    try {
      return await this.#etcd.store.transact(this.#call, { comparisons, success, failure: otherwise })
    } catch (error) {
      throw error instanceof Rejection ? failure(`${explain(error, {})?.message}`) : error
    }
  }
}

export const lockMethods = (etcd: Etcd): Methods => ({
  Lock: {
    role: 'client',
    waits: true,
    async respond(request: ContenderRequest, call) {
      const queues = new ContenderQueues(etcd, call)
      const entry = await queues.enter(request, null)
      return {
        header: etcd.header(await queues.awaitTurn(below(request), entry)),
        key: keyBytes(entry.key),
      }
    },
  },
  Unlock: {
    role: 'client',
    async respond({ key }: { readonly key: Bytes }, call) {
      if (key.length === 0) throw failure(etcdError('emptyKey').message)
      const { revision } = await etcd.store.transact(
        call,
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
    role: 'client',
    waits: true,
    async respond(request: ContenderRequest & { readonly value: Bytes }, call) {
      const queues = new ContenderQueues(etcd, call)
      const entry = await queues.enter(request, toBytes(request.value))
      await queues.awaitTurn(below(request), entry)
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
    role: 'client',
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
    role: 'client',
    respond: async (request: { readonly leader: LeaderKey | null }, call) => ({
      header: etcd.header(await new ContenderQueues(etcd, call).resign(...readLeaderKey(request))),
    }),
  },
  Leader: {
    role: 'reader',
    async respond(request: Pick<ContenderRequest, 'name'>, call) {
      const { keys, revision } = await new ContenderQueues(etcd, call).readLeader(below(request))
      if (keys[0] === undefined) throw failure('election: no leader')
      return { header: etcd.header(revision), kv: showKeyValue(keys[0]) }
    },
  },
  Observe: {
    role: 'reader',
    async *stream(requests: AsyncIterable<Pick<ContenderRequest, 'name'>>, call) {
      const wakeup = new Wakeup(call)
      for await (const request of requests) {
        // The name exists as bytes, and in both ends of its range.
        const giveBack = call.reserve(3 * request.name.length)
        try {
          yield* new Observer(etcd, call, wakeup).observe(below(request))
        } finally {
          giveBack()
        }
      }
    },
  },
})

const identify = ({ modRevision, key }: Pick<KeyValue, 'modRevision' | 'key'>): string =>
  `${modRevision} ${key}`

/**
 * Reports each leader, and each value that it proclaims. While it pauses, it keeps a position, and no value.
 */
class Observer {
  readonly #etcd: Etcd
  readonly #queues: ContenderQueues
  readonly #wakeup: Wakeup
  /** The response about a new leader, from the read until the client's turn. */
  #unsent: object | null = null
  /** From `identify`. After a compaction, the leader may be the one that was shown last. */
  #shown = ''

  constructor(etcd: Etcd, call: EtcdCall, wakeup: Wakeup) {
    this.#etcd = etcd
    this.#queues = new ContenderQueues(etcd, call)
    this.#wakeup = wakeup
  }

  async *observe(range: KeyRange): AsyncIterable<StreamItem> {
    for (;;) {
      const { leader, revision } = await this.#readLeader(range)
      yield () => this.#takeUnsent()
      yield* this.#follow(leader === undefined ? range : oneKey(leader), revision + 1, leader !== undefined)
    }
  }

  async #readLeader(range: KeyRange): Promise<{ leader: Key | undefined; revision: number }> {
    const { keys, revision } = await this.#queues.readLeader(range)
    const [leader] = keys
    if (leader !== undefined && this.#shown !== identify(leader)) this.#unsent = this.#show(leader, revision)
    return { leader: leader?.key, revision }
  }

  #takeUnsent(): object | null {
    const response = this.#unsent
    this.#unsent = null
    return response
  }

  /** Returns when the leader may have changed. */
  async *#follow(range: KeyRange, from: number, hasLeader: boolean): AsyncIterable<StreamItem> {
    const watch = this.#etcd.store.watches.open({ ranges: [range], from, wake: this.#wakeup.ring })
    let status = 'reading' as 'reading' | 'idle' | 'over'
    const next = (): object | null => {
      const news = watch.next(0)
      const event = news?.type === 'events' ? news.events[0] : undefined
      const isProclaimed = hasLeader && event !== undefined && event.value !== null
      status = news === null ? 'idle' : isProclaimed ? 'reading' : 'over'
      return isProclaimed ? this.#show(event, event.modRevision) : null
    }
    try {
      while (status !== 'over') {
        if (status === 'idle') await this.#wakeup.wait()
        yield next
      }
    } finally {
      watch.close()
    }
  }

  #show(leader: Version, revision: number): object {
    this.#shown = identify(leader)
    return { header: this.#etcd.header(revision), kv: showKeyValue(leader) }
  }
}
