// Follows the events of a service. If a stream ends, continues on another node. Changes that happen between two streams
// can be missed. The events `current` and `missed` tell the caller to check the state for such changes.
//
// Most streams begin with an event. If a stream ends without any event, a proxy may have held its events back. The
// caller then gets `missed`.

import { Readable } from 'node:stream'
import { errorOf } from './errors.ts'
import type { Node } from './node.ts'
import { type Nodes, type Patience, pause } from './nodes.ts'

export interface ServiceEvent {
  readonly event: string
  readonly data: Readonly<Record<string, unknown>>
  /** True for the first event of a stream. The previous event may have come from another node. */
  readonly isFirst: boolean
  readonly node: Node
}

type ReceivedEvent = Pick<ServiceEvent, 'event' | 'data'>

const retryMs = 200

/**
 * Yields events until the signal fires.
 *
 * @param path path of the stream. If it is a function, it is called for each new stream
 * @param patience when to give up if no node answers at the start. Default: after `nodes.deadlineMs`. Once there was a
 *   stream, there is no limit: a caller must not fail because a node restarts, or because a host has died
 * @throws {ServiceError} the service refuses the stream, no node answers at the start, or the client was closed
 * @throws the signal's reason
 */
export async function* follow(
  nodes: Nodes,
  path: string | (() => string),
  signal: AbortSignal,
  patience: Pick<Patience, 'untilMs'> = {},
): AsyncGenerator<ServiceEvent> {
  for (let last: Node | undefined; ; ) {
    const streamPath = typeof path === 'string' ? path : path()
    const limit = last === undefined ? patience : { untilMs: Number.POSITIVE_INFINITY }
    const answer = await nodes.openStream(streamPath, { signal, ...limit }, last)
    const { node, body } = answer
    if (!(body instanceof Readable)) throw errorOf(answer)
    last = node
    let [isSilent, isFirst] = [true, true]
    for await (const event of eventsOf(body)) {
      isSilent = false
      // This node has lost its majority. Another node may have one.
      if (event.event === 'no-quorum') break
      yield { ...event, isFirst, node }
      isFirst = false
    }
    signal.throwIfAborted()
    nodes.leave(node, 'its event stream has ended')
    if (isSilent) yield { event: 'missed', data: {}, isFirst, node }
    await pause(retryMs, signal)
  }
}

/** Yields the events of one stream, until its connection ends for any reason. */
async function* eventsOf(stream: AsyncIterable<string>): AsyncGenerator<ReceivedEvent> {
  let text = ''
  try {
    for await (const part of stream) {
      const blocks = (text + part).split('\n\n')
      text = blocks.pop() ?? ''
      for (const block of blocks) yield* eventOf(block)
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ECONNRESET') throw error
  }
}

/** Parses one block of a stream. Comments, which only keep the connection alive, yield nothing. */
function* eventOf(block: string): Generator<ReceivedEvent> {
  // Without the flag `s`, a dot does not match U+2028 and U+2029, which JSON does not escape.
  const [, event, data] = /^event: (.*)\ndata: (.*)$/s.exec(block) ?? []
  if (event !== undefined && data !== undefined) yield { event, data: JSON.parse(data) }
}
