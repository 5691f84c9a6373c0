// The WebSocket channel, which multiplexes any number of calls and streams over one connection to a node.
//
// Calls are queued until the node's first message arrives, which opens the channel. From then on, the
// messages from each turn of the event loop are batched into frames. A channel never reconnects. Instead it
// is retired, which means that it gets no new calls and closes when its last call finishes.

import { TransientMap } from '@quorate/util'
import { isUnavailable } from '../errors.ts'
import { parseJson } from '../json.ts'
import type { Request } from '../request.ts'
import { type Attempt, type Channel, type InFlightRequest, Interruption } from './attempt.ts'
import {
  type CallOptions,
  formatMessage,
  frameLimits,
  messageSeparator,
  type NodeHead,
  parseMessage,
  streamWindowBytes,
} from './messages.ts'
import { NoResponse, type Transport, type WebSocketConnection } from './transport.ts'

export interface WebSocketOwner {
  readonly url: string

  /** Called when the node's first message has arrived. */
  onOpen(): void

  /** Called if the handshake fails or is slow. The owner can reclaim the calls with `removeUnsent`. */
  onHandshakeProblem(channel: WebSocketChannel): void
}

/** Maximum frame length in UTF-16 code units, each of which takes at most three bytes in UTF-8. */
const frameLengthMax = frameLimits.bytesMax / 3

/** Maximum length of a call's path and body, which leaves enough of a frame for the call's options. */
const callLengthMax = 32 * 1024

/** The client acknowledges a stream's data whenever its caller has read this much. */
const acknowledgeAfterBytes = streamWindowBytes / 4

/** A handshake needs a timeout because some proxies neither forward an upgrade nor reject it. */
const slowHandshakeMs = 1_000

/** Returns whether a request is a call to an operation that is small enough for a WebSocket. */
export function fitsFrame({ call, path, body }: Request): boolean {
  return call !== undefined && path.length + (body as string).length <= callLengthMax
}

/** Runs a task with `setImmediate`, or as a microtask in browsers, which lack that function. */
function defer(task: () => void): void {
  const schedule =
    (globalThis as { setImmediate?: (task: () => void) => unknown }).setImmediate ?? queueMicrotask
  schedule(task)
}

/** Jest's jsdom has no `TextEncoder`. */
function countUtf8Bytes(text: string): number {
  // Start with one byte per code unit, and add the extra bytes for everything beyond ASCII.
  let bytes = text.length

  for (let index = 0; index < text.length; index++) {
    const codeUnit = text.charCodeAt(index)
    if (codeUnit < 0x80) continue

    const isSurrogate = codeUnit >= 0xd800 && codeUnit < 0xe000
    const takesTwoBytes = codeUnit < 0x800 || isSurrogate
    bytes += takesTwoBytes ? 1 : 2
  }
  return bytes
}

class OpenCall implements InFlightRequest {
  readonly channel: WebSocketChannel
  readonly attempt: Attempt
  readonly id: number
  isSent = false

  /** True once the node has announced that the response is a stream. */
  isStream = false

  /** The response received so far or, for a stream, the data that the caller has not read yet. */
  buffer = ''

  /** Wakes the stream's reader if it is waiting for data. */
  wakeReader: (() => void) | null = null

  constructor(channel: WebSocketChannel, attempt: Attempt, id: number) {
    this.channel = channel
    this.attempt = attempt
    this.id = id
  }

  abort(reason: string): void {
    this.channel.cancel(this, reason)
  }
}

export class WebSocketChannel implements Channel {
  heardAtMs = 0
  readonly isBalanced = false

  /** True if new calls need another channel. This one closes after its last call. */
  isRetired = false

  /** True from the node's first message on. */
  hasOpened = false

  /** Why the connection closed; `null` until then. */
  closeReason: string | null = null

  /** True if the handshake got an HTTP status other than 502 to 504. Browsers do not expose the status. */
  isRejected = false

  /** True if the client closed the connection before the node or the network did. */
  isClosedByClient = false

  readonly #owner: WebSocketOwner
  readonly #connection: WebSocketConnection
  readonly #calls = new TransientMap<number, OpenCall>()
  readonly #handshakeTimer = setTimeout(() => this.probe(), slowHandshakeMs)

  /** Calls and formatted control messages that are waiting for the next flush. */
  #outbox: (OpenCall | string)[] = []

  #lastId = 0

  /** The token last sent to the node, which applies it to all later calls. */
  #sentToken: string | undefined

  #isProbing = false

  constructor(transport: Transport, owner: WebSocketOwner) {
    this.#owner = owner
    this.#connection = transport.openWebSocket({
      received: (frame) => this.#receive(frame),
      closed: (reason, status) => this.#handleClose(reason, status),
    })
  }

  send(attempt: Attempt): void {
    this.#lastId += 1
    const call = new OpenCall(this, attempt, this.#lastId)
    attempt.inFlight = call

    this.#calls.set(call.id, call)
    this.#enqueue(call)
  }

  cancel(call: OpenCall, reason: string): void {
    if (!this.#calls.get(call.id)) return

    if (call.isSent) this.#enqueue(formatMessage(['cancel', call.id]))
    call.buffer = ''
    this.#terminate(call, reason)
  }

  probe(): void {
    if (this.#isProbing) return
    this.#isProbing = true

    if (this.hasOpened) {
      this.#enqueue(formatMessage(['ping']))
    } else {
      this.#owner.onHandshakeProblem(this)
    }
  }

  retire(): void {
    this.isRetired = true
    this.#closeIfIdle()
  }

  #closeIfIdle(): void {
    if (this.#calls.size > 0) return

    clearTimeout(this.#handshakeTimer)
    this.isClosedByClient ||= this.closeReason === null
    this.#connection.close()
  }

  /** Removes and returns the attempts that wait for the handshake. */
  removeUnsent(): Attempt[] {
    const calls = [...this.#calls.values()].filter(({ isSent }) => !isSent)
    for (const call of calls) this.#remove(call)
    return calls.map(({ attempt }) => attempt)
  }

  #enqueue(item: OpenCall | string): void {
    const wasEmpty = this.#outbox.length === 0
    this.#outbox.push(item)
    if (wasEmpty && this.hasOpened) defer(this.#flush)
  }

  /** Sends the outbox in as few frames as the limits allow. */
  readonly #flush = (): void => {
    let frame = ''
    let messageCount = 0

    for (const message of this.#drainOutbox()) {
      const joinedLength = frame.length + messageSeparator.length + message.length
      if (messageCount === frameLimits.messagesMax || joinedLength >= frameLengthMax) {
        this.#connection.send(frame)
        messageCount = 0
      }

      frame = messageCount === 0 ? message : frame + messageSeparator + message
      messageCount += 1
    }

    if (messageCount > 0) this.#connection.send(frame)
  }

  /** Empties the outbox and returns its messages, except for calls that were removed while they waited. */
  #drainOutbox(): string[] {
    const messages: string[] = []

    for (const item of this.#outbox.splice(0)) {
      if (typeof item === 'string') {
        messages.push(item)
      } else if (this.#calls.get(item.id)) {
        this.#appendCall(messages, item)
      }
    }
    return messages
  }

  #appendCall(messages: string[], call: OpenCall): void {
    const { request, credentials } = call.attempt

    const token = credentials?.token ?? undefined
    if (token !== this.#sentToken) {
      messages.push(formatMessage(['token', token ?? null]))
      this.#sentToken = token
    }

    const options = request.call as CallOptions
    call.isSent = true
    messages.push(formatMessage(['call', call.id, request.path, options], request.body as string))
  }

  #receive(frame: string): void {
    try {
      for (const message of frame.split(messageSeparator)) {
        const [head, body] = parseMessage(message)
        this.#handleMessage(head as NodeHead, body)
      }
    } catch (error) {
      this.#handleClose(`its message is not valid: ${(error as Error).message}`)
      return
    }

    this.heardAtMs = performance.now()
    this.#isProbing = false
    if (!this.hasOpened) this.#handleOpen()
  }

  #handleOpen(): void {
    this.hasOpened = true
    clearTimeout(this.#handshakeTimer)
    this.#owner.onOpen()
    this.#flush()
  }

  #handleMessage([type, id = 0, status = 200]: NodeHead, body: string): void {
    if (type === 'closing') this.retire()

    // There is no call if the client cancelled it, or if the message has no id (ids start at 1).
    const call = this.#calls.get(id)
    if (call === undefined) return

    const { url } = this.#owner
    call.buffer += body

    switch (type) {
      case 'response':
        this.#remove(call)
        call.attempt.settle({ url, status, body: parseJson(call.buffer), isOwn: true })
        break
      case 'stream':
        call.isStream = true
        call.attempt.startStream(url, this.#readStream(call))
        break
      case 'end':
        this.#terminate(call, 'the node has cancelled the call', status === 401 ? Interruption : NoResponse)
        break
      default:
        // Another part of a stream or of a long response.
        if (call.isStream) {
          call.wakeReader?.()
        } else {
          call.attempt.recordProgress()
        }
    }
  }

  async *#readStream(call: OpenCall): AsyncGenerator<string> {
    let unacknowledgedBytes = 0

    while (call.buffer !== '' || this.#calls.get(call.id)) {
      if (call.buffer === '') {
        await new Promise<void>((resolve) => {
          call.wakeReader = resolve
        })
      }

      const part = call.buffer
      call.buffer = ''

      unacknowledgedBytes += countUtf8Bytes(part)
      if (unacknowledgedBytes >= acknowledgeAfterBytes) {
        this.#enqueue(formatMessage(['read', call.id, unacknowledgedBytes]))
        unacknowledgedBytes = 0
      }

      yield part
    }
  }

  /** Closes a stream, or fails a call that has not received its response. */
  #terminate(call: OpenCall, reason: string, OutcomeClass = NoResponse): void {
    this.#remove(call)

    if (call.isStream) {
      call.wakeReader?.()
    } else {
      call.attempt.settle(new OutcomeClass(reason, call.isSent))
    }
  }

  #remove({ id }: OpenCall): void {
    this.#calls.delete(id)
    if (this.isRetired) this.#closeIfIdle()
  }

  #handleClose(reason: string, status = 0): void {
    this.closeReason ??= reason
    this.isRejected ||= status !== 0 && !isUnavailable(status)
    this.retire()

    if (this.hasOpened) {
      for (const call of this.#calls.values()) this.#terminate(call, reason)
    } else if (this.#calls.size > 0) {
      // None of these calls was sent, so the owner can still send them over HTTP.
      this.#owner.onHandshakeProblem(this)
    } else if (!this.isClosedByClient && !this.isRejected) {
      this.probe()
    }
  }
}
