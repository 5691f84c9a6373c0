// One WebSocket of a client. It reads messages only in the client's turn, and only while the node has room
// for more calls and the client reads its responses.

import type { IncomingMessage } from 'node:http'
import {
  formatMessage,
  frameLimits,
  messageSeparator,
  parseMessage,
  TransientMap,
} from '@quorate/client/internal'
import type { WebSocket } from 'ws'
import type { Admitted } from '../../access/admission.ts'
import type { Target } from '../../dispatch/services.ts'
import { RequestError } from '../../errors.ts'
import type { Holder } from '../../overload/call-memory.ts'
import { estimateCallBytes } from '../../overload/call-sizes.ts'
import { nameAdmitted } from '../../overload/clients.ts'
import { measureJson } from '../../overload/json-values.ts'
import type { PacedSocket } from '../../overload/paced-socket.ts'
import { denialOfForeignPage } from '../http/foreign-page.ts'
import { WebSocketCall, type WebSocketOptions } from './call.ts'
import { Outbox } from './outbox.ts'

interface Upgraded {
  readonly webSocket: WebSocket
  readonly socket: PacedSocket
  /** The request of the handshake. */
  readonly request: IncomingMessage
}

/** While short messages of this total length wait for the client, the node reads no more. */
const unsentLengthMax = 64 * 1024

/** Memory of a piece that the parser keeps, apart from its content. */
const pieceOverheadBytes = 400

/**
 * Interval of the pongs that tell a client, whose pings are not read, that the node lives. In milliseconds.
 */
const busyPongMs = 100

/** After `closing`, a call may still be on its way for this many milliseconds. */
const lingerMs = 100

/** Close codes of RFC 6455, section 7.4.1. */
const closeCodes = { goingAway: 1001, policyViolation: 1008 }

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
  /** The calls that are read together share their authentication, by target. */
  readonly #admissions = new Map<Target, Promise<Admitted>>()
  #token: string | undefined
  #lastId = 0
  #running = 0
  #inboxLength = 0
  /** Memory of the frame that has not arrived completely. */
  #partialBytes = 0
  #awaitsTurn = false
  #busyTimer: NodeJS.Timeout | undefined
  #stage: 'open' | 'lingering' | 'closing' = 'open'
  /** Times at which the client last proved that it reads, and last had a call. */
  #readAtMs = performance.now()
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
    socket.on('data', this.#update).once('close', () => this.#end())
    webSocket.on('message', (frame) => this.#receive(frame as Buffer))
    webSocket.on('pong', ({ length }) => {
      this.#readAtMs = performance.now()
      // Pongs alone must not add up. Between the fragments of a frame, they must not hide it.
      if (this.#partialBytes <= length + 2 * pieceOverheadBytes) this.#partialBytes = 0
    })
    // The library closes the connection, and tells the client why.
    webSocket.on('error', () => {})
    this.outbox.send(pong)
  }

  /** The client of the last call that was admitted, and otherwise a stranger. */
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
   * Closes the connection if it is idle, or its client has died. The ping also keeps proxies from closing it.
   */
  checkHealth(): void {
    const nowMs = performance.now()
    const { unreadMs } = this.options
    const isWritable = !this.#socket.writableNeedDrain
    if (isWritable && this.#inbox.length > 0) this.#readAtMs = nowMs
    if (this.#calls.size > 0) this.#usedAtMs = nowMs
    if (nowMs - this.#readAtMs > unreadMs) this.disconnect()
    else if (nowMs - this.#usedAtMs > unreadMs) this.close()
    else if (isWritable) this.outbox.ping()
  }

  /**
   * Call this while the call's message is being read.
   *
   * @throws {RequestError} as `Admission.admit`, and `forbidden`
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
    const denial = admitted.isDeliberate ? null : denialOfForeignPage(this.request, names)
    if (denial !== null) throw new RequestError(403, 'forbidden', denial)
    this.#socket.client = nameAdmitted(admitted.identity, this.request.socket.remoteAddress)
    this.#usedAtMs = performance.now()
    return admitted
  }

  /** Counts a call as running, until the returned function is called. */
  countRunning(client: string, bytes: number): () => void {
    const giveBack = this.options.memory.countRunning(client, bytes)
    this.#running += 1
    return () => {
      giveBack()
      this.#running -= 1
      if (this.#inbox.length > 0) setImmediate(this.#update)
    }
  }

  /** Called when a call has ended. */
  forget(id: number): void {
    this.#calls.delete(id)
  }

  #receive(frame: Buffer): void {
    this.#partialBytes = 0
    const messages: string[] = []
    // Each message is decoded alone. A slice of one string would keep the whole frame in memory while its
    // call waits.
    for (let start = 0; start <= frame.length && messages.length <= frameLimits.messagesMax; ) {
      const found = frame.indexOf(separatorByte, start)
      const end = found === -1 ? frame.length : found
      messages.push(frame.toString('utf8', start, end))
      start = end + 1
    }
    if (messages.length > frameLimits.messagesMax) {
      return void this.#reject(`A frame must have at most ${frameLimits.messagesMax} messages`)
    }
    this.#inbox.push(...messages)
    this.#inboxLength += frame.length
  }

  /** Like a connection of HTTP, this one always has room for one call (C6.4). */
  get #mayRead(): boolean {
    const hasRoom = this.#running === 0 || this.options.memory.mayRun(this.client)
    return hasRoom && this.outbox.length < unsentLengthMax && !this.#socket.destroyed
  }

  readonly #update = (): void => {
    const socket = this.#socket
    if (this.#inbox.length > 0 && this.#mayRead && !this.#awaitsTurn) {
      this.#awaitsTurn = true
      this.options.scheduler.run(this.client, 'begin', this.#readInbox)
      if (!this.#awaitsTurn) return
    }
    if (socket.destroyed) return
    this.#setBusy(this.#inbox.length > 0)
    const bytes = this.#partialBytes + this.#inboxLength + this.outbox.length + socket.writableLength
    this.options.memory.set(this, bytes)
    if (this.#stage === 'closing' && this.#calls.size + this.#inbox.length + this.outbox.length === 0) {
      this.#webSocket.close(closeCodes.goingAway)
    }
  }

  #setBusy(isBusy: boolean): void {
    if (isBusy === (this.#busyTimer !== undefined)) return
    clearInterval(this.#busyTimer)
    this.#busyTimer = isBusy ? setInterval(this.#reportBusy, busyPongMs) : undefined
    this.outbox.ignoresWindow = false
    if (isBusy) this.#socket.pause()
    else this.#socket.resume()
  }

  readonly #reportBusy = (): void => {
    this.outbox.ignoresWindow = !this.#mayRead
    if (this.outbox.length === 0) this.outbox.send(pong)
  }

  readonly #readInbox = (): void => {
    const webSocket = this.#webSocket
    while (this.#inbox.length > 0 && this.#mayRead) {
      const message = this.#inbox.shift() as string
      // After the close frame, a call could get no response.
      if (webSocket.readyState === webSocket.OPEN && !this.#handle(message)) {
        this.#reject('This is not a valid message. See docs/internals/websocket.md')
      }
    }
    if (this.#inbox.length === 0) this.#inboxLength = 0
    this.#admissions.clear()
    this.#awaitsTurn = false
    this.#update()
  }

  /** Returns false if the message breaks the protocol. */
  #handle(message: string): boolean {
    const [[type, first, second, options], body] = readMessage(message)
    if (type === 'call' && isCount(first) && first > this.#lastId && typeof second === 'string') {
      const bodySize = measureJson(body)
      const call = new WebSocketCall(this, first, bodySize, estimateCallBytes(message, bodySize))
      this.#lastId = first
      this.#calls.set(first, call)
      void call.run(second, options, body)
    } else if (type === 'token' && (first === null || typeof first === 'string')) {
      this.#token = first ?? undefined
      this.#admissions.clear()
    } else if (type === 'cancel' && isCount(first)) this.#calls.get(first)?.close()
    else if (type === 'read' && isCount(first) && isCount(second)) this.#calls.get(first)?.noteRead(second)
    else if (type === 'ping') this.outbox.send(pong)
    else return false
    return true
  }

  #reject(reason: string): void {
    this.#webSocket.close(closeCodes.policyViolation, reason)
    for (const call of this.#calls.values()) call.close()
  }

  #end(): void {
    clearInterval(this.#busyTimer)
    this.#inbox.length = 0
    for (const call of this.#calls.values()) call.close()
    this.options.memory.delete(this)
  }
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) > 0

/** As long as the headers of an HTTP request may be. */
const headLengthMax = 16 * 1024

/** The head is empty if it is not valid. */
function readMessage(message: string): readonly [head: readonly unknown[], body: string] {
  if (message.length > headLengthMax && message.lastIndexOf('\n', headLengthMax) === -1) return [[], '']
  try {
    const [head, body] = parseMessage(message)
    return [Array.isArray(head) ? head : [], body]
  } catch {
    return [[], '']
  }
}
