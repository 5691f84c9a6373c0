// One WebSocket to a node. It carries any number of calls and streams, and is never reopened.

import { TransientMap } from '@quorate/util'
import { isUnavailable } from '../errors.ts'
import { parseJson } from '../json.ts'
import type { Request } from '../request.ts'
import { type Attempt, type Channel, type Flight, Interruption } from './attempt.ts'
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
  opened(): void
  /**
   * Called if the handshake fails, or takes long. The owner may then take the calls back: see `takeUnsent`.
   */
  doubted(channel: WebSocketChannel): void
}

/** A character has at most three bytes. */
const frameLengthMax = frameLimits.bytesMax / 3

/**
 * Returns whether a request is a call that fits into a frame. The rest of the frame suffices for its options.
 */
export const fitsFrame = ({ call, path, body }: Request): boolean =>
  call !== undefined && path.length + (body as string).length <= 32 * 1024

/** Some proxies neither pass an upgrade on nor reject it. Milliseconds. */
const handshakeMs = 1_000

/** Browsers have no `setImmediate`. */
const afterTurn = (task: () => void): unknown =>
  ((globalThis as { setImmediate?: (task: () => void) => unknown }).setImmediate ?? queueMicrotask)(task)

/** Returns the size of a string in UTF-8. Each half of a surrogate pair counts two bytes. */
function countBytes(text: string): number {
  let bytes = text.length
  for (let place = 0; place < text.length; place++) {
    const code = text.charCodeAt(place)
    if (code >= 0x80) bytes += code < 0x800 || (code >= 0xd800 && code < 0xe000) ? 1 : 2
  }
  return bytes
}

class OpenCall implements Flight {
  readonly channel: WebSocketChannel
  readonly attempt: Attempt
  readonly id: number
  isSent = false
  /** The parts of a response, or those of a stream that the caller has not read. */
  text = ''
  /** Wakes the reader of a stream; `null` unless the response is one. */
  wake: (() => void) | null = null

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
  /** Why the connection has closed; `null` until it has. */
  closedBy: string | null = null
  /** True if the handshake got an HTTP status that blames no node. Browsers do not tell the status. */
  isRejected = false
  /** True if the client has closed the connection itself. */
  isAbandoned = false
  readonly #owner: WebSocketOwner
  readonly #connection: WebSocketConnection
  readonly #calls = new TransientMap<number, OpenCall>()
  readonly #handshakeTimer = setTimeout(() => this.probe(), handshakeMs)
  /** The calls and other messages of this turn of the event loop, or since the start of the handshake. */
  #unsent: (OpenCall | string)[] = []
  #lastId = 0
  /** The token that the node has for the next call. */
  #token: string | undefined
  #isProbing = false

  constructor(transport: Transport, owner: WebSocketOwner) {
    this.#owner = owner
    this.#connection = transport.openWebSocket({
      received: (frame) => this.#receive(frame),
      closed: (reason, status) => this.#close(reason, status),
    })
  }

  send(attempt: Attempt): void {
    const call = new OpenCall(this, attempt, ++this.#lastId)
    attempt.flight = call
    this.#calls.set(call.id, call)
    this.#enqueue(call)
  }

  cancel(call: OpenCall, reason: string): void {
    if (!this.#calls.get(call.id)) return
    if (call.isSent) this.#enqueue(formatMessage(['cancel', call.id]))
    call.text = ''
    this.#end(call, reason)
  }

  probe(): void {
    if (this.#isProbing) return
    this.#isProbing = true
    if (this.hasOpened) this.#enqueue(formatMessage(['ping']))
    else this.#owner.doubted(this)
  }

  retire(): void {
    this.isRetired = true
    if (this.#calls.size > 0) return
    clearTimeout(this.#handshakeTimer)
    this.isAbandoned ||= this.closedBy === null
    this.#connection.close()
  }

  /** Removes and returns the attempts that wait for the handshake. */
  takeUnsent(): Attempt[] {
    const calls = [...this.#calls.values()].filter(({ isSent }) => !isSent)
    for (const call of calls) this.#remove(call)
    return calls.map(({ attempt }) => attempt)
  }

  #enqueue(item: OpenCall | string): void {
    if (this.#unsent.push(item) === 1 && this.hasOpened) afterTurn(this.#flush)
  }

  readonly #flush = (): void => {
    let frame = ''
    let count = 0
    for (const message of this.#takeMessages()) {
      if (count === frameLimits.messagesMax || frame.length + message.length >= frameLengthMax - 1) {
        this.#connection.send(frame)
        count = 0
      }
      frame = count++ === 0 ? message : frame + messageSeparator + message
    }
    if (count > 0) this.#connection.send(frame)
  }

  #takeMessages(): string[] {
    const messages: string[] = []
    for (const item of this.#unsent.splice(0)) {
      if (typeof item === 'string') messages.push(item)
      else if (this.#calls.get(item.id)) {
        const { request, credentials } = item.attempt
        const token = credentials?.token ?? undefined
        if (token !== this.#token) messages.push(formatMessage(['token', token ?? null]))
        this.#token = token
        item.isSent = true
        messages.push(
          formatMessage(['call', item.id, request.path, request.call as CallOptions], request.body as string),
        )
      }
    }
    return messages
  }

  #receive(frame: string): void {
    try {
      for (const message of frame.split(messageSeparator)) {
        const [head, body] = parseMessage(message)
        this.#handle(head as NodeHead, body)
      }
    } catch (error) {
      return void this.#close(`its message is not valid: ${(error as Error).message}`)
    }
    this.heardAtMs = performance.now()
    this.#isProbing = false
    if (this.hasOpened) return
    this.hasOpened = true
    clearTimeout(this.#handshakeTimer)
    this.#owner.opened()
    this.#flush()
  }

  #handle([type, id = 0, status = 200]: NodeHead, body: string): void {
    if (type === 'closing') this.retire()
    // A call is missing if this client has cancelled it.
    const call = this.#calls.get(id)
    if (call === undefined) return
    const { url } = this.#owner
    call.text += body
    if (type === 'response') {
      this.#remove(call)
      call.attempt.settle({ url, status, body: parseJson(call.text), isOwn: true })
    } else if (type === 'stream') {
      call.wake = () => {}
      call.attempt.startStream(url, this.#read(call))
    } else if (type === 'end') {
      this.#end(call, 'the node has cancelled the call', status === 401 ? Interruption : NoResponse)
    } else if (call.wake === null) call.attempt.noteProgress()
    else call.wake()
  }

  async *#read(call: OpenCall): AsyncGenerator<string> {
    let readBytes = 0
    while (call.text !== '' || this.#calls.get(call.id)) {
      if (call.text === '') {
        await new Promise<void>((resolve) => {
          call.wake = resolve
        })
      }
      const part = call.text
      call.text = ''
      readBytes += countBytes(part)
      if (readBytes >= streamWindowBytes / 4) {
        this.#enqueue(formatMessage(['read', call.id, readBytes]))
        readBytes = 0
      }
      yield part
    }
  }

  /** Ends a stream, or a call that has no response. */
  #end(call: OpenCall, reason: string, Kind = NoResponse): void {
    this.#remove(call)
    if (call.wake === null) call.attempt.settle(new Kind(reason, call.isSent))
    else call.wake()
  }

  #remove({ id }: OpenCall): void {
    this.#calls.delete(id)
    if (this.isRetired) this.retire()
  }

  #close(reason: string, status = 0): void {
    this.closedBy ??= reason
    this.isRejected ||= status !== 0 && !isUnavailable(status)
    this.retire()
    if (this.hasOpened) for (const call of this.#calls.values()) this.#end(call, reason)
    else if (this.#calls.size > 0) this.#owner.doubted(this)
    else if (!this.isAbandoned && !this.isRejected) this.probe()
  }
}
