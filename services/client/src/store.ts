// The client of the configuration store. It uses the store only through HTTP.

import type { ChangeOptions, Condition } from './base/conditions.ts'
import { headersOf, orNull } from './base/conditions.ts'
import { checkText, encodeName, encodeQuery } from './base/encode.ts'
import { resultOf } from './base/errors.ts'
import { follow } from './base/event-stream.ts'
import { askOnce } from './base/exactly-once.ts'
import type { ClientOptions } from './base/nodes.ts'
import { Nodes } from './base/nodes.ts'
import { readAhead } from './base/read-ahead.ts'

/** A key as the store returns it. */
export interface KeyValue {
  readonly key: string
  readonly value: string
  /** Present if the value is not UTF-8 text. `value` is then in base64. */
  readonly encoding?: 'base64' | undefined
  /** Revision of the store at which the value was put. */
  readonly version: number
  /** Cluster time at which the key expires, in milliseconds since 1970; `null` if it does not. */
  readonly expiresAtMs: number | null
}

export interface PutOptions extends ChangeOptions {
  /** Time until the key expires, in milliseconds. Default: it does not. */
  readonly ttlMs?: number | undefined
}

/** `current` means that all changes up to this revision of the store were reported. */
export type KeyChange =
  | { readonly type: 'put'; readonly key: string; readonly value: string; readonly version: number }
  | { readonly type: 'delete'; readonly key: string }
  | { readonly type: 'current'; readonly revision: number }

/**
 * A client of the configuration store. All its methods can throw a `ServiceError`. If a node fails, the client sends
 * a change to the next one, and the group applies it only once.
 *
 * ```ts
 * await using client = new StoreClient({ urls: ['http://10.0.0.1:8090', 'http://10.0.0.2:8090'] })
 * const version = await client.put('app/size', '10')
 * await client.put('app/size', '20', { condition: version })
 * ```
 */
export class StoreClient implements AsyncDisposable {
  readonly #nodes: Nodes

  /** @throws {TypeError} an entry of `urls` is not a URL */
  constructor({ urls, ...options }: ClientOptions) {
    this.#nodes = new Nodes(urls, options)
  }

  /** Returns a key, or `null` if it does not exist. */
  async get(key: string): Promise<KeyValue | null> {
    return orNull(async () => resultOf(await this.#nodes.ask(() => ({ method: 'GET', path: pathOf(key) }))))
  }

  /** Returns the keys that begin with `prefix`, sorted by name. */
  async list(prefix = ''): Promise<readonly KeyValue[]> {
    const path = `/keys?${encodeQuery({ prefix })}`
    return resultOf<{ keys: KeyValue[] }>(await this.#nodes.ask(() => ({ method: 'GET', path }))).keys
  }

  /**
   * Sets the value of a key. Returns its new version.
   *
   * @throws {ServiceError} `version-mismatch`: the condition does not hold. `full`: the store is full
   */
  async put(key: string, value: string, { condition, ttlMs }: PutOptions = {}): Promise<number> {
    const path = `${pathOf(key)}${ttlMs === undefined ? '' : `?${encodeQuery({ ttlMs })}`}`
    return (await this.#change('PUT', path, condition, checkText('value', value))).version
  }

  /**
   * Deletes a key. Returns false if it did not exist.
   *
   * @throws {ServiceError} `version-mismatch`: the condition does not hold
   */
  async delete(key: string, { condition }: ChangeOptions = {}): Promise<boolean> {
    return (await orNull(() => this.#change('DELETE', pathOf(key), condition))) !== null
  }

  /**
   * Yields the keys that begin with `prefix`, and then their changes. If a key changes quickly, or the caller is slow,
   * the watch may skip all values but the last. If its node fails, the watch continues on another one, and may repeat
   * keys. Once the watch has started, it waits for a node without a time limit.
   *
   * @throws {ServiceError} `unavailable`: no node could answer at the start, or the client was closed.
   *   `too-many-streams`: no node has room for another watch
   * @throws the signal's reason, when the signal fires
   */
  watch(prefix: string, signal: AbortSignal): AsyncGenerator<KeyChange> {
    const keyOf = (change: KeyChange): string | null => (change.type === 'current' ? null : change.key)
    return readAhead((end) => this.#changes(prefix, end), keyOf, signal)
  }

  async *#changes(prefix: string, signal: AbortSignal): AsyncGenerator<KeyChange> {
    const known = new Set<string>()
    /** Known keys that the present stream has not reported yet. */
    let unseen = new Set<string>()
    const path = `/watch?${encodeQuery({ prefix })}`
    // This request fails if no node answers. The watch itself would wait without a time limit.
    resultOf(await this.#nodes.ask(() => ({ method: 'GET', path: '/healthz' }), { signal }))
    const patience = { untilMs: Number.POSITIVE_INFINITY }
    for await (const { event, data, isFirst } of follow(this.#nodes, path, signal, patience)) {
      // The next stream makes up for missed changes, because it reports all keys again.
      if (event === 'missed') continue
      if (isFirst) unseen = new Set(known)
      if (event === 'current') {
        // A key that the new stream has not reported was deleted between the two streams.
        for (const key of unseen) yield { type: 'delete', key }
        for (const key of unseen) known.delete(key)
        unseen.clear()
      } else if (event === 'put') known.add(`${data['key']}`)
      else known.delete(`${data['key']}`)
      unseen.delete(`${data['key']}`)
      yield { type: event, ...data } as KeyChange
    }
  }

  async close(): Promise<void> {
    this.#nodes.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #change(
    method: 'PUT' | 'DELETE',
    path: string,
    condition: Condition = 'any',
    body?: string,
  ): Promise<{ readonly version: number }> {
    const request = { method, path, headers: headersOf(condition), body } as const
    return resultOf(await askOnce(this.#nodes, request))
  }
}

const pathOf = (key: string): string => `/keys/${encodeName('key', key)}`
