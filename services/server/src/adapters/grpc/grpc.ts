// Serves gRPC over HTTP/2: https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md
//
// Calls get the same protection as HTTP requests: each one is authenticated, its steps are scheduled fairly
// among clients, and its buffers count toward the node's memory for calls. We use `node:http2` directly
// because it needs half the CPU time of a gRPC library.

import type { ServerHttp2Stream } from 'node:http2'
import { constants, createServer, type IncomingHttpHeaders, type ServerHttp2Session } from 'node:http2'
import type { Socket } from 'node:net'
import { QuorateError } from '@quorate/core'
import { TransientMap } from '@quorate/util'
import { type Admission, anonymous, readToken } from '../../access/admission.ts'
import { credentialEnds } from '../../access/identities.ts'
import type { Backpressure } from '../../overload/backpressure.ts'
import type { CallMemory } from '../../overload/call-memory.ts'
import { nameAdmitted } from '../../overload/clients.ts'
import type { FairScheduler, Stage } from '../../overload/fair-scheduler.ts'
import type { JsonSize } from '../../overload/json-values.ts'
import type { Log } from '../../overload/log-limits.ts'
import { cutHttp2Frames, PacedSocket } from '../../overload/paced-socket.ts'
import {
  AdmittedCall,
  RpcError,
  type RpcHost,
  type RpcInterface,
  type RpcMethod,
  type StreamMethod,
  type UnaryMethod,
} from './calls.ts'
import { Exchange, ExchangePeer } from './exchange.ts'

export interface GrpcOptions {
  readonly rpc: RpcHost
  readonly admission: Admission
  readonly scheduler: FairScheduler
  readonly memory: CallMemory
  readonly backpressure: Backpressure
  readonly log: Log

  /** Timeout for a call whose client makes no progress, and for a connection that never authenticates. */
  readonly unreadMs: number

  /** Throws if the connection may not be used. */
  checkConnection(socket: Socket): void
}

/** Maximum number of concurrent calls on a connection, before and after its first authenticated call. */
const callsMax = { anonymous: 100, authenticated: 1_000 }

/** A connection is closed after this many consecutive calls without a valid credential. */
const unauthenticatedCallsMax = 100

const keepAliveDelayMs = 30_000

/** For a request below this size, counting the values costs more than it could save. */
const shortRequestBytes = 256

const noSize: JsonSize = { bytes: 0, values: 0 }

interface Connection {
  readonly socket: Socket
  readonly session: ServerHttp2Session
  readonly address: string
  readonly openedMs: number
  readonly paced: PacedSocket
  readonly uploads: Set<Exchange>
  hasAuthenticated: boolean

  /** Calls since the last successful authentication, not counting those to public methods. */
  unauthenticatedCalls: number
}

export class GrpcServer {
  readonly #options: GrpcOptions
  readonly #server = createServer({
    settings: { maxConcurrentStreams: callsMax.anonymous, maxHeaderListSize: 16 * 1024 },
    // In megabytes. With the default of 10, a single unread response makes unrelated calls fail, so we rely
    // on `CallMemory` for the limit instead.
    maxSessionMemory: 4_096,
  })
  readonly #connections = new Set<Connection>()
  readonly #exchanges = new TransientMap<Exchange, true>()
  readonly #stallTimer: NodeJS.Timeout

  constructor(options: GrpcOptions) {
    this.#options = options
    this.#stallTimer = setInterval(() => this.#disconnectStalled(), options.unreadMs / 4).unref()
  }

  /** Takes over a connection that speaks HTTP/2. */
  serve(socket: Socket): void {
    // A client whose host has died would otherwise keep its watches forever.
    socket.setKeepAlive(true, keepAliveDelayMs)
    socket.allowHalfOpen = false
    const paced = new PacedSocket(socket, this.#options.scheduler, this.#options.memory, cutHttp2Frames())

    // The server emits `session` synchronously in response to the `connection` event below.
    this.#server.once('session', (session) => {
      const address = socket.remoteAddress ?? 'socket'
      const connection = {
        socket,
        paced,
        uploads: new Set<Exchange>(),
        session,
        address,
        openedMs: performance.now(),
        hasAuthenticated: false,
        unauthenticatedCalls: 0,
      }

      this.#connections.add(connection)
      socket.once('close', () => this.#connections.delete(connection))
      session.on('stream', (stream, headers) => this.#accept(connection, stream, copyToHeap(headers)))
    })
    this.#server.emit('connection', paced)
  }

  /** Sends GOAWAY to all clients, and gives open calls `deadlineMs` to finish. */
  close(deadlineMs: number): void {
    clearInterval(this.#stallTimer)
    for (const { session } of this.#connections) session.close()

    const destroy = (): void => {
      for (const { socket } of this.#connections) socket.destroy()
    }
    setTimeout(destroy, deadlineMs).unref()
  }

  #accept(connection: Connection, stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    // Ignore errors, which close the stream and affect only its client.
    stream.on('error', () => {})

    if (!isGrpcRequest(headers)) {
      this.#countUnauthenticatedCall(connection)
      stream.close(constants.NGHTTP2_HTTP_1_1_REQUIRED)
      return
    }

    const { rpc, scheduler, memory } = this.#options
    const served = rpc.served as RpcInterface
    const exchange = new Exchange(stream, headers, connection, memory)
    this.#exchanges.set(exchange, true)
    exchange.onDispose(() => this.#exchanges.delete(exchange))

    scheduler.run(connection.paced.client, 'begin', () => {
      this.#run(connection, exchange, headers, served).catch((error) => {
        const explained = error instanceof RpcError ? error : served.explain(error, headers)
        if (explained === null) this.#options.log.error(error)
        exchange.fail(
          explained ?? new RpcError('internal', 'Internal error. The log of this node has the details'),
        )
      })
    })
  }

  async #run(connection: Connection, exchange: Exchange, headers: IncomingHttpHeaders, served: RpcInterface) {
    if (exchange.isDisposed) return

    const { method, call } = await this.#admit(connection, exchange, headers, served)
    try {
      await this.#serveCall(exchange, method, call, served)
    } catch (error) {
      call.fail(error)
      throw error
    }
  }

  #serveCall(exchange: Exchange, method: RpcMethod, call: AdmittedCall, served: RpcInterface) {
    const bytesMax = method.requestBytesMax ?? served.requestBytesMax()
    return 'respond' in method
      ? this.#serveUnary(exchange, method, call, bytesMax)
      : this.#serveStream(exchange, method, call, bytesMax)
  }

  async #serveUnary(
    exchange: Exchange,
    method: RpcMethod & UnaryMethod,
    call: AdmittedCall,
    bytesMax: number,
  ) {
    const bytes = await exchange.readSingle(bytesMax)
    const result = await this.#runStep(exchange, 'handle', () => {
      const request = decodeRequest(method, bytes)
      return call.respond(method, request, measureRequest(bytes, request))
    })

    if (typeof result !== 'function') {
      return this.#runStep(exchange, 'encode', () => exchange.finish(method.encode(result)))
    }

    // The method returned a function because its response may be long, which calls for backpressure.
    return this.#options.backpressure.respond(exchange, {
      requestBytes: bytes.length,
      build: async (mustWait) => {
        const response: object = await this.#runStep(exchange, 'handle', () => result())

        return this.#runStep(exchange, 'encode', () => {
          // Encoding responses only to drop them would create hundreds of megabytes of garbage.
          const mayHaveToWait = mustWait(Number.POSITIVE_INFINITY)
          const lengthMin = mayHaveToWait ? countContentBytes(response) : 0
          return mustWait(lengthMin) ? lengthMin : method.encode(response)
        })
      },
      send: (message) => void exchange.finish(message),
    })
  }

  /** Runs one step of a unary call in its client's turn. */
  #runStep<Result>(exchange: Exchange, stage: Stage, step: () => Result): Result | Promise<Result> {
    return this.#options.scheduler.call(exchange, stage, () => {
      // While the step was queued, the client may have disconnected or lost its credential.
      if (!exchange.isOpen) throw new RpcError('cancelled', 'The call has ended')
      return step()
    })
  }

  async #serveStream(
    exchange: Exchange,
    method: RpcMethod & StreamMethod,
    call: AdmittedCall,
    bytesMax: number,
  ) {
    const requests = this.#readRequests(exchange, method, bytesMax)
    await call.stream(method, requests, noSize, (response) => exchange.write(method.encode(response)))
    await exchange.finish(null)
  }

  async *#readRequests(exchange: Exchange, method: RpcMethod, bytesMax: number): AsyncIterable<never> {
    for (;;) {
      const bytes = await exchange.read(bytesMax)
      if (bytes === null) return

      yield await this.#options.scheduler.call(exchange, 'begin', () => decodeRequest(method, bytes))
    }
  }

  /** Looks up the method, and authenticates the call unless the method is public. */
  async #admit(
    connection: Connection,
    exchange: Exchange,
    headers: IncomingHttpHeaders,
    served: RpcInterface,
  ): Promise<{ method: RpcMethod; call: AdmittedCall }> {
    const { rpc, admission, checkConnection } = this.#options
    const { socket, session, address } = connection
    const path = headers[':path'] ?? ''

    this.#countUnauthenticatedCall(connection)
    checkConnection(socket)

    const method = served.find(path, headers)
    const request = { from: address, method: 'gRPC', url: path }
    const peer = new ExchangePeer(exchange)
    if (method.role === null) {
      connection.unauthenticatedCalls -= 1
      return { method, call: new AdmittedCall(rpc, method, { ...request, identity: anonymous }, peer) }
    }

    const mayChange = true
    const { identity, watch } = await admission.admit(socket, findToken(headers), mayChange)
    const onCredentialLost = (error: Error): void =>
      exchange.fail(served.explain(error, headers) ?? new RpcError('unauthenticated', error.message))
    if (watch !== undefined) exchange.onDispose(watch(credentialEnds, onCredentialLost))

    connection.unauthenticatedCalls = 0
    connection.paced.client = nameAdmitted(identity, address)
    if (!connection.hasAuthenticated && !session.destroyed) {
      session.settings({ maxConcurrentStreams: callsMax.authenticated })
    }
    connection.hasAuthenticated = true

    return { method, call: new AdmittedCall(rpc, method, { ...request, identity }, peer) }
  }

  /**
   * Counts a call, and closes the connection if too many in a row have not authenticated. Calls count even
   * while their authentication is pending, so a connection that has authenticated before gets extra room for
   * its concurrent calls.
   */
  #countUnauthenticatedCall(connection: Connection): void {
    connection.unauthenticatedCalls += 1

    const pendingCallsMax = connection.hasAuthenticated ? callsMax.authenticated : 0
    if (connection.unauthenticatedCalls > unauthenticatedCallsMax + pendingCallsMax) {
      connection.session.close()
    }
  }

  #disconnectStalled(): void {
    const cutoffMs = performance.now() - this.#options.unreadMs
    for (const exchange of this.#exchanges.keys()) {
      if (exchange.stalledSinceMs < cutoffMs) exchange.disconnect()
    }

    // Destroy the socket directly, because a destroyed session would still wait for its client to read.
    for (const { hasAuthenticated, openedMs, socket } of this.#connections) {
      if (!hasAuthenticated && openedMs < cutoffMs) socket.destroy()
    }
  }
}

/**
 * Copies header values, which Node.js stores outside the heap. Once freed, such memory is neither returned to
 * the system nor available to the heap, so a flood of long headers would permanently enlarge the process.
 */
const copyToHeap = (headers: IncomingHttpHeaders): IncomingHttpHeaders => JSON.parse(JSON.stringify(headers))

function isGrpcRequest(headers: IncomingHttpHeaders): boolean {
  return headers[':method'] === 'POST' && /^application\/grpc(\+proto)?$/.test(headers['content-type'] ?? '')
}

function findToken(headers: IncomingHttpHeaders): string | undefined {
  const header = headers['token'] ?? headers.authorization ?? ''

  // python-etcd3 sends its token twice, and Node.js joins the copies with a comma and a space.
  const [firstValue] = `${header}`.split(', ')
  return readToken(firstValue)
}

/** The result is typed `never` because only the method knows its request type. */
function decodeRequest(method: RpcMethod, bytes: Buffer): never {
  try {
    return method.decode(bytes)
  } catch (error) {
    // Decoding reads limits from the state, which throws a `QuorateError` while the replica starts over.
    if (error instanceof RpcError || error instanceof QuorateError) throw error
    throw new RpcError('internal', `The request cannot be decoded: ${(error as Error).message}`)
  }
}

const measureRequest = ({ length }: Buffer, decoded: unknown): JsonSize =>
  length < shortRequestBytes ? noSize : { bytes: length, values: countValues(decoded) }

function countValues(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 1
  return Object.values(value).reduce((sum: number, field) => sum + countValues(field), 1)
}

/** Returns the total length of the byte arrays and strings in a message. */
function countContentBytes(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length
  if (typeof value !== 'object' || value === null) return 0

  let bytes = 0
  for (const field of Array.isArray(value) ? value : Object.values(value)) bytes += countContentBytes(field)
  return bytes
}
