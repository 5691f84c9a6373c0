// Follows the events of a service. If a stream ends, continues on another node. Changes that happen between two streams
// can be missed. The events `current` and `missed` tell the caller to check the state for such changes.
//
// Most streams start with an event. If a stream ends without any event, a proxy may have held its events back. The
// caller then gets `missed`, whose data is `{}`. It also gets this event repeatedly while no node has room for the stream.

import { pause } from '@quorate/lease/internal'
import { createParser, type EventSourceMessage } from 'eventsource-parser'
import { throwIfAborted } from './abort.ts'
import { errorOf, failureOf, ServiceError } from './errors.ts'
import type { Node } from './node.ts'
import type { FinalResponse, Nodes, Policy } from './nodes.ts'
import type { Request } from './request.ts'

export interface ServiceEvent {
  readonly event: string
  /** The parsed JSON. */
  readonly data: unknown
  /** The id that this event carries, if it has one. */
  readonly id: string | undefined
  readonly node: Node
}

/** `untilMs` applies to the start. Once there was a stream, a caller must not fail because a node restarts or dies. */
export interface FollowOptions extends Pick<Policy, 'signal' | 'untilMs' | 'movesOn' | 'onFailure'> {
  /** True if this stream continues an earlier one. It then waits for room from its first attempt on. */
  readonly hasStarted?: boolean
}

/** Another node may have room for the stream, or the entries after its position. */
const localRejections = ['too-many-streams', 'too-old']

/** After this many such rejections, the caller gets the last. Behind a balancer, the same node may send several. */
const rejectionsMax = 6

/** Pause between two streams. It doubles, up to `most`, while the nodes report that they have no majority. */
const retryMs = { first: 200, most: 1_000 }

/**
 * A node counts the streams of a lost connection until it notices the loss. So a stream that has started waits for room,
 * and asks again at each multiple of this time. All waiting streams then share one new connection. In milliseconds.
 */
const roomRetryMs = 2_000

/**
 * Behind a balancer, only a new connection can reach a node with room. But the old one stays open for the streams that it
 * carries. So a waiting stream asks for a new connection only once in this many milliseconds.
 */
const roomMoveMs = 30_000

/**
 * Yields events until the signal fires. Each stream starts with the event `open`.
 *
 * @param next creates the request for each attempt to open a stream
 * @throws {ServiceError} the service rejects the stream, no node responds at the start, or the client was closed
 * @throws the signal's reason
 */
export async function* follow(
  nodes: Nodes,
  next: () => Request,
  options: FollowOptions = {},
): AsyncGenerator<ServiceEvent> {
  const { signal } = options
  let policy: Policy = options
  let { hasStarted = false } = options
  let movedAtMs = Number.NEGATIVE_INFINITY
  const waitsForRoom = (rejection: FinalResponse): boolean =>
    hasStarted && failureOf(rejection)?.code === 'too-many-streams'
  for (let pauseMs = retryMs.first; ; ) {
    let rejections = 0
    const judge = (rejection: FinalResponse): 'elsewhere' | 'done' =>
      !waitsForRoom(rejection) &&
      localRejections.includes(`${failureOf(rejection)?.code}`) &&
      ++rejections < Math.max(rejectionsMax, nodes.all.length)
        ? 'elsewhere'
        : 'done'
    const response = await nodes.ask(next, { ...policy, judge })
    const { node, channel, stream } = response
    if (waitsForRoom(response)) {
      options.onFailure?.()
      yield { event: 'missed', data: {}, id: undefined, node }
      await pause(roomRetryMs - (performance.now() % roomRetryMs), { signal })
      if (performance.now() - movedAtMs >= roomMoveMs) {
        movedAtMs = performance.now()
        channel?.retire()
      }
      policy = { ...policy, after: node }
      continue
    }
    if (stream === undefined) throw errorOf(response)
    hasStarted = true
    let [isFirst, hasMajority] = [true, true]
    let isInterrupted = false
    for await (const { event = 'message', data, id } of parseEvents(stream)) {
      // This node has lost its majority. Another node may have one.
      hasMajority = event !== 'no-quorum'
      isInterrupted = event === 'reauthenticate'
      if (!hasMajority || isInterrupted) break
      if (event === 'failed') throw failedStream(JSON.parse(data))
      yield { event, data: JSON.parse(data), id, node }
      isFirst = event === 'open'
    }
    throwIfAborted(signal)
    throwIfAborted(nodes.closed)
    if (isInterrupted) {
      // The node and the connection are healthy. The next request refreshes the token if the node rejects it.
      policy = { ...policy, untilMs: Number.POSITIVE_INFINITY }
      continue
    }
    options.onFailure?.()
    channel?.retire()
    // If the current node has rejected this stream, it would send the next one to the same node again.
    policy = {
      ...options,
      untilMs: Number.POSITIVE_INFINITY,
      after: node === nodes.current ? undefined : node,
    }
    nodes.leave(node, 'its event stream has closed')
    if (isFirst && hasMajority) yield { event: 'missed', data: {}, id: undefined, node }
    if (hasMajority || !isFirst) pauseMs = retryMs.first
    await pause(pauseMs, { signal })
    pauseMs = Math.min(2 * pauseMs, retryMs.most)
  }
}

function failedStream(data: unknown): ServiceError {
  const { code, message, ...details } = Object(data) as Record<string, unknown>
  return new ServiceError(String(code), String(message), { outcome: 'unapplied', details })
}

/** Yields the events of one stream, until its connection closes for any reason. */
async function* parseEvents(stream: AsyncIterable<Uint8Array | string>): AsyncGenerator<EventSourceMessage> {
  // Jest's jsdom has no decoder, and only HTTP needs one.
  let decoder: InstanceType<typeof TextDecoder> | undefined
  // A node sends something immediately. A caller that stops at `open` is thus within the loop, which closes the stream.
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
