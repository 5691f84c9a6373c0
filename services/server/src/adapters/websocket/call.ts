// Handles one call on a WebSocket: authenticates it, dispatches it and sends the result (see
// docs/reference/http.md).
//
// A short response goes out as a single message. Long responses and streams are split into parts, which the
// connection's outbox pulls through `nextPart`, so that one large result cannot hold up the other calls.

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
import { cutPart, measureBytes, readChunk } from '../../overload/parts.ts'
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

  /** How long a client may go without reading, or without an open call, before its connection is closed. */
  readonly unreadMs: number

  /** Fires when the node starts to shut down. */
  readonly closing: AbortSignal

  /** @throws {RequestError} if the connection is no longer allowed because the node has since enabled TLS */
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

/** Responses up to this length are sent whole, ahead of any parts that are waiting. */
const shortResponseLengthMax = 512

/** Maximum length of one part: characters for a string, bytes for a buffer. */
const partLengthMax = 16 * 1024

/** Error messages truncate the client's path to this length. */
const quotedPathLengthMax = 200

export class WebSocketCall implements Peer, PartSource {
  identity: Identity = anonymous
  credential: string | null = null
  readonly client: CallHolder

  /** Estimated memory that the call uses while it runs. */
  readonly bytes: number

  readonly #connection: WebSocketConnection
  readonly #id: number
  readonly #bodySize: JsonSize
  readonly #startMs = performance.now()
  #route = 'none'
  #status = 200
  #closeListeners: (() => void)[] = []

  /** Frees the slot that counts this call toward the limit on running calls; `null` once it is free. */
  #slotReleaser: (() => void) | null

  #stream: Readable | null = null

  /** The data being split into parts: a whole long response, or the chunk last read from the stream. */
  #chunk: string | Buffer = ''

  /** Position in `#chunk` where the next part starts. */
  #chunkOffset = 0

  /** A string chunk's memory. Zero for a buffer, which calls may share and which is counted separately. */
  #chunkBytes = 0

  /** Flow control: how much more of the stream may be sent before the client must acknowledge some of it. */
  #windowBytes = streamWindowBytes

  constructor(connection: WebSocketConnection, id: number, bodySize: JsonSize, bytes: number) {
    this.client = new CallHolder(this, connection)
    this.#connection = connection
    this.#id = id
    this.#bodySize = bodySize
    this.bytes = bytes
    this.#slotReleaser = connection.countRunning(connection.client, bytes)
  }

  get address(): string {
    return findAddress(this.#connection.request.socket)
  }

  get isClosed(): boolean {
    return !this.client.isOpen
  }

  onClose(listener: () => void): () => void {
    this.#closeListeners.push(listener)
    return () => {
      this.#closeListeners = this.#closeListeners.filter((other) => other !== listener)
    }
  }

  /** Runs the operation at `path`. Never throws: a failure is sent to the client as an error response. */
  async run(path: string, rawOptions: unknown, body: string): Promise<void> {
    const connection = this.#connection
    const { dispatcher, scheduler, checkConnection } = connection.options

    try {
      checkConnection(connection.request.socket)

      const target = dispatcher.targets.get(path)
      if (target === undefined) throw noSuchRouteError(path)
      this.#route = target.path

      const isPublic = target.rule.role === null
      const admitted = isPublic ? null : await connection.admit(target)
      if (admitted !== null && !this.isClosed) this.#adoptIdentity(target, admitted)

      await scheduler.call(this.client, 'handle', () => this.#dispatch(target, admitted, rawOptions, body))
    } catch (error) {
      this.#respondWithError(error)
    }

    // A cancelled call keeps its slot until its work ends, or a client could evade the limit by cancelling.
    if (this.isClosed) {
      this.#releaseSlot()
    } else {
      this.onClose(() => this.#releaseSlot())
    }
  }

  /** Closes the call without notifying the client. Safe to call more than once. */
  close(): void {
    if (this.isClosed) return

    this.client.isOpen = false
    this.#chunk = ''
    this.#stream?.destroy()

    const connection = this.#connection
    connection.removeCall(this.#id)
    connection.outbox.delete(this)
    connection.options.memory.delete(this.client)

    for (const listener of this.#closeListeners) listener()
  }

  /**
   * Closes the call and tells the client that no more will arrive, as a disconnect does over HTTP.
   *
   * @param status 401 if the call's credential is no longer valid
   */
  end(status?: 401): void {
    if (this.isClosed) return

    const message = formatMessage(status === undefined ? ['end', this.#id] : ['end', this.#id, status])
    this.#connection.outbox.send(message)
    this.close()
  }

  /** Handles the client's acknowledgement of more bytes, which resumes a stream that used up its window. */
  extendWindow(bytes: number): void {
    this.#windowBytes += bytes
    if (this.#stream !== null) this.#connection.outbox.add(this)
  }

  /** Returns the next message of a long response or a stream, or `null` if there is nothing to send now. */
  nextPart(): string | null {
    if (this.isClosed || this.#windowBytes <= 0) return null

    const part = this.#takePart()
    if (this.#stream !== null) {
      this.#windowBytes -= part.length
      if (part.length === 0 && this.#stream.destroyed) this.end()
    } else if (this.#isChunkSent) {
      return this.#finishResponse(part.toString())
    }

    this.#reportMemory()
    if (part.length === 0 || this.isClosed) return null
    return formatMessage(['part', this.#id], part.toString())
  }

  /** Attributes the call to the authenticated client, and interrupts it if the credential ends (C1.9). */
  #adoptIdentity(target: Target, { identity, credential, watch }: Admitted): void {
    this.identity = identity
    this.credential = credential ?? null
    this.#transferSlot(nameAdmitted(identity, this.#connection.request.socket.remoteAddress))

    if (watch !== undefined) {
      const stopWatching = watch(target.interruptedBy, () => interrupt(this.#stream, () => this.end(401)))
      this.#closeListeners.push(stopWatching)
    }
  }

  /**
   * Charges the call to `clientName` from now on. Before authentication, it is charged to the last client
   * that authenticated on this connection or, failing that, to the remote address.
   */
  #transferSlot(clientName: string): void {
    if (clientName === this.client.client) return

    this.client.client = clientName
    this.#releaseSlot()
    this.#slotReleaser = this.#connection.countRunning(clientName, this.bytes)
  }

  #releaseSlot(): void {
    this.#slotReleaser?.()
    this.#slotReleaser = null
  }

  async #dispatch(
    target: Target,
    admitted: Admitted | null,
    rawOptions: unknown,
    body: string,
  ): Promise<void> {
    // While the call waited in the scheduler, it may have been cancelled or its credential revoked.
    if (this.isClosed) return
    const denial = admitted?.checkAgain()
    if (denial !== undefined) throw denial

    const { dispatcher, backpressure, scheduler } = this.#connection.options
    const execute = dispatcher.prepare(target, this, () => this.#prepareRequest(target, rawOptions, body))

    // Backpressure may execute the call twice, which is safe only for queries. Long polls do not need it,
    // because they share their responses.
    const needsBackpressure = target.newest.kind === 'queries' && !target.waits
    if (needsBackpressure) {
      await backpressure.respond(this.client, {
        requestBytes: body.length,
        build: async () => scheduler.call(this.client, 'handle', execute) as Promise<string | Buffer>,
        send: (result) => this.#respond(result),
      })
    } else {
      this.#respond(await execute())
    }
  }

  #prepareRequest(target: Target, rawOptions: unknown, body: string): CallRequest {
    const options = parseOptions(target, rawOptions)
    const { typed, stale: isStale = false, holdMs = 0, position } = options
    const codec = typed ? typedJson : plainJson
    const idempotency = toIdempotency(options)

    // A long poll gives up its slot, or it could stop the connection from reading the very call it waits for.
    if (holdMs > 0) this.#releaseSlot()

    return {
      peer: this,
      codec,
      body: parseBody(codec, body, this.#bodySize),
      bodySize: this.#bodySize,
      isStale,
      holdMs,
      idempotency,
      position,
    }
  }

  #respond(result: CallResult): void {
    if (result instanceof Readable) {
      this.#startStream(result)
      return
    }
    if (this.isClosed) return

    const { outbox } = this.#connection
    if (result.length <= shortResponseLengthMax) {
      outbox.send(this.#finishResponse(result.toString()))
    } else {
      this.#setChunk(result)
      outbox.add(this)
      this.#reportMemory()
    }
  }

  #respondWithError(error: unknown): void {
    const failure = this.#connection.options.failures.describe(error)

    let json: string
    try {
      json = JSON.stringify(formatFailure(failure))
    } catch (serializationError) {
      // The error's details cannot be serialized, so report that bug instead.
      this.#respondWithError(serializationError)
      return
    }

    this.#status = failure.status
    this.#respond(json)
  }

  #startStream(stream: Readable): void {
    if (this.isClosed) {
      stream.destroy()
      return
    }

    const { outbox, options } = this.#connection
    const scheduleSend = (): void => {
      if (!this.isClosed) outbox.add(this)
      this.#reportMemory()
    }
    stream.on('readable', scheduleSend)
    stream.on('close', scheduleSend)
    stream.on('error', (error) => options.failures.log.error(error))

    this.#stream = stream
    this.#closeListeners.push(() => this.#recordMetrics())
    outbox.send(formatMessage(['stream', this.#id]))

    // A stream can stay open indefinitely, so it does not count as a running call.
    this.#releaseSlot()
  }

  /** Closes the call and returns the response's final message, which the caller must send. */
  #finishResponse(body: string): string {
    this.#recordMetrics()
    this.close()
    return formatMessage(['response', this.#id, this.#status], body)
  }

  #recordMetrics(): void {
    const durationMs = performance.now() - this.#startMs
    this.#connection.options.observe('POST', this.#route, this.#status, durationMs)
  }

  get #isChunkSent(): boolean {
    return this.#chunkOffset === this.#chunk.length
  }

  #setChunk(chunk: string | Buffer): void {
    this.#chunk = chunk
    this.#chunkBytes = typeof chunk === 'string' ? measureBytes(chunk) : 0
    this.#chunkOffset = 0
  }

  /** Consumes the next part, reading from the stream if necessary. The part is empty if there is no data. */
  #takePart(): string | Buffer {
    if (this.#isChunkSent) this.#setChunk(readChunk(this.#stream))

    const part = cutPart(this.#chunk, this.#chunkOffset, partLengthMax)
    this.#chunkOffset += part.length
    return part
  }

  /** Reports how much output the call holds. If the node is over its memory limit, the call may close. */
  #reportMemory(): void {
    const ownBytes = this.#chunkBytes + (this.#stream?.readableLength ?? 0)
    const sharedBuffer = typeof this.#chunk === 'string' ? null : this.#chunk
    this.client.setResponseMemory(ownBytes, sharedBuffer)
  }
}

/**
 * Represents a call to the scheduler, to memory accounting and to backpressure. Every call has its own
 * holder, so evicting one to free memory closes only that call and leaves the connection open.
 */
class CallHolder implements Holder, Responder {
  client: string
  isOpen = true
  readonly stalledMs = 10_000

  /** Lower than the default, because thousands of responses may share one connection's kernel buffer. */
  readonly longBytes = 4 * 1024

  readonly #call: WebSocketCall
  readonly #memory: CallMemory

  constructor(call: WebSocketCall, { client, options }: WebSocketConnection) {
    this.client = client
    this.#call = call
    this.#memory = options.memory
  }

  setResponseMemory(bytes: number, response: Buffer | null = null): void {
    if (this.isOpen) this.#memory.set(this, bytes, response)
  }

  disconnect(): void {
    this.#call.end()
  }
}

/** @throws {RequestError} `bad-request` if an option is malformed, or the operation does not support it */
function parseOptions(target: Target, rawOptions: unknown): z.output<typeof callOptions> {
  const { data: options, error } = callOptions.safeParse(rawOptions ?? {})
  if (error !== undefined) {
    throw new RequestError(400, 'bad-request', describeIssues('options', error.issues).message)
  }

  const { stale, holdMs = 0 } = options
  if (stale && target.newest.kind !== 'queries') throw unsupportedOptionError(target, 'stale')
  if (holdMs > 0 && !target.waits) throw unsupportedOptionError(target, 'holdMs')

  return options
}

function unsupportedOptionError({ path }: Target, option: string): RequestError {
  return new RequestError(400, 'bad-request', `${path} does not have the option ${option}`)
}

function noSuchRouteError(path: string): RequestError {
  return new RequestError(
    404,
    'no-such-route',
    `There is no operation ${path.slice(0, quotedPathLengthMax)} here; see GET /openapi.json and /admin/openapi.json`,
  )
}
