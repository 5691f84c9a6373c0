// The client for the configuration store. Every change to the store gets a new revision number, and older
// revisions remain available as history until they are compacted.

import type { SignalOptions } from '../base/abort.ts'
import { type InputOf, type QueryOptions, ServiceCalls } from '../base/calls.ts'
import { type ChangeOptions, nullIfNotFound } from '../base/conditions.ts'
import { exactJson } from '../base/encode.ts'
import { inDoubt, ServiceError } from '../base/errors.ts'
import { type ClientOptions, Nodes } from '../base/nodes.ts'
import { checkNoOptions, checkOptions } from '../base/options.ts'
import type { KeyChange, KeyContent, KeyRevision, KeyValue, StoreOperations } from '../types.ts'
import { encodeValue, pickContent } from './contents.ts'
import { type TrackedChanges, type TrackedKeys, trackKeys } from './track.ts'
import { keysPerPage, watchKey, watchKeys } from './watch.ts'

export interface PutOptions extends ChangeOptions {
  /** Time until the key expires, in milliseconds. By default, it never expires. */
  readonly ttlMs?: number | undefined

  /** If true, the key stays attached to its current lease. Cannot be combined with `ttlMs`. */
  readonly keepLease?: boolean | undefined
}

export interface DryRunOptions {
  /** If true, the store runs the same checks, but changes nothing. */
  readonly dryRun?: boolean | undefined
}

/**
 * A client of the configuration store. All its methods can throw a `ServiceError`. If a node fails, the
 * client sends a change to the next one, and the group applies it only once.
 *
 * ```ts
 * await using client = new StoreClient({ urls: ['https://10.0.0.1:8090', 'https://10.0.0.2:8090'] })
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

  /** @throws {TypeError} if an entry of `urls` is not a URL */
  constructor({ urls, ...options }: ClientOptions) {
    this.#nodes = new Nodes(urls, options)

    // Use plain JSON, because typed JSON would spell out every `undefined` field of every key in `putAll`.
    this.#calls = new ServiceCalls(this.#nodes, 'store', { codec: exactJson })
  }

  /** Returns a key, or `null` if it does not exist. With `stale`, this works without a majority, too. */
  async get(key: string, options: Pick<QueryOptions, 'stale'> = {}): Promise<KeyValue | null> {
    checkOptions(options, { stale: true })
    return this.#calls.query('get', { key }, options)
  }

  /**
   * Yields the keys that start with `prefix`, sorted by their bytes. All are from the same store revision.
   * With `stale`, this works without a majority, too.
   *
   * @throws {ServiceError} `compacted` if this revision was compacted or lost before the last page was read
   */
  list(prefix = '', options: Pick<QueryOptions, 'stale'> = {}): AsyncGenerator<KeyValue, void> {
    checkOptions(options, { stale: true })
    return this.#calls.list('list', { prefix, limit: keysPerPage }, options)
  }

  /** Yields a key's changes since the last compaction, newest first. */
  history(key: string, ...extra: []): AsyncGenerator<KeyRevision, void> {
    checkNoOptions(extra)
    return this.#calls.list('history', { key })
  }

  /**
   * Sets the value of a key to a string or to bytes. Returns its new revision.
   *
   * @throws {ServiceError} `revision-mismatch` if the condition does not hold, or `full` if the store is full
   */
  async put(key: string, value: string | Uint8Array, options: PutOptions = {}): Promise<number> {
    checkOptions(options, { condition: true, ttlMs: true, keepLease: true })
    const { condition, ttlMs, keepLease } = options
    const input = { key, ...encodeValue(value), condition, ttlMs, keepLease }

    const { revision } = await this.#calls.submit('put', input)
    return revision
  }

  /**
   * Sets the values of several keys in one transaction, without a TTL. Returns their new revision.
   *
   * @throws {ServiceError} `too-large` if there are too many keys or bytes for one request, or `full` if the
   * store is full
   */
  async putAll(contents: readonly KeyContent[], options: DryRunOptions = {}): Promise<number> {
    checkOptions(options, { dryRun: true })
    const { dryRun } = options
    const keys = contents.map(pickContent)

    const { revision } = await this.#calls.submit('putAll', { keys, dryRun })
    return revision
  }

  /**
   * Imports keys and leases from etcd, preserving their revisions and ids. Returns the store's new revision,
   * which is higher than etcd's. Afterwards, all history counts as compacted. Only an unrestricted operator
   * may do this.
   *
   * @param part its `leases` must include any new leases that its `keys` refer to
   * @throws {ServiceError} `revision-mismatch` if a key already exists, `bad-request` if the owner does not
   * exist, `too-large`, or `full`
   */
  async import(part: Parameters<StoreOperations['commands']['import']>[0], ...extra: []): Promise<number> {
    checkNoOptions(extra)
    const { revision } = await this.#calls.submit('import', part)
    return revision
  }

  /**
   * Checks a part of an import, as if the keys with its `prefix` were deleted. `checkRoom` checks the quotas.
   *
   * @throws {ServiceError} `bad-request`, `too-large`, `lease-exists`
   */
  async checkImport(part: InputOf<StoreOperations['commands']['checkImport']>, ...extra: []): Promise<void> {
    checkNoOptions(extra)
    await this.#calls.submit('checkImport', part)
  }

  /**
   * Checks that there is room for keys that will take several requests. It reserves nothing.
   *
   * @throws {ServiceError} `full` if they would exceed a quota, or the memory of the group
   */
  async checkRoom(growth: InputOf<StoreOperations['queries']['checkRoom']>, ...extra: []): Promise<void> {
    checkNoOptions(extra)
    await this.#calls.query('checkRoom', growth)
  }

  /**
   * Deletes a key. Returns false if it did not exist.
   *
   * @throws {ServiceError} `revision-mismatch` if the condition does not hold
   */
  async delete(key: string, options: ChangeOptions & DryRunOptions = {}): Promise<boolean> {
    checkOptions(options, { condition: true, dryRun: true })
    const { condition, dryRun } = options

    const result = await nullIfNotFound(() => this.#calls.submit('delete', { key, condition, dryRun }))
    return result !== null
  }

  /**
   * Deletes the keys that start with `prefix`, and returns how many there were. This takes several
   * transactions if there are more keys than one request may change (10,000 by default).
   *
   * @param prefix must not be empty. Pass `null` to delete all keys
   */
  async deletePrefix(prefix: string | null, options: DryRunOptions = {}): Promise<number> {
    checkOptions(options, { dryRun: true })
    const { dryRun } = options
    let count = 0

    // Once some keys are gone, the call as a whole can no longer be reported as unapplied.
    const fail = (error: unknown) => Promise.reject(count > 0 ? inDoubt(error) : error)

    for (;;) {
      const { deleted, remaining } = await this.#calls.submit('deletePrefix', { prefix, dryRun }).catch(fail)
      if (dryRun) return remaining

      count += deleted
      if (remaining === 0) return count
    }
  }

  /** Returns the current revision of the store. */
  async revision(...extra: []): Promise<number> {
    checkNoOptions(extra)
    const { revision } = await this.#calls.query('list', { limit: 1 })
    return revision
  }

  /**
   * Drops the history of all keys before a revision. Only an unrestricted operator may do this.
   *
   * @param revision default: the current one
   * @returns the oldest revision that the store still has
   */
  async compact(revision?: number, options: DryRunOptions = {}): Promise<number> {
    checkOptions(options, { dryRun: true })
    const { dryRun } = options
    const input = { revision: revision ?? (await this.revision()), dryRun }

    try {
      const { compacted } = await this.#calls.submit('compact', input)
      return compacted
    } catch (error) {
      // It is not an error if the history was already compacted this far.
      if (error instanceof ServiceError && error.code === 'compacted') {
        return error.details['compacted'] as number
      }
      throw error
    }
  }

  /**
   * Yields the keys that start with `prefix`, and then every change to them, exactly once and in order. If
   * its node fails, the watch continues on another one without a gap. Once it has started, it waits
   * indefinitely for a node.
   *
   * If a compaction drops changes that the watch still needs, or the group loses data, the watch starts over
   * by yielding all keys again, plus a deletion for each key that is gone. A `Map` that follows the changes
   * therefore matches the store at every `current` event.
   *
   * @throws {ServiceError} `unavailable` if no node responds initially or the client is closed, or
   * `too-many-streams` if no node initially has capacity for another watch
   * @throws the signal's reason, when the signal fires
   */
  watch(prefix: string, options: SignalOptions = {}): AsyncGenerator<KeyChange> {
    checkOptions(options, { signal: true })
    return watchKeys(this.#calls, prefix, options.signal)
  }

  /**
   * Like `watch` for a prefix or one key, in the form that `liveConfig` needs. Returns the current keys, and
   * then calls `handler` with whole transactions. Leaves out keys that are not UTF-8.
   * Closing the client stops it.
   *
   * @param failed called if the watch fails after its start, for example because the token was revoked
   */
  async track(
    keys:
      | { readonly prefix: string; readonly key?: never }
      | { readonly key: string; readonly prefix?: never },
    handler: (changes: TrackedChanges) => void,
    failed: (error: Error) => void,
  ): Promise<TrackedKeys> {
    checkOptions<{ prefix?: string; key?: string }>(keys, { prefix: true, key: true })

    const watch = (signal: AbortSignal) =>
      keys.key === undefined ? this.watch(keys.prefix, { signal }) : watchKey(this.#calls, keys.key, signal)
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
