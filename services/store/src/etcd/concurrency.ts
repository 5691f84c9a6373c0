// etcd's Lock and Election services. Both are built on a queue of *contenders*: each contender puts the key
// `NAME/LEASE`, attached to its lease, and holds the lock or the leadership once no older key remains under
// `NAME/`. etcd's client libraries implement the same recipe themselves, so their contenders and ours exclude
// each other.

import { Rejection } from '@quorate/core'
import { RpcError, type StreamItem } from '@quorate/server/internal'
import type { KeyValue, RangeQuery, RangeResult, Version } from '../machine/reads.ts'
import { compareValues, type Key, type KeyRange, keyBytes, oneKey, withPrefix } from '../machine/state.ts'
import type { TransactionResult } from '../machine/transaction-results.ts'
import { type Comparison, singleStep, type Transaction } from '../machine/transactions.ts'
import { etcdError, toRpcError } from './errors.ts'
import {
  type Bytes,
  type Etcd,
  type EtcdCall,
  formatId,
  formatKeyValue,
  type Int64,
  type Methods,
  toBytes,
  toKey,
  toLeaseId,
  toNumber,
} from './messages.ts'
import { Wakeup } from './waiting.ts'

interface NameRequest {
  readonly name: Bytes
}

interface ContenderRequest extends NameRequest {
  readonly lease: Int64
}

/** The proof of leadership that `Campaign` returns. */
interface LeaderKey extends ContenderRequest {
  readonly key: Bytes
  readonly rev: Int64
}

interface LeaderKeyRequest {
  readonly leader: LeaderKey | null
}

interface Contender {
  readonly key: Key
  readonly lease: bigint | null

  /** Determines the contender's place in the queue. */
  readonly createRevision: number
}

type RangeAtRevision = RangeResult & { readonly revision: number }

/** As in etcd, a request without a lease is given one with this TTL. That lease is never renewed. */
const defaultTtlMs = 60_000

/** An observer keeps its election's name in the request, and in both bounds of its range. */
const nameCopiesPerObserver = 3

export const lockMethods = (etcd: Etcd): Methods => ({
  Lock: {
    role: 'client',
    waits: true,
    async respond(request: ContenderRequest, call) {
      const queues = new ContenderQueues(etcd, call)
      const { contender } = await queues.join(request, null)
      const revision = await queues.waitUntilFirst(queueRange(request), contender)
      return { header: etcd.header(revision), key: keyBytes(contender.key) }
    },
  },

  Unlock: {
    role: 'client',
    async respond({ key }: { readonly key: Bytes }, call) {
      if (key.length === 0) throw unknownError(etcdError('emptyKey').message)

      const deletion = singleStep({ type: 'delete', range: oneKey(toKey(key)) })
      const { revision } = await etcd.store.transact(call, deletion)
      return { header: etcd.header(revision) }
    },
  },
})

export const electionMethods = (etcd: Etcd): Methods => ({
  Campaign: {
    role: 'client',
    waits: true,
    async respond(request: ContenderRequest & { readonly value: Bytes }, call) {
      const queues = new ContenderQueues(etcd, call)
      const { contender, revision } = await queues.join(request, toBytes(request.value))
      await queues.waitUntilFirst(queueRange(request), contender)

      const leader = {
        name: toBytes(request.name),
        key: keyBytes(contender.key),
        rev: contender.createRevision,
        lease: formatId(contender.lease),
      }
      return { header: etcd.header(revision), leader }
    },
  },

  Proclaim: {
    role: 'client',
    async respond(request: LeaderKeyRequest & { readonly value: Bytes }, call) {
      const leader = parseLeaderKey(request)
      const revision = await new ContenderQueues(etcd, call).proclaim(leader, toBytes(request.value))
      return { header: etcd.header(revision) }
    },
  },

  Resign: {
    role: 'client',
    async respond(request: LeaderKeyRequest, call) {
      const revision = await new ContenderQueues(etcd, call).leave(parseLeaderKey(request))
      return { header: etcd.header(revision) }
    },
  },

  Leader: {
    role: 'reader',
    async respond(request: NameRequest, call) {
      const { keys, revision } = await new ContenderQueues(etcd, call).readFirst(queueRange(request))
      const [leader] = keys
      if (leader === undefined) throw unknownError('election: no leader')
      return { header: etcd.header(revision), kv: formatKeyValue(leader) }
    },
  },

  Observe: {
    role: 'reader',
    async *stream(requests: AsyncIterable<NameRequest>, call) {
      const wakeup = new Wakeup(call)

      for await (const request of requests) {
        const releaseMemory = call.reserve(nameCopiesPerObserver * request.name.length)
        try {
          yield* new Observer(etcd, call, wakeup).observe(queueRange(request))
        } finally {
          releaseMemory()
        }
      }
    },
  },
})

const queueRange = ({ name }: NameRequest): KeyRange => withPrefix(`${toKey(name)}/`)

/** In these services, etcd reports errors with the gRPC code Unknown, even if they come from its store. */
const unknownError = (message: string): RpcError => new RpcError('unknown', message)

function parseLeaderKey({ leader }: LeaderKeyRequest): Contender {
  if (leader === null) throw unknownError('"leader" field must be provided')
  return { key: toKey(leader.key), lease: toLeaseId(leader.lease), createRevision: toNumber(leader.rev) }
}

function wasCreatedAt(key: Key, revision: number): Comparison {
  return { range: oneKey(key), field: 'createRevision', is: '=', than: revision }
}

/** Operates on the queues of contenders on behalf of one call. */
class ContenderQueues {
  readonly #etcd: Etcd
  readonly #call: EtcdCall

  /** Created only when the call must wait, because from then on it counts as one of the client's streams. */
  #wakeup: Wakeup | null = null

  constructor(etcd: Etcd, call: EtcdCall) {
    this.#etcd = etcd
    this.#call = call
  }

  /**
   * Adds a contender to a queue, and returns it along with the store's revision. A contender that is already
   * queued keeps its place, and its value is updated unless `value` is `null`.
   */
  async join(
    request: ContenderRequest,
    value: Uint8Array | null,
  ): Promise<{ contender: Contender; revision: number }> {
    let lease = toLeaseId(request.lease)
    if (lease === null) {
      const granted = await this.#etcd.store.grant(this.#call, { id: null, ttlMs: defaultTtlMs })
      lease = granted.id
    }

    const key = queueRange(request).from + lease.toString(16)
    const { revision, succeeded, results } = await this.#transact({
      // A creation revision of 0 means that the key does not exist.
      comparisons: [wasCreatedAt(key, 0)],
      success: [{ type: 'put', key, value: value ?? new Uint8Array(), lease }],
      failure: [{ type: 'range', range: oneKey(key) }],
    })
    if (succeeded) return { contender: { key, lease, createRevision: revision }, revision }

    const existing = (results[0] as RangeResult).keys[0] as KeyValue
    const contender = { key, lease, createRevision: existing.createRevision }
    if (value !== null && compareValues(existing.value, value) !== 0) await this.proclaim(contender, value)
    return { contender, revision }
  }

  /** Waits until no older contender remains, and returns the revision at which that was observed. */
  async waitUntilFirst(queue: KeyRange, contender: Contender): Promise<number> {
    try {
      for (;;) {
        const { predecessor, revision } = await this.#findPredecessor(queue, contender)
        if (predecessor === undefined) return revision

        // Watch the contender's own key as well, which disappears if its lease expires.
        await this.#waitForDeletion([oneKey(predecessor), oneKey(contender.key)], revision + 1)
      }
    } catch (error) {
      // A failed call gives up its place. The loss of the majority is not an `RpcError`, however, and leaves
      // the key in the queue, so that the client can continue to wait on another node.
      if (error instanceof RpcError) await this.leave(contender)
      throw error
    }
  }

  /** Updates a contender's value, and returns the new revision. */
  async proclaim({ key, lease, createRevision }: Contender, value: Uint8Array): Promise<number> {
    const { succeeded, revision } = await this.#transact({
      comparisons: [wasCreatedAt(key, createRevision)],
      success: [{ type: 'put', key, value, lease }],
      failure: [],
    })
    if (!succeeded) throw unknownError('election: not leader')
    return revision
  }

  /** Removes a contender if it is still queued, and returns the resulting revision. */
  async leave({ key, createRevision }: Contender): Promise<number> {
    const { revision } = await this.#transact({
      comparisons: [wasCreatedAt(key, createRevision)],
      success: [{ type: 'delete', range: oneKey(key) }],
      failure: [],
    })
    return revision
  }

  readFirst(queue: KeyRange): Promise<RangeAtRevision> {
    return this.#read({ range: queue, sortBy: 'createRevision', limit: 1 })
  }

  /** Finds the contender directly ahead. Only its key is returned, so that the wait retains no value. */
  async #findPredecessor(
    queue: KeyRange,
    { key, createRevision }: Contender,
  ): Promise<{ predecessor: Key | undefined; revision: number }> {
    const { keys, revision } = await this.#read({
      range: queue,
      filter: { createRevision: [0, createRevision], modRevision: [0, Number.POSITIVE_INFINITY] },
      sortBy: 'createRevision',
      isDescending: true,
      limit: 2,
    })

    const [newest, predecessor] = keys
    if (newest?.key !== key) throw unknownError('mutex: session is expired')
    return { predecessor: predecessor?.key, revision }
  }

  /** Waits until a key in the ranges is deleted, or a compaction overtakes the watch. */
  async #waitForDeletion(ranges: readonly KeyRange[], from: number): Promise<void> {
    this.#wakeup ??= new Wakeup(this.#call)
    const wake = this.#wakeup.notify
    const watch = this.#etcd.store.watches.open({ ranges, from, skips: { puts: true }, wake })

    try {
      for (;;) {
        const hasUpdate = await this.#call.schedule(() => watch.next() !== null)
        if (hasUpdate) return
        await this.#wakeup.wait()
      }
    } finally {
      watch.close()
    }
  }

  async #read(query: RangeQuery): Promise<RangeAtRevision> {
    const read = () => this.#etcd.store.transact(this.#call, singleStep({ type: 'range', ...query }))
    const { results, revision } = await this.#call.schedule(read)
    return { ...(results[0] as RangeResult), revision }
  }

  async #transact(transaction: Transaction): Promise<TransactionResult> {
    try {
      return await this.#etcd.store.transact(this.#call, transaction)
    } catch (error) {
      if (error instanceof Rejection) throw unknownError(`${toRpcError(error, {})?.message}`)
      throw error
    }
  }
}

const versionId = ({ modRevision, key }: Version): string => `${modRevision} ${key}`

/**
 * Reports each new leader of an election, and each value that the leader proclaims.
 *
 * The generators yield functions that produce a response rather than the response itself, so that an observer
 * with a slow client keeps only its position in memory, and no values.
 */
class Observer {
  readonly #etcd: Etcd
  readonly #queues: ContenderQueues
  readonly #wakeup: Wakeup

  /** The announcement of a new leader, from the time it is read until it is sent. */
  #pendingResponse: object | null = null

  /** Prevents a duplicate when we read the leader again after a compaction, and it has not changed. */
  #lastReportedId = ''

  constructor(etcd: Etcd, call: EtcdCall, wakeup: Wakeup) {
    this.#etcd = etcd
    this.#queues = new ContenderQueues(etcd, call)
    this.#wakeup = wakeup
  }

  async *observe(queue: KeyRange): AsyncIterable<StreamItem> {
    for (;;) {
      const { leaderKey, revision } = await this.#refreshLeader(queue)
      yield () => this.#popPendingResponse()
      yield* this.#followLeader(queue, leaderKey, revision + 1)
    }
  }

  /** Reads the current leader, and prepares a response unless the client already knows it. */
  async #refreshLeader(queue: KeyRange): Promise<{ leaderKey: Key | undefined; revision: number }> {
    const { keys, revision } = await this.#queues.readFirst(queue)
    const [leader] = keys

    if (leader !== undefined && versionId(leader) !== this.#lastReportedId) {
      this.#pendingResponse = this.#report(leader, revision)
    }
    return { leaderKey: leader?.key, revision }
  }

  #popPendingResponse(): object | null {
    const response = this.#pendingResponse
    this.#pendingResponse = null
    return response
  }

  /**
   * Reports the leader's proclamations until the leadership may have changed. If there is no leader, it waits
   * for any change to the queue.
   */
  async *#followLeader(queue: KeyRange, leaderKey: Key | undefined, from: number): AsyncIterable<StreamItem> {
    const range = leaderKey === undefined ? queue : oneKey(leaderKey)
    const watch = this.#etcd.store.watches.open({ ranges: [range], from, wake: this.#wakeup.notify })
    let isIdle = false
    let mayHaveNewLeader = false

    const nextResponse = (): object | null => {
      // A size limit of 0 makes the watch return one event at a time.
      const update = watch.next(0)
      isIdle = update === null
      if (update === null) return null

      const event = update.type === 'events' ? update.events[0] : undefined
      const isProclamation = leaderKey !== undefined && event !== undefined && event.value !== null
      if (isProclamation) return this.#report(event, event.modRevision)

      mayHaveNewLeader = true
      return null
    }

    // The server calls each yielded function before it resumes this generator.
    try {
      while (!mayHaveNewLeader) {
        if (isIdle) await this.#wakeup.wait()
        yield nextResponse
      }
    } finally {
      watch.close()
    }
  }

  /** Records a version as reported, and returns the response for it. */
  #report(leader: Version, revision: number): object {
    this.#lastReportedId = versionId(leader)
    return { header: this.#etcd.header(revision), kv: formatKeyValue(leader) }
  }
}
