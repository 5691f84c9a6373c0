// Follows a stream of server-sent events, and reopens it on another node whenever it closes. Rule numbers
// refer to docs/internals/calls.md.
//
// Changes that happen between two streams can be missed, so the events `current` and `missed` tell the caller
// to check the state. `missed` is generated here, with `{}` as its data. Because most streams start with an
// event, one that closes without any may have been buffered by a proxy, and produces a `missed`. The event is
// also repeated while no node has capacity for the stream.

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
 * `untilMs` applies only until the first stream opens. After that, the caller must not fail just because a
 * node restarts or dies.
 */
export interface FollowOptions extends Pick<RetryOptions, 'signal' | 'untilMs'> {
  /** With `wait`, the stream moves whenever the client switches to another URL. Default: `call`. */
  readonly kind?: 'call' | 'wait'

  /** Called before each attempt that follows a node's failure. A token refresh is not a failure. */
  readonly onFailure?: () => void

  /** True if this continues an earlier stream, in which case even the first attempt waits for capacity. */
  readonly hasStarted?: boolean
}

/** Delay before reopening a stream. It doubles while the nodes report that they have no majority. */
const reopenBackoff: Backoff = { firstMs: 200, msMax: 1_000 }

/**
 * A stream that is waiting for capacity retries at multiples of this interval, so that all waiting streams
 * retry together and share one new connection.
 */
const capacityRetryMs = 2_000

/**
 * How often a waiting stream forces a new connection. Behind a load balancer, that is the only way to reach a
 * node with capacity, but it must be rare because the old connection stays open for its other streams.
 */
const capacityReconnectMs = 30_000

/**
 * Yields events until the signal fires. Each new stream starts with the event `open`.
 *
 * @param createRequest called for each attempt to open a stream
 * @throws {ServiceError} if the service rejects the stream, no node responds initially, or the client is
 * closed
 * @throws the signal's reason
 */
export async function* follow(
  nodes: Nodes,
  createRequest: () => Request,
  options: FollowOptions = {},
): AsyncGenerator<ServiceEvent> {
  const { signal, kind = 'call', onFailure } = options
  let { untilMs } = options
  let stage: 'new' | 'resumed' = options.hasStarted ? 'resumed' : 'new'
  let avoidedNode: Node | undefined
  let failures = 0
  let reconnectedAtMs = Number.NEGATIVE_INFINITY

  const nextRequest: NextRequest = (previous) => {
    if (previous?.hasMovedOn) onFailure?.()
    return createRequest()
  }

  for (;;) {
    const policy = policies.stream(kind, stage, avoidedNode)
    const response = await nodes.ask(nextRequest, { signal, untilMs }, policy)
    const { node, channel, stream } = response
    const missed: ServiceEvent = { event: 'missed', data: {}, id: undefined, node }

    // C5.5: the limit may be temporary, because a node keeps counting the streams of a lost connection until
    // it notices the loss.
    if (stage === 'resumed' && failureOf(response)?.code === 'too-many-streams') {
      onFailure?.()
      yield missed

      await pause(capacityRetryMs - (performance.now() % capacityRetryMs), { signal })
      if (performance.now() - reconnectedAtMs >= capacityReconnectMs) {
        reconnectedAtMs = performance.now()
        channel?.retire()
      }
      avoidedNode = node
      continue
    }

    if (stream === undefined) throw errorOf(response)
    stage = 'resumed'
    untilMs = Number.POSITIVE_INFINITY

    const { reason, wasEmpty } = yield* readStream(stream, node)
    throwIfAborted(signal)
    throwIfAborted(nodes.closed)

    // C5.6: the node and connection are healthy. A denial of the next request refreshes the token.
    if (reason === 'reauthenticate') continue

    // C5.4: the stream is lost, so fail over.
    onFailure?.()
    channel?.retire()

    // If the current node rejected this stream earlier, starting there would lead back to the failed node.
    avoidedNode = node === nodes.current ? undefined : node
    nodes.leave(node, 'its event stream has closed')
    if (wasEmpty && reason === 'closed') yield missed

    failures = wasEmpty && reason === 'no-quorum' ? failures + 1 : 1
    await pause(withJitter(backoffMs(reopenBackoff, failures)), { signal })
  }
}

interface StreamEnd {
  /** `closed` if the node gave no reason. */
  readonly reason: 'closed' | 'no-quorum' | 'reauthenticate'

  /** True if the stream had no event for its caller. */
  readonly wasEmpty: boolean
}

/** Yields the events of one stream that are meant for the caller, and returns why the stream ended. */
async function* readStream(
  stream: AsyncIterable<Uint8Array | string>,
  node: Node,
): AsyncGenerator<ServiceEvent, StreamEnd> {
  let wasEmpty = true

  for await (const { event = 'message', data, id } of parseEvents(stream)) {
    if (event === 'no-quorum' || event === 'reauthenticate') return { reason: event, wasEmpty }
    if (event === 'failed') throw toServiceError(JSON.parse(data))

    yield { event, data: JSON.parse(data), id, node }
    wasEmpty = event === 'open'
  }
  return { reason: 'closed', wasEmpty }
}

function toServiceError(data: unknown): ServiceError {
  const { code, message, ...details } = Object(data) as Record<string, unknown>
  return new ServiceError(String(code), String(message), { outcome: 'unapplied', details })
}

/** Yields the events of one stream, until its connection closes for any reason. */
async function* parseEvents(stream: AsyncIterable<Uint8Array | string>): AsyncGenerator<EventSourceMessage> {
  // Created lazily, because only HTTP needs a decoder and Jest's jsdom has none.
  let decoder: InstanceType<typeof TextDecoder> | undefined

  // `open` is held back until the first data, which a node sends immediately. A caller that stops at `open`
  // thus exits from inside the loop, which closes the stream.
  const events: EventSourceMessage[] = [{ event: 'open', data: '{}' }]
  const parser = createParser({ onEvent: (event) => events.push(event) })

  try {
    for await (const part of stream) {
      if (typeof part === 'string') {
        parser.feed(part)
      } else {
        decoder ??= new TextDecoder()
        parser.feed(decoder.decode(part, { stream: true }))
      }

      yield* events.splice(0)
    }
  } catch {
    // A failed connection is treated like a normal close: the caller opens another stream.
  }
  yield* events
}
