// One call on a WebSocket, from its message to the last part of its response.

import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import type { Identity } from '@quorate/client'
import { formatMessage, holdMsMax, plainJson, streamWindowBytes, typedJson } from '@quorate/client/internal'
import { z } from 'zod'
import { type Admission, type Admitted, anonymous, findAddress } from '../../access/admission.ts'
import type { Dispatcher, DispatcherOptions } from '../../dispatch/dispatcher.ts'
import { formatFailure } from '../../dispatch/failures.ts'
import { interrupt } from '../../dispatch/open-calls/event-streams.ts'
import type { CallRequest, CallResult, Peer } from '../../dispatch/request.ts'
import type { Target } from '../../dispatch/services.ts'
import { RequestError } from '../../errors.ts'
import type { Backpressure, Responder } from '../../overload/backpressure.ts'
import type { CallMemory, Holder } from '../../overload/call-memory.ts'
import { nameAdmitted } from '../../overload/clients.ts'
import type { JsonSize } from '../../overload/json-values.ts'
import { cutPart, measureBytes } from '../../overload/parts.ts'
import { strict } from '../../service/schemas.ts'
import type { OwnNames } from '../http/foreign-page.ts'
import { idempotencyName, toIdempotency } from '../http/idempotency.ts'
import type { ObserveRequest } from '../http/metrics.ts'
import { describeIssues, parseBody } from '../http/read-requests.ts'
import type { WebSocketConnection } from './connection.ts'
import type { PartSource } from './outbox.ts'

export interface WebSocketOptions extends Pick<DispatcherOptions, 'scheduler' | 'failures'> {
  readonly dispatcher: Dispatcher
  readonly admission: Admission
  readonly memory: CallMemory
  readonly backpressure: Backpressure
  readonly names: OwnNames
  readonly observe: ObserveRequest
  /** How long a client may read nothing, or send no call, in milliseconds. */
  readonly unreadMs: number
  /** Fires when the node starts to shut down. */
  readonly closing: AbortSignal
  /** @throws {RequestError} the connection may no longer be used, because the node now has TLS */
  checkConnection(socket: Socket): void
}

const callOptions = strict({
  typed: z.boolean().optional(),
  stale: z.boolean().optional(),
  holdMs: z.int().min(0).max(holdMsMax).optional(),
  key: idempotencyName.optional(),
  client: idempotencyName.optional(),
  sequence: z.int().min(1).optional(),
  deadline: z.int().min(0).optional(),
  position: z.string().optional(),
})

/** Responses up to the first length overtake longer ones, which are sent in parts of the second. */
const lengths = { short: 512, part: 16 * 1024 }

export class WebSocketCall implements Peer, PartSource {
  identity: Identity = anonymous
  credential: string | null = null
  readonly client: CallHolder
  readonly bytes: number
  readonly #connection: WebSocketConnection
  readonly #id: number
  readonly #bodySize: JsonSize
  readonly #startMs = performance.now()
  #listeners: (() => void)[] = []
  /** `null` once the call no longer counts as running. */
  #stopRunning: (() => void) | null
  #route = 'none'
  #status = 200
  #stream: Readable | null = null
  /** The long response, or the last piece of the stream. */
  #piece: string | Buffer = ''
  #pieceBytes = 0
  #sentLength = 0
  #windowBytes = streamWindowBytes

  /** @param bytes its estimated memory */
  constructor(connection: WebSocketConnection, id: number, bodySize: JsonSize, bytes: number) {
    this.client = new CallHolder(this, connection)
    this.#connection = connection
    this.#id = id
    this.#bodySize = bodySize
    this.bytes = bytes
    this.#stopRunning = connection.countRunning(connection.client, bytes)
  }

  get address(): string {
    return findAddress(this.#connection.request.socket)
  }

  get isClosed(): boolean {
    return !this.client.isOpen
  }

  onClose(listener: () => void): () => void {
    this.#listeners.push(listener)
    return () => {
      this.#listeners = this.#listeners.filter((each) => each !== listener)
    }
  }

  /** Never throws. */
  async run(path: string, options: unknown, body: string): Promise<void> {
    const connection = this.#connection
    const { dispatcher, scheduler, checkConnection } = connection.options
    try {
      checkConnection(connection.request.socket)
      const target = dispatcher.targets.get(path) ?? rejectPath(path)
      this.#route = target.path
      const admitted = target.rule.role === null ? null : await connection.admit(target)
      if (admitted !== null && !this.isClosed) this.#identify(target, admitted)
      await scheduler.call(this.client, 'handle', () => this.#dispatch(target, admitted, options, body))
    } catch (error) {
      this.#fail(error)
    }
    // A cancelled call counts until its work has ended. Otherwise, cancellations would lift the limit.
    if (this.isClosed) this.#leaveRunning()
    else this.onClose(() => this.#leaveRunning())
  }

  /** Ends the call without a word to the client. */
  close(): void {
    if (this.isClosed) return
    const { outbox, options } = this.#connection
    this.client.isOpen = false
    this.#piece = ''
    this.#stream?.destroy()
    this.#connection.forget(this.#id)
    outbox.delete(this)
    options.memory.delete(this.client)
    for (const listener of this.#listeners) listener()
  }

  /**
   * Ends a stream, or a call without its response. Over HTTP, the connection would close.
   *
   * @param status 401 if the reason is the call's credential
   */
  end(...status: [] | [401]): void {
    if (!this.isClosed) this.#connection.outbox.send(formatMessage(['end', this.#id, ...status]))
    this.close()
  }

  noteRead(bytes: number): void {
    this.#windowBytes += bytes
    if (this.#stream !== null) this.#connection.outbox.add(this)
  }

  nextPart(): string | null {
    const stream = this.#stream
    if (this.isClosed || this.#windowBytes <= 0) return null
    if (this.#sentLength === this.#piece.length) this.#take(stream?.read() ?? '')
    const part = cutPart(this.#piece, this.#sentLength, lengths.part)
    this.#sentLength += part.length
    if (stream === null && this.#sentLength === this.#piece.length) return this.#complete(`${part}`)
    if (stream !== null) this.#windowBytes -= part.length
    if (part.length === 0 && stream?.destroyed) this.end()
    this.#account()
    return part.length === 0 || this.isClosed ? null : formatMessage(['part', this.#id], `${part}`)
  }

  #identify({ newest }: Target, { identity, credential, watch }: Admitted): void {
    this.identity = identity
    this.credential = credential ?? null
    this.#countFor(nameAdmitted(identity, this.#connection.request.socket.remoteAddress))
    if (watch !== undefined && !newest.survivesCredential) {
      this.#listeners.push(watch(() => interrupt(this.#stream, () => this.end(401))))
    }
  }

  /**
   * Until its authentication, a call counts for the connection's address, or for the identity of an earlier
   * call.
   */
  #countFor(client: string): void {
    if (client === this.client.client) return
    this.client.client = client
    this.#leaveRunning()
    this.#stopRunning = this.#connection.countRunning(client, this.bytes)
  }

  async #dispatch(target: Target, admitted: Admitted | null, options: unknown, body: string): Promise<void> {
    const { dispatcher, backpressure, scheduler } = this.#connection.options
    if (this.isClosed) return
    const denial = admitted?.checkAgain()
    if (denial !== undefined) throw denial
    const run = dispatcher.prepare(target, this, () => this.#decode(target, options, body))
    // Queries that wait share their responses, so they need no backpressure.
    if (target.newest.kind !== 'queries' || target.waits) return this.#respond(await run())
    await backpressure.respond(this.client, {
      requestBytes: body.length,
      build: async () => scheduler.call(this.client, 'handle', run) as Promise<string | Buffer>,
      send: (result) => this.#respond(result),
    })
  }

  #decode({ path, newest, waits }: Target, given: unknown, body: string): CallRequest {
    const { data: options, error } = callOptions.safeParse(given ?? {})
    if (error !== undefined) throw new RequestError(400, 'bad-request', describeIssues('options', error))
    const { typed, stale: isStale = false, holdMs = 0, position } = options
    const unknown = (isStale && newest.kind !== 'queries' && 'stale') || (holdMs > 0 && !waits && 'holdMs')
    if (unknown) throw new RequestError(400, 'bad-request', `${path} does not have the option ${unknown}`)
    const bodySize = this.#bodySize
    const codec = typed ? typedJson : plainJson
    const idempotency = toIdempotency(options)
    // A call that waits for news must not keep the connection from reading the call that brings them.
    if (holdMs > 0) this.#leaveRunning()
    return {
      peer: this,
      codec,
      body: parseBody(codec, body, bodySize),
      bodySize,
      isStale,
      holdMs,
      idempotency,
      position,
    }
  }

  #leaveRunning(): void {
    this.#stopRunning?.()
    this.#stopRunning = null
  }

  #fail(error: unknown): void {
    const failure = this.#connection.options.failures.describe(error)
    let json: string
    try {
      json = JSON.stringify(formatFailure(failure))
    } catch (bug) {
      // The details of the error are not JSON.
      return void this.#fail(bug)
    }
    this.#status = failure.status
    this.#respond(json)
  }

  #respond(result: CallResult): void {
    const { outbox } = this.#connection
    if (result instanceof Readable) this.#follow(result)
    else if (this.isClosed) return
    else if (result.length <= lengths.short) outbox.send(this.#complete(`${result}`))
    else {
      this.#take(result)
      outbox.add(this)
      this.#account()
    }
  }

  #follow(stream: Readable): void {
    const { outbox, options } = this.#connection
    if (this.isClosed) return void stream.destroy()
    const wake = (): void => {
      if (!this.isClosed) outbox.add(this)
      this.#account()
    }
    this.#stream = stream.on('readable', wake).on('close', wake)
    stream.on('error', (error) => options.failures.log.error(error))
    this.#listeners.push(() => this.#observe())
    outbox.send(formatMessage(['stream', this.#id]))
    this.#leaveRunning()
  }

  /** Returns the last message of the response. */
  #complete(body: string): string {
    this.#observe()
    this.close()
    return formatMessage(['response', this.#id, this.#status], body)
  }

  #observe(): void {
    this.#connection.options.observe('POST', this.#route, this.#status, performance.now() - this.#startMs)
  }

  #take(piece: string | Buffer): void {
    this.#piece = piece
    this.#pieceBytes = typeof piece === 'string' ? measureBytes(piece) : 0
    this.#sentLength = 0
  }

  #account(): void {
    const piece = this.#piece
    this.client.keep(
      this.#pieceBytes + (this.#stream?.readableLength ?? 0),
      typeof piece === 'string' ? null : piece,
    )
  }
}

/**
 * A call as the scheduler, the memory for calls and backpressure see it. An overflow ends the call, and not
 * its connection.
 */
class CallHolder implements Holder, Responder {
  client: string
  isOpen = true
  readonly stalledMs = 10_000
  /** Thousands of responses may share the kernel's buffer for one connection. */
  readonly longBytes = 4 * 1024
  readonly #call: WebSocketCall
  readonly #memory: CallMemory

  constructor(call: WebSocketCall, { client, options }: WebSocketConnection) {
    this.client = client
    this.#call = call
    this.#memory = options.memory
  }

  keep(bytes: number, response: Buffer | null = null): void {
    if (this.isOpen) this.#memory.set(this, bytes, response)
  }

  disconnect(): void {
    this.#call.end()
  }
}

function rejectPath(path: string): never {
  throw new RequestError(
    404,
    'no-such-route',
    `There is no operation ${path.slice(0, 200)} here; see GET /openapi.json and /admin/openapi.json`,
  )
}
