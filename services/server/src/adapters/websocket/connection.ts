// Manages one client's WebSocket. docs/reference/http.md describes the messages.
//
// Incoming frames are split into messages, which wait in the inbox. The inbox is processed in the client's
// turn of the scheduler, and only while the node has room for more calls and the client is reading its
// responses. As long as messages are waiting, the connection is busy: it pauses the socket, which pushes back
// on the client.

import type { IncomingMessage } from 'node:http'
import { formatMessage, frameLimits, messageSeparator, parseMessage } from '@quorate/client/internal'
import { TransientMap } from '@quorate/util'
import type { WebSocket } from 'ws'
import type { Admitted } from '../../access/admission.ts'
import type { Target } from '../../dispatch/services.ts'
import { RequestError } from '../../errors.ts'
import type { Holder } from '../../overload/call-memory.ts'
import { estimateCallBytes } from '../../overload/call-sizes.ts'
import { nameAdmitted } from '../../overload/clients.ts'
import { measureJson } from '../../overload/json-values.ts'
import type { PacedSocket } from '../../overload/paced-socket.ts'
import { findForeignPageDenial } from '../http/foreign-page.ts'
import { WebSocketCall, type WebSocketOptions } from './call.ts'
import { Outbox } from './outbox.ts'

interface Upgraded {
  readonly webSocket: WebSocket
  readonly socket: PacedSocket

  /** The request of the handshake. */
  readonly request: IncomingMessage
}

/** The inbox is not processed while the outbox holds this many characters of short messages. */
const unsentLengthMax = 64 * 1024

/** Overhead of each piece of an incomplete frame that the parser buffers. */
const pieceOverheadBytes = 400

/** A busy connection cannot read pings, so it sends pongs at this interval to show that the node is alive. */
const busyPongMs = 100

/** How long to wait after sending `closing`, because a call may already be in flight. */
const lingerMs = 100

/** Close codes of RFC 6455, section 7.4.1. */
const closeCodes = { goingAway: 1001, policyViolation: 1008 }

/** Maximum length of a message's first line. It matches the limit on HTTP headers. */
const headLengthMax = 16 * 1024

const separatorByte = messageSeparator.charCodeAt(0)

const pong = formatMessage(['pong'])

export class WebSocketConnection implements Holder {
  readonly options: WebSocketOptions
  readonly request: IncomingMessage
  readonly outbox: Outbox

  readonly #webSocket: WebSocket
  readonly #socket: PacedSocket
  readonly #calls = new TransientMap<number, WebSocketCall>()
  readonly #inbox: string[] = []

  /** Calls to the same target share one authentication if they are processed in the same batch. */
  readonly #admissions = new Map<Target, Promise<Admitted>>()

  #token: string | undefined
  #lastCallId = 0
  #runningCalls = 0
  #inboxLength = 0

  /** Memory of the frame that has not arrived completely. */
  #partialBytes = 0

  #isInboxScheduled = false

  /** Set exactly while the connection is busy. */
  #busyTimer: NodeJS.Timeout | undefined

  /** After `close`, the connection lingers for `lingerMs`, and is then closing until its calls are done. */
  #stage: 'open' | 'lingering' | 'closing' = 'open'

  /** The last time that the client was known to be reading. */
  #responsiveAtMs = performance.now()

  /** The last time that the connection had a call. */
  #usedAtMs = performance.now()

  constructor({ webSocket, socket, request }: Upgraded, options: WebSocketOptions) {
    this.options = options
    this.request = request
    this.outbox = new Outbox(webSocket, socket, options.scheduler, this.#update)
    this.#webSocket = webSocket
    this.#socket = socket

    socket.prependListener('data', ({ length }: Buffer) => {
      this.#partialBytes += length + pieceOverheadBytes
    })
    socket.on('data', this.#update).once('close', () => this.#onSocketClosed())

    webSocket.on('message', (frame) => this.#receive(frame as Buffer))
    webSocket.on('pong', ({ length }) => {
      this.#responsiveAtMs = performance.now()

      // Pongs were counted as part of an incomplete frame, and would add up over time. Reset the count only
      // if this pong explains it, or a client could hide a fragmented frame by interleaving pongs.
      if (this.#partialBytes <= length + 2 * pieceOverheadBytes) this.#partialBytes = 0
    })

    // The library closes the connection, and tells the client why.
    webSocket.on('error', () => {})

    this.outbox.send(pong)
  }

  /** The client that last authenticated on this connection or, failing that, its remote address. */
  get client(): string {
    return this.#socket.client
  }

  disconnect(): void {
    this.#socket.destroy()
  }

  /** Asks the client to send no more calls, and closes the connection after the last response. */
  close(): void {
    if (this.#stage !== 'open') return

    this.#stage = 'lingering'
    this.outbox.send(formatMessage(['closing']))
    setTimeout(() => {
      this.#stage = 'closing'
      this.#update()
    }, lingerMs).unref()
  }

  /**
   * Closes the connection if it is idle or its client is unresponsive. Otherwise sends a ping, which also
   * keeps proxies from closing it.
   */
  checkHealth(): void {
    const nowMs = performance.now()
    const { unreadMs } = this.options
    const { isWritable } = this.outbox

    // A busy connection does not read pongs, which must not count against the client.
    if (isWritable && this.#inbox.length > 0) this.#responsiveAtMs = nowMs
    if (this.#calls.size > 0) this.#usedAtMs = nowMs

    if (nowMs - this.#responsiveAtMs > unreadMs) {
      this.disconnect()
    } else if (nowMs - this.#usedAtMs > unreadMs) {
      this.close()
    } else {
      this.outbox.ping()
    }
  }

  /**
   * Authenticates a call with the current token. Call this synchronously while handling the call's message,
   * because a later message may replace the token.
   *
   * @throws {RequestError} `forbidden` for a foreign web page, and the errors of `Admission.admit`
   */
  admit(target: Target): Promise<Admitted> {
    const admitted = this.#admissions.get(target) ?? this.#authenticate(target)
    this.#admissions.set(target, admitted)
    return admitted
  }

  async #authenticate(target: Target): Promise<Admitted> {
    const { admission, dispatcher, names } = this.options
    const mayChange = target.newest.kind === 'commands'
    const findUserSources = () => dispatcher.findUserSources(target)
    const admitted = await admission.admit(this.request.socket, this.#token, mayChange, findUserSources)

    const denial = admitted.isDeliberate ? null : findForeignPageDenial(this.request, names)
    if (denial !== null) throw new RequestError(403, 'forbidden', denial)

    this.#socket.client = nameAdmitted(admitted.identity, this.request.socket.remoteAddress)
    this.#usedAtMs = performance.now()
    return admitted
  }

  /** Counts a call as running, until the returned function is called. */
  countRunning(client: string, bytes: number): () => void {
    const release = this.options.memory.countRunning(client, bytes)
    this.#runningCalls += 1

    return () => {
      release()
      this.#runningCalls -= 1
      if (this.#inbox.length > 0) setImmediate(this.#update)
    }
  }

  removeCall(id: number): void {
    this.#calls.delete(id)
  }

  #receive(frame: Buffer): void {
    this.#partialBytes = 0

    const messages = splitFrame(frame)
    if (messages.length > frameLimits.messagesMax) {
      this.#closeForViolation(`A frame must have at most ${frameLimits.messagesMax} messages`)
      return
    }

    this.#inbox.push(...messages)
    this.#inboxLength += frame.length
  }

  /** Like an HTTP connection, a WebSocket always has room for one call (C6.4). */
  get #mayProcessInbox(): boolean {
    const hasRoom = this.#runningCalls === 0 || this.options.memory.mayRun(this.client)
    return hasRoom && this.outbox.length < unsentLengthMax && !this.#socket.destroyed
  }

  /**
   * Runs after any change: schedules the inbox, pauses or resumes the socket, reports memory, and completes a
   * pending close.
   */
  readonly #update = (): void => {
    const socket = this.#socket
    if (this.#inbox.length > 0 && this.#mayProcessInbox && !this.#isInboxScheduled) {
      this.#isInboxScheduled = true
      this.options.scheduler.run(this.client, 'begin', this.#processInbox)

      // The scheduler may have run `#processInbox` synchronously, which has then done the update.
      if (!this.#isInboxScheduled) return
    }
    if (socket.destroyed) return

    this.#setBusy(this.#inbox.length > 0)
    const bytes = this.#partialBytes + this.#inboxLength + this.outbox.length + socket.writableLength
    this.options.memory.set(this, bytes)

    const isDrained = this.#calls.size === 0 && this.#inbox.length === 0 && this.outbox.length === 0
    if (this.#stage === 'closing' && isDrained) {
      this.#webSocket.close(closeCodes.goingAway)
    }
  }

  #setBusy(isBusy: boolean): void {
    const wasBusy = this.#busyTimer !== undefined
    if (isBusy === wasBusy) return

    clearInterval(this.#busyTimer)
    this.#busyTimer = isBusy ? setInterval(this.#reportBusy, busyPongMs) : undefined
    this.outbox.ignoresWindow = false

    if (isBusy) {
      this.#socket.pause()
    } else {
      this.#socket.resume()
    }
  }

  readonly #reportBusy = (): void => {
    this.outbox.ignoresWindow = !this.#mayProcessInbox
    if (this.outbox.length === 0) this.outbox.send(pong)
  }

  readonly #processInbox = (): void => {
    const webSocket = this.#webSocket
    while (this.#inbox.length > 0 && this.#mayProcessInbox) {
      const message = this.#inbox.shift() as string

      // Drop messages once the close frame is out, because their calls could not get a response.
      if (webSocket.readyState === webSocket.OPEN) this.#handleMessage(message)
    }

    if (this.#inbox.length === 0) this.#inboxLength = 0
    this.#admissions.clear()
    this.#isInboxScheduled = false
    this.#update()
  }

  #handleMessage(message: string): void {
    const [head, body] = readMessage(message)
    const [type] = head

    // Each case returns if the message is valid, and breaks otherwise.
    switch (type) {
      case 'call': {
        const [, id, path, options] = head
        if (!isPositiveInteger(id) || id <= this.#lastCallId || typeof path !== 'string') break

        const call = this.#addCall(id, message, body)
        void call.run(path, options, body)
        return
      }
      case 'token': {
        const [, token] = head
        if (token !== null && typeof token !== 'string') break

        this.#token = token ?? undefined
        this.#admissions.clear()
        return
      }
      case 'cancel': {
        const [, id] = head
        if (!isPositiveInteger(id)) break

        this.#calls.get(id)?.close()
        return
      }
      case 'read': {
        const [, id, bytes] = head
        if (!isPositiveInteger(id) || !isPositiveInteger(bytes)) break

        this.#calls.get(id)?.extendWindow(bytes)
        return
      }
      case 'ping':
        this.outbox.send(pong)
        return
    }

    this.#closeForViolation('This is not a valid message. See docs/reference/http.md')
  }

  #addCall(id: number, message: string, body: string): WebSocketCall {
    const bodySize = measureJson(body)
    const call = new WebSocketCall(this, id, bodySize, estimateCallBytes(message, bodySize))

    this.#lastCallId = id
    this.#calls.set(id, call)
    return call
  }

  #closeForViolation(reason: string): void {
    this.#webSocket.close(closeCodes.policyViolation, reason)
    for (const call of this.#calls.values()) call.close()
  }

  #onSocketClosed(): void {
    clearInterval(this.#busyTimer)
    this.#inbox.length = 0
    for (const call of this.#calls.values()) call.close()
    this.options.memory.delete(this)
  }
}

const isPositiveInteger = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) > 0

/**
 * Splits a frame into its messages, stopping as soon as there is one too many. Each message is decoded
 * separately, because a slice of one big string would retain the whole frame while its call waits.
 */
function splitFrame(frame: Buffer): string[] {
  const messages: string[] = []

  let start = 0
  while (start <= frame.length && messages.length <= frameLimits.messagesMax) {
    const separatorIndex = frame.indexOf(separatorByte, start)
    const end = separatorIndex === -1 ? frame.length : separatorIndex
    messages.push(frame.toString('utf8', start, end))
    start = end + 1
  }
  return messages
}

/** Like `parseMessage`, but returns an empty head if the message is malformed. */
function readMessage(message: string): readonly [head: readonly unknown[], body: string] {
  const isHeadTooLong = message.length > headLengthMax && message.lastIndexOf('\n', headLengthMax) === -1
  if (isHeadTooLong) return [[], '']

  try {
    const [head, body] = parseMessage(message)
    return [Array.isArray(head) ? head : [], body]
  } catch {
    return [[], '']
  }
}
