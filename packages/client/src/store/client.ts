// The client of the configuration store. It uses the store only through HTTP.

import { checkSignalOption, type SignalOptions } from '../base/abort.ts'
import { type InputOf, type QueryOptions, ServiceCalls } from '../base/calls.ts'
import { type ChangeOptions, orNull } from '../base/conditions.ts'
import { inDoubt, ServiceError } from '../base/errors.ts'
import { type ClientOptions, Nodes } from '../base/nodes.ts'
import { plainJson } from '../base/values.ts'
import type { KeyChange, KeyContent, KeyRevision, KeyValue, StoreOperations } from '../types.ts'
import { encodeValue } from './contents.ts'
import { type TrackedChanges, type TrackedKeys, trackKeys } from './track.ts'
import { keysPerPage, watchKeys } from './watch.ts'

export interface PutOptions extends ChangeOptions {
  /** Time until the key expires, in milliseconds. Default: it does not. */
  readonly ttlMs?: number | undefined
  /** True: the key stays attached to its current lease. It excludes `ttlMs`. */
  readonly keepLease?: boolean | undefined
}

export interface DryRunOptions {
  /** True: the store makes the same checks, but changes nothing. */
  readonly dryRun?: boolean | undefined
}

/**
 * A client of the configuration store. All its methods can throw a `ServiceError`. If a node fails, the
 * client sends a change to the next one, and the group applies it only once.
 *
 * ```ts
 * await using client = new StoreClient({ urls: ['http://10.0.0.1:8090', 'http://10.0.0.2:8090'] })
 * const revision = await client.put('app/size', '10')
 * await client.put('app/size', '20', { condition: revision })
 * ```
 */
export class StoreClient implements AsyncDisposable {
  /** Separates the levels of a key, for `liveConfig`. */
  readonly separator = '/'
  readonly #nodes: Nodes
  readonly #calls: ServiceCalls<StoreOperations>
  readonly #closing = new AbortController()

  /** @throws {TypeError} an entry of `urls` is not a URL */
  constructor({ urls, ...options }: ClientOptions) {
    this.#nodes = new Nodes(urls, options)
    // Typed JSON would add each field that is `undefined` to each key of `putAll`.
    this.#calls = new ServiceCalls(this.#nodes, 'store', { codec: plainJson })
  }

  /** Returns a key, or `null` if it does not exist. With `stale`, this works without a majority, too. */
  get(key: string, { stale }: Pick<QueryOptions, 'stale'> = {}): Promise<KeyValue | null> {
    return this.#calls.query('get', { key }, { stale })
  }

  /**
   * Yields the keys that start with `prefix`, sorted by their bytes. All are from the same revision of the
   * store.
   *
   * @throws {ServiceError} `compacted`: this revision was compacted before the last page was read
   */
  list(prefix = ''): AsyncGenerator<KeyValue, void> {
    return this.#calls.list('list', { prefix, limit: keysPerPage })
  }

  /** Yields the changes of a key that were not compacted, the newest first. */
  history(key: string): AsyncGenerator<KeyRevision, void> {
    return this.#calls.list('history', { key })
  }

  /**
   * Sets the value of a key to a string or to bytes. Returns its new revision.
   *
   * @throws {ServiceError} `revision-mismatch`: the condition does not hold. `full`: the store is full
   */
  async put(key: string, value: string | Uint8Array, options: PutOptions = {}): Promise<number> {
    const { condition, ttlMs, keepLease } = options
    return (await this.#calls.submit('put', { key, ...encodeValue(value), condition, ttlMs, keepLease }))
      .revision
  }

  /**
   * Sets the values of several keys in one transaction, without a TTL. Returns their new revision.
   *
   * @throws {ServiceError} `too-large`: one request may not have so many keys or bytes. `full`: the store is
   * full
   */
  async putAll(contents: readonly KeyContent[], { dryRun }: DryRunOptions = {}): Promise<number> {
    const keys = contents.map(({ key, keyBase64, value, encoding }) => ({ key, keyBase64, value, encoding }))
    return (await this.#calls.submit('putAll', { keys, dryRun })).revision
  }

  /**
   * Adds keys and leases of an etcd, with their revisions and ids. Returns the store's new revision, which is
   * above the etcd's. All history counts as compacted afterwards. Only an operator without restrictions may
   * do this.
   *
   * @param part its `leases` must include the new leases of its `keys`
   * @throws {ServiceError} `revision-mismatch`: a key exists. `bad-request`: the owner does not. `too-large`,
   * `full`
   */
  async import(part: Parameters<StoreOperations['commands']['import']>[0]): Promise<number> {
    return (await this.#calls.submit('import', part)).revision
  }

  /**
   * Checks a part of an import, as if the keys with its `prefix` were deleted. `checkRoom` checks the quotas.
   *
   * @throws {ServiceError} `bad-request`, `too-large`, `lease-exists`
   */
  async checkImport(part: InputOf<StoreOperations['commands']['checkImport']>): Promise<void> {
    await this.#calls.submit('checkImport', part)
  }

  /**
   * Checks that there is room for keys that will take several requests. It reserves nothing.
   *
   * @throws {ServiceError} `full`: they would exceed a quota, or the memory of the group
   */
  async checkRoom(growth: InputOf<StoreOperations['queries']['checkRoom']>): Promise<void> {
    await this.#calls.query('checkRoom', growth)
  }

  /**
   * Deletes a key. Returns false if it did not exist.
   *
   * @throws {ServiceError} `revision-mismatch`: the condition does not hold
   */
  async delete(key: string, { condition, dryRun }: ChangeOptions & DryRunOptions = {}): Promise<boolean> {
    return (await orNull(() => this.#calls.submit('delete', { key, condition, dryRun }))) !== null
  }

  /**
   * Deletes the keys that start with `prefix`. Returns their number. If there are more than one request may
   * change (by default 10,000), this takes several transactions.
   *
   * @param prefix must not be empty. `null` selects all keys
   */
  async deletePrefix(prefix: string | null, { dryRun }: DryRunOptions = {}): Promise<number> {
    let count = 0
    const fail = (error: unknown) => Promise.reject(count > 0 ? inDoubt(error) : error)
    for (;;) {
      const { deleted, remaining } = await this.#calls.submit('deletePrefix', { prefix, dryRun }).catch(fail)
      if (dryRun) return remaining
      count += deleted
      if (remaining === 0) return count
    }
  }

  /** Returns the current revision of the store. */
  async revision(): Promise<number> {
    return (await this.#calls.query('list', { limit: 1 })).revision
  }

  /**
   * Drops the history of all keys before a revision. Only an operator without restrictions may do this.
   *
   * @param revision default: the current one
   * @returns the oldest revision that the store still has
   */
  async compact(revision?: number, { dryRun }: DryRunOptions = {}): Promise<number> {
    const input = { revision: revision ?? (await this.revision()), dryRun }
    try {
      return (await this.#calls.submit('compact', input)).compacted
    } catch (error) {
      if (error instanceof ServiceError && error.code === 'compacted') {
        return error.details['compacted'] as number
      }
      throw error
    }
  }

  /**
   * Yields the keys that start with `prefix`, and then each of their changes once, in order. If its node
   * fails, the watch continues on another one without a gap. Once it has started, it waits for a node without
   * a timeout.
   *
   * If a compaction has dropped changes that the watch still needs, it starts over: it yields all keys again,
   * and a deletion for each key that is gone. So a `Map` that follows the changes equals the store at each
   * `current`.
   *
   * @throws {ServiceError} `unavailable`: no node could respond at the start, or the client was closed.
   *   `too-many-streams`: no node has room for another watch at the start
   * @throws the signal's reason, when the signal fires
   */
  watch(prefix: string, options: SignalOptions = {}): AsyncGenerator<KeyChange> {
    checkSignalOption(options)
    return watchKeys(this.#calls, prefix, options.signal)
  }

  /**
   * Like `watch`, in the form that `liveConfig` needs. Returns the current keys, and then calls `handler`
   * with whole transactions. Leaves out keys that are not UTF-8. Closing the client stops it.
   *
   * @param failed called if the watch fails after its start, for example because the token was revoked
   */
  track(
    { prefix }: { readonly prefix: string },
    handler: (changes: TrackedChanges) => void,
    failed: (error: Error) => void,
  ): Promise<TrackedKeys> {
    const watch = (signal: AbortSignal) => this.watch(prefix, { signal })
    return trackKeys(watch, this.#closing.signal, handler, failed)
  }

  async close(): Promise<void> {
    this.#closing.abort(new ServiceError('unavailable', 'The client was closed'))
    this.#nodes.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Keeps Vue from wrapping this object in a proxy, which could not reach its private fields. */
  get [Symbol.toStringTag](): string {
    return 'StoreClient'
  }
}
