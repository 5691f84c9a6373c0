// Follows the events of a service. If a stream ends, continues on another node. Changes that happen between
// two streams can be missed. The events `current` and `missed` tell the caller to check the state for such
// changes.
//
// Most streams start with an event. If a stream ends without any event, a proxy may have held its events
// back. The caller then gets `missed`, whose data is `{}`. It also gets this event repeatedly while no node
// has room for the stream.

import { pause } from '@quorate/util'
import { createParser, type EventSourceMessage } from 'eventsource-parser'
import { throwIfAborted } from '../abort.ts'
import type { Node } from '../channels/node.ts'
import { errorOf, failureOf, ServiceError } from '../errors.ts'
import type { Nodes } from '../nodes.ts'
import type { Request } from '../request.ts'
import { type Backoff, backoffMs, withJitter } from '../retry/backoff.ts'
import type { NextRequest, RetryOptions } from '../retry/loop.ts'
import { policies } from '../retry/policies.ts'

export interface ServiceEvent {
  readonly event: string
  /** The parsed JSON. */
  readonly data: unknown
  /** The id that this event carries, if it has one. */
  readonly id: string | undefined
  readonly node: Node
}

/**
 * `untilMs` applies to the start. Once there was a stream, a caller must not fail because a node restarts or
 * dies.
 */
export interface FollowOptions extends Pick<RetryOptions, 'signal' | 'untilMs'> {
  /** With `wait`, the stream moves whenever the client switches to another URL. Default: `call`. */
  readonly kind?: 'call' | 'wait'
  /** Called before each attempt that follows a node's failure. The refresh of a token is no failure. */
  readonly onFailure?: () => void
  /** True if this stream continues an earlier one. It then waits for room from its first attempt on. */
  readonly hasStarted?: boolean
}

/** Pause between two streams. It doubles while the nodes report that they have no majority. */
const backoff: Backoff = { firstMs: 200, msMax: 1_000 }

/**
 * A node counts the streams of a lost connection until it notices the loss. So a stream that has started
 * waits for room, and asks again at each multiple of this time. All waiting streams then share one new
 * connection. In milliseconds.
 */
const roomRetryMs = 2_000

/**
 * Behind a balancer, only a new connection can reach a node with room. But the old one stays open for the
 * streams that it carries. So a waiting stream asks for a new connection only once in this many milliseconds.
 */
const roomMoveMs = 30_000

/**
 * Yields events until the signal fires. Each stream starts with the event `open`. Section 5 of
 * docs/internals/calls.md has the rules.
 *
 * @param next creates the request for each attempt to open a stream
 * @throws {ServiceError} the service rejects the stream, no node responds at the start, or the client was
 * closed
 * @throws the signal's reason
 */
export async function* follow(
  nodes: Nodes,
  next: () => Request,
  options: FollowOptions = {},
): AsyncGenerator<ServiceEvent> {
  const { signal, kind = 'call', onFailure } = options
  let { untilMs } = options
  let stage: 'new' | 'resumed' = options.hasStarted ? 'resumed' : 'new'
  let avoided: Node | undefined
  let failures = 0
  let movedAtMs = Number.NEGATIVE_INFINITY
  const nextRequest: NextRequest = (previous) => {
    if (previous?.hasMovedOn) onFailure?.()
    return next()
  }
  for (;;) {
    const response = await nodes.ask(nextRequest, { signal, untilMs }, policies.stream(kind, stage, avoided))
    const { node, channel, stream } = response
    const missed: ServiceEvent = { event: 'missed', data: {}, id: undefined, node }
    // C5.5
    if (stage === 'resumed' && failureOf(response)?.code === 'too-many-streams') {
      onFailure?.()
      yield missed
      await pause(roomRetryMs - (performance.now() % roomRetryMs), { signal })
      if (performance.now() - movedAtMs >= roomMoveMs) {
        movedAtMs = performance.now()
        channel?.retire()
      }
      avoided = node
      continue
    }
    if (stream === undefined) throw errorOf(response)
    stage = 'resumed'
    untilMs = Number.POSITIVE_INFINITY
    const { reason, wasEmpty } = yield* readStream(stream, node)
    throwIfAborted(signal)
    throwIfAborted(nodes.closed)
    // The node and the connection are healthy. The next request refreshes the token if the node rejects it
    // (C5.6).
    if (reason === 'reauthenticate') continue

    onFailure?.()
    channel?.retire()
    // If the current node has rejected this stream, it would send the next one to the same node again.
    avoided = node === nodes.current ? undefined : node
    nodes.leave(node, 'its event stream has closed')
    if (wasEmpty && reason === 'closed') yield missed
    failures = wasEmpty && reason === 'no-quorum' ? failures + 1 : 1
    await pause(withJitter(backoffMs(backoff, failures)), { signal })
  }
}

interface StreamEnd {
  /** `closed` if the node has given no reason. */
  readonly reason: 'closed' | 'no-quorum' | 'reauthenticate'
  /** True if the stream had no event for its caller. */
  readonly wasEmpty: boolean
}

async function* readStream(
  stream: AsyncIterable<Uint8Array | string>,
  node: Node,
): AsyncGenerator<ServiceEvent, StreamEnd> {
  let wasEmpty = true
  for await (const { event = 'message', data, id } of parseEvents(stream)) {
    if (event === 'no-quorum' || event === 'reauthenticate') return { reason: event, wasEmpty }
    if (event === 'failed') throw failedStream(JSON.parse(data))
    yield { event, data: JSON.parse(data), id, node }
    wasEmpty = event === 'open'
  }
  return { reason: 'closed', wasEmpty }
}

function failedStream(data: unknown): ServiceError {
  const { code, message, ...details } = Object(data) as Record<string, unknown>
  return new ServiceError(String(code), String(message), { outcome: 'unapplied', details })
}

/** Yields the events of one stream, until its connection closes for any reason. */
async function* parseEvents(stream: AsyncIterable<Uint8Array | string>): AsyncGenerator<EventSourceMessage> {
  // Jest's jsdom has no decoder, and only HTTP needs one.
  let decoder: InstanceType<typeof TextDecoder> | undefined
  // A node sends something immediately. A caller that stops at `open` is thus within the loop, which closes
  // the stream.
  const events: EventSourceMessage[] = [{ event: 'open', data: '{}' }]
  const parser = createParser({ onEvent: (event) => events.push(event) })
  try {
    for await (const part of stream) {
      if (typeof part === 'string') parser.feed(part)
      else {
        decoder ??= new TextDecoder()
        parser.feed(decoder.decode(part, { stream: true }))
      }
      yield* events.splice(0)
    }
  } catch {
    // The connection has failed. The caller opens another stream, as after a regular end.
  }
  yield* events
}
