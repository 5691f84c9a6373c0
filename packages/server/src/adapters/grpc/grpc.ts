// gRPC over HTTP/2: https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md
//
// The rules of HTTP hold here, too: each call is authenticated, each of its steps waits for the client's
// turn, and the bytes that it keeps count in the node's memory for calls. `node:http2` needs half the CPU
// time of a gRPC library.

import type { ServerHttp2Stream } from 'node:http2'
import { constants, createServer, type IncomingHttpHeaders, type ServerHttp2Session } from 'node:http2'
import type { Socket } from 'node:net'
import { TransientMap } from '@quorate/client/internal'
import { QuorateError } from '@quorate/core'
import { type Admission, anonymous, readToken } from '../../access/admission.ts'
import type { Backpressure } from '../../overload/backpressure.ts'
import type { CallMemory } from '../../overload/call-memory.ts'
import { nameAdmitted } from '../../overload/clients.ts'
import type { FairScheduler, Stage } from '../../overload/fair-scheduler.ts'
import type { JsonSize } from '../../overload/json-values.ts'
import type { Log } from '../../overload/log-limits.ts'
import { cutHttp2Frames, PacedSocket } from '../../overload/paced-socket.ts'
import { AdmittedCall, RpcError, type RpcHost, type RpcInterface, type RpcMethod } from './calls.ts'
import { Exchange, ExchangePeer } from './exchange.ts'

export interface GrpcOptions {
  readonly rpc: RpcHost
  readonly admission: Admission
  readonly scheduler: FairScheduler
  readonly memory: CallMemory
  readonly backpressure: Backpressure
  readonly log: Log
  /** How long a call or a connection without an identity may make no progress, in milliseconds. */
  readonly unreadMs: number
  /** @throws the reason why this connection may not be used */
  checkConnection(socket: Socket): void
}

/** Calls at the same time on one connection: before the first call with an identity, and after it. */
const callsMax = { unknown: 100, known: 1_000 }

/** A connection is closed after this many calls in a row without a valid credential. */
const rejectionsMax = 100

interface Connection {
  readonly socket: Socket
  readonly session: ServerHttp2Session
  readonly address: string
  readonly openedMs: number
  readonly paced: PacedSocket
  readonly uploads: Set<Exchange>
  isKnown: boolean
  rejections: number
}

export class GrpcServer {
  readonly #options: GrpcOptions
  readonly #server = createServer({
    settings: { maxConcurrentStreams: callsMax.unknown, maxHeaderListSize: 16 * 1024 },
    // In megabytes. With the default of 10, one unread response makes good calls fail. The memory for calls
    // is our limit.
    maxSessionMemory: 4_096,
  })
  readonly #connections = new Set<Connection>()
  readonly #exchanges = new TransientMap<Exchange, true>()
  readonly #timer: NodeJS.Timeout

  constructor(options: GrpcOptions) {
    this.#options = options
    this.#timer = setInterval(() => this.#endStalled(), options.unreadMs / 4).unref()
  }

  /** Takes over a connection that speaks HTTP/2. */
  serve(socket: Socket): void {
    // A client whose host has died would otherwise keep its watches for ever.
    socket.setKeepAlive(true, 30_000)
    socket.allowHalfOpen = false
    const paced = new PacedSocket(socket, this.#options.scheduler, this.#options.memory, cutHttp2Frames())
    this.#server.once('session', (session) => {
      const address = socket.remoteAddress ?? 'socket'
      const connection = {
        socket,
        paced,
        uploads: new Set<Exchange>(),
        session,
        address,
        openedMs: performance.now(),
        isKnown: false,
        rejections: 0,
      }
      this.#connections.add(connection)
      socket.once('close', () => this.#connections.delete(connection))
      session.on('stream', (stream, headers) => this.#accept(connection, stream, copyToHeap(headers)))
    })
    this.#server.emit('connection', paced)
  }

  /** Tells all clients to go elsewhere. Open calls get `deadlineMs` to end. */
  close(deadlineMs: number): void {
    clearInterval(this.#timer)
    for (const { session } of this.#connections) session.close()
    const destroy = (): void => {
      for (const { socket } of this.#connections) socket.destroy()
    }
    setTimeout(destroy, deadlineMs).unref()
  }

  #accept(connection: Connection, stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    // An error closes the stream, and concerns only its client.
    stream.on('error', () => {})
    if (
      headers[':method'] !== 'POST' ||
      !/^application\/grpc(\+proto)?$/.test(headers['content-type'] ?? '')
    ) {
      this.#noteRejection(connection)
      stream.close(constants.NGHTTP2_HTTP_1_1_REQUIRED)
      return
    }
    const { rpc, scheduler, memory } = this.#options
    const served = rpc.served as RpcInterface
    const exchange = new Exchange(stream, headers, connection, memory)
    this.#exchanges.set(exchange, true)
    exchange.onEnd(() => this.#exchanges.delete(exchange))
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
    if (exchange.isOver) return
    const [method, call] = await this.#admit(connection, exchange, headers, served)
    try {
      await this.#serveCall(exchange, method, call, served)
    } catch (error) {
      call.fail(error)
      throw error
    }
  }

  async #serveCall(exchange: Exchange, method: RpcMethod, call: AdmittedCall, served: RpcInterface) {
    const { scheduler, backpressure } = this.#options
    const bytesMax = method.requestBytesMax ?? served.requestBytesMax()
    const decode = (bytes: Buffer): never => {
      try {
        return method.decode(bytes)
      } catch (error) {
        // The limits of a request are part of the state, which a replica that starts over lacks.
        if (error instanceof RpcError || error instanceof QuorateError) throw error
        throw new RpcError('internal', `The request cannot be decoded: ${(error as Error).message}`)
      }
    }
    if ('respond' in method) {
      const bytes = await exchange.readOnly(bytesMax)
      // The client may have gone, or its credential may have been revoked, while the call waited for its
      // turn.
      const step = <Result>(stage: Stage, run: () => Result) =>
        scheduler.call(exchange, stage, () => {
          if (!exchange.isOpen) throw new RpcError('cancelled', 'The call has ended')
          return run()
        })
      const result = await step('handle', () => {
        const request = decode(bytes)
        return call.respond(method, request, measureRequest(bytes, request))
      })
      if (typeof result !== 'function') return step('encode', () => exchange.finish(method.encode(result)))
      return backpressure.respond(exchange, {
        requestBytes: bytes.length,
        async build(mustWait) {
          const response: object = await step('handle', () => result())
          return step('encode', () => {
            // Responses that are encoded only to be dropped would be hundreds of megabytes of garbage.
            const lengthMin = countBufferBytes(response)
            return mustWait(lengthMin) ? lengthMin : method.encode(response)
          })
        },
        send: (message) => void exchange.finish(message),
      })
    }
    async function* requests(): AsyncIterable<never> {
      for (let bytes = await exchange.read(bytesMax); bytes !== null; bytes = await exchange.read(bytesMax)) {
        yield await scheduler.call(exchange, 'begin', () => decode(bytes))
      }
    }
    await call.stream(method, requests(), noSize, (response) => exchange.write(method.encode(response)))
    await exchange.finish(null)
  }

  async #admit(
    connection: Connection,
    exchange: Exchange,
    headers: IncomingHttpHeaders,
    served: RpcInterface,
  ): Promise<[RpcMethod, AdmittedCall]> {
    const { rpc, admission, checkConnection } = this.#options
    const { socket, session, address } = connection
    const path = headers[':path'] ?? ''
    this.#noteRejection(connection)
    checkConnection(socket)
    const method = served.find(path, headers)
    const request = { from: address, method: 'gRPC', url: path }
    const peer = new ExchangePeer(exchange)
    if (method.role === null) {
      connection.rejections -= 1
      return [method, new AdmittedCall(rpc, method, { ...request, identity: anonymous }, peer)]
    }
    // python-etcd3 sends its token twice, and Node.js joins both with a comma and a space.
    const token = readToken(`${headers['token'] ?? headers.authorization ?? ''}`.split(', ')[0])
    const { identity, watch } = await admission.admit(socket, token, true)
    const cutOff = (error: Error): void =>
      exchange.fail(served.explain(error, headers) ?? new RpcError('unauthenticated', error.message))
    if (watch !== undefined) exchange.onEnd(watch(cutOff))
    connection.rejections = 0
    connection.paced.client = nameAdmitted(identity, address)
    if (!connection.isKnown && !session.destroyed) session.settings({ maxConcurrentStreams: callsMax.known })
    connection.isKnown = true
    return [method, new AdmittedCall(rpc, method, { ...request, identity }, peer)]
  }

  /**
   * Each call counts as rejected until it has an identity. So many concurrent calls need a connection that
   * has had one.
   */
  #noteRejection(connection: Connection): void {
    connection.rejections += 1
    if (connection.rejections > rejectionsMax + (connection.isKnown ? callsMax.known : 0)) {
      connection.session.close()
    }
  }

  #endStalled(): void {
    const beforeMs = performance.now() - this.#options.unreadMs
    for (const exchange of this.#exchanges.keys()) {
      if (exchange.stalledSinceMs < beforeMs) exchange.disconnect()
    }
    // A session that is destroyed would wait for its client to read, and so keep its socket.
    for (const { isKnown, openedMs, socket } of this.#connections) {
      if (!isKnown && openedMs < beforeMs) socket.destroy()
    }
  }
}

/**
 * Node.js keeps the values of headers outside of the heap. The process keeps such memory once it is freed,
 * and the heap cannot use it. So a flood of long headers would leave the node larger for good.
 */
const copyToHeap = (headers: IncomingHttpHeaders): IncomingHttpHeaders => JSON.parse(JSON.stringify(headers))

const noSize: JsonSize = { bytes: 0, values: 0 }

/** Counting the values of a shorter request costs more than it could save. */
const shortRequestBytes = 256

const measureRequest = ({ length }: Buffer, decoded: unknown): JsonSize =>
  length < shortRequestBytes ? noSize : { bytes: length, values: countValues(decoded) }

function countValues(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 1
  return Object.values(value).reduce((sum: number, each) => sum + countValues(each), 1)
}

/** Returns the total length of the byte arrays in a message. */
function countBufferBytes(value: unknown): number {
  if (value instanceof Uint8Array) return value.length
  if (typeof value !== 'object' || value === null) return 0
  return Object.values(value).reduce((sum: number, each) => sum + countBufferBytes(each), 0)
}
