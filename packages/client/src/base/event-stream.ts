// Follows the events of a service. If a stream ends, continues on another node. Changes that happen between two streams
// can be missed. The events `current` and `missed` tell the caller to check the state for such changes.
//
// Most streams start with an event. If a stream ends without any event, a proxy may have held its events back. The
// caller then gets `missed`, whose data is `{}`.

import { createParser, type EventSourceMessage } from 'eventsource-parser'
import { errorOf } from './errors.ts'
import type { Node } from './node.ts'
import { type Nodes, pause, type Request, type RetryOptions } from './nodes.ts'

export interface ServiceEvent<Data = Readonly<Record<string, unknown>>> {
  readonly event: string
  /** The parsed JSON. */
  readonly data: Data
  /** The id that this event carries, if it has one. */
  readonly id: string | undefined
  /** True for the first event of a stream. The previous event may have come from another node. */
  readonly isFirst: boolean
  readonly node: Node
}

export interface FollowOptions {
  /**
   * When to give up if no node responds at the start. Default: after `nodes.deadlineMs`. Once there was a stream, there
   * is no limit: a caller must not fail because a node restarts, or because a host has died.
   */
  readonly untilMs?: number
  /** Codes of rejections after which the other nodes are asked, besides `too-many-streams`. */
  readonly tryOthersOn?: readonly string[]
  /** Called whenever a stream starts, before its first event. `url` is that of its node. */
  onOpen?(url: string): void
}

/** Pause between two streams. It doubles, up to `most`, while the nodes report that they have no majority. */
const retryMs = { first: 200, most: 1_000 }

/**
 * Yields events until the signal fires.
 *
 * @param request the path of the stream, or a function that creates the request for each attempt to open one
 * @throws {ServiceError} the service rejects the stream, no node responds at the start, or the client was closed
 * @throws the signal's reason
 */
export async function* follow<Data = ServiceEvent['data']>(
  nodes: Nodes,
  request: string | (() => Request),
  signal: AbortSignal,
  { untilMs, tryOthersOn = [], onOpen }: FollowOptions = {},
): AsyncGenerator<ServiceEvent<Data>> {
  const next = typeof request === 'string' ? (): Request => ({ method: 'GET', path: request }) : request
  let retry: RetryOptions = { signal, ...(untilMs !== undefined && { untilMs }) }
  let pauseMs = retryMs.first
  for (let last: Node | undefined; ; ) {
    const response = await nodes.openStream(next, retry, { last, tryOthersOn })
    const { node, stream } = response
    if (stream === undefined) throw errorOf(response)
    last = node
    retry = { signal, untilMs: Number.POSITIVE_INFINITY }
    onOpen?.(node.url)
    let [isFirst, hasMajority] = [true, true]
    for await (const { event = 'message', data, id } of parseEvents(stream)) {
      // This node has lost its majority. Another node may have one.
      hasMajority = event !== 'no-quorum'
      if (!hasMajority) break
      yield { event, data: JSON.parse(data), id, isFirst, node }
      isFirst = false
    }
    signal.throwIfAborted()
    nodes.leave(node, 'its event stream has closed')
    if (isFirst && hasMajority) yield { event: 'missed', data: {} as Data, id: undefined, isFirst, node }
    if (hasMajority || !isFirst) pauseMs = retryMs.first
    await pause(pauseMs, signal)
    pauseMs = Math.min(2 * pauseMs, retryMs.most)
  }
}

/** Yields the events of one stream, until its connection closes for any reason. */
async function* parseEvents(stream: AsyncIterable<Uint8Array>): AsyncGenerator<EventSourceMessage> {
  const decoder = new TextDecoder()
  const events: EventSourceMessage[] = []
  const parser = createParser({ onEvent: (event) => events.push(event) })
  try {
    for await (const part of stream) {
      parser.feed(decoder.decode(part, { stream: true }))
      yield* events.splice(0)
    }
  } catch {
    // The connection has failed. The caller opens another stream, as after a regular end.
  }
}
