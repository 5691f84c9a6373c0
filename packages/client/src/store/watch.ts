// A watch lists the keys at one revision, and then follows the changes after it. Both can continue at any node.

import { encodeQuery } from '../base/encode.ts'
import { resultOf, ServiceError } from '../base/errors.ts'
import { follow } from '../base/event-stream.ts'
import type { Nodes, Patience } from '../base/nodes.ts'
import type { KeyChange, KeyName, KeyPage } from './answers.ts'

export async function* readPages(nodes: Nodes, prefix: string, patience?: Patience): AsyncGenerator<KeyPage> {
  for (let cursor: string | null | undefined; cursor !== null; ) {
    const path = `/keys?${encodeQuery({ prefix, cursor })}`
    const page: KeyPage = resultOf(await nodes.ask(() => ({ method: 'GET', path }), patience))
    yield page
    cursor = page.cursor ?? null
  }
}

/** Refusals after which a watch must start over. A revision lies in the future if the group has lost all its data. */
const lostRevision = ['compacted', 'future-revision']

/** Distinguishes keys that are not UTF-8. No other key begins with half of a surrogate pair. */
const identify = ({ key, keyBase64 }: KeyName): string =>
  keyBase64 === undefined ? key : `\ud800${keyBase64}`

/** See `StoreClient.watch`. */
export async function* watchKeys(
  nodes: Nodes,
  prefix: string,
  signal: AbortSignal,
): AsyncGenerator<KeyChange> {
  /** The keys that exist, as far as the caller knows. */
  const known = new Map<string, KeyName>()
  const patience: { signal: AbortSignal; untilMs?: number } = { signal }

  async function* startOver(): AsyncGenerator<KeyChange> {
    const gone = new Map(known)
    let version = 0
    for await (const { revision, keys } of readPages(nodes, prefix, patience)) {
      patience.untilMs = Number.POSITIVE_INFINITY
      version = revision
      for (const { expiresAtMs: _, ...found } of keys) {
        gone.delete(identify(found))
        yield { type: 'put', ...found }
      }
    }
    for (const name of gone.values()) yield { type: 'delete', ...name, version }
    yield* followChanges(nodes, prefix, version, signal)
  }

  for (;;)
    try {
      for await (const change of startOver()) {
        signal.throwIfAborted()
        if (change.type === 'delete') known.delete(identify(change))
        if (change.type === 'put') {
          const { key, keyBase64 } = change
          known.set(identify(change), keyBase64 === undefined ? { key } : { key, keyBase64 })
        }
        yield change
      }
    } catch (error) {
      signal.throwIfAborted()
      if (!(error instanceof ServiceError && lostRevision.includes(error.code))) throw error
    }
}

/** Yields only whole transactions, so that the next stream can begin exactly after the last one. */
async function* followChanges(
  nodes: Nodes,
  prefix: string,
  revision: number,
  signal: AbortSignal,
): AsyncGenerator<KeyChange> {
  let after = revision
  let transaction: Exclude<KeyChange, { type: 'current' }>[] = []
  const request = () => ({ method: 'GET', path: `/watch?${encodeQuery({ prefix, after })}` }) as const
  const options = { untilMs: Number.POSITIVE_INFINITY }
  for await (const { event, data, isFirst } of follow(nodes, request, signal, options)) {
    if (isFirst) transaction = []
    if (event === 'missed') continue
    const change = { type: event, ...data } as KeyChange
    const version = transaction[0]?.version
    if (version !== undefined && (change.type === 'current' || change.version !== version)) {
      yield* transaction.splice(0)
      after = version
    }
    if (change.type === 'current') {
      after = change.revision
      yield change
    } else transaction.push(change)
  }
}
