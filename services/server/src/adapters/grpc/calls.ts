// Defines how a service describes its RPC methods, and runs their calls independently of the transport.
// grpc.ts serves the methods over HTTP/2, and over-http.ts lets a service offer them on its own HTTP routes.
// Either way, a call is subject to the same access checks, limits and auditing as an ordinary operation.
//
// Work that runs "in the client's turn" goes through the node's `FairScheduler`, which shares CPU time among
// clients.

import type { Identity } from '@quorate/client'
import { type Commands, type Machine, QuorateError } from '@quorate/core'
import { checkRule, type Role, type Rule } from '../../access/rules.ts'
import { callerOf } from '../../access/users.ts'
import { type AuditedRequest, type AuditRule, type AuditTrail, findAuditRule } from '../../dispatch/audit.ts'
import type { DispatcherOptions } from '../../dispatch/dispatcher.ts'
import {
  type CountedPeer,
  countOldState,
  estimateInputBytes,
  reserveCall,
} from '../../overload/call-sizes.ts'
import type { Sender } from '../../overload/command-window.ts'
import { clientName, type Stage } from '../../overload/fair-scheduler.ts'
import type { JsonSize } from '../../overload/json-values.ts'
import type { ServiceNode } from '../../service/service-node.ts'

/** The status codes of gRPC: https://grpc.io/docs/guides/status-codes/ */
export const rpcCodes = {
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const

/** The HTTP status for each gRPC code. Codes that are not listed map to 500. */
const httpStatuses: { readonly [Code in keyof typeof rpcCodes]?: number } = {
  cancelled: 499,
  invalidArgument: 400,
  notFound: 404,
  permissionDenied: 403,
  resourceExhausted: 429,
  failedPrecondition: 400,
  outOfRange: 400,
  unimplemented: 501,
  unavailable: 503,
  unauthenticated: 401,
}

/** The failure of a call, as its client receives it. */
export class RpcError extends Error {
  override readonly name = 'RpcError'
  readonly code: number

  /** The HTTP status that corresponds to `code`. */
  readonly status: number

  constructor(code: keyof typeof rpcCodes, message: string) {
    super(message)
    this.code = rpcCodes[code]
    this.status = httpStatuses[code] ?? 500
  }
}

/** The headers of a request, which gRPC calls its metadata. */
export type RpcMetadata = Readonly<Record<string, string | string[] | undefined>>

/** One call, as its method sees it. */
export interface RpcCall<M extends Machine = Machine> {
  readonly identity: Identity

  /**
   * Submits commands on behalf of the caller, queued fairly with those of other clients. They have no
   * idempotency key.
   */
  readonly submit: Commands<M>

  /**
   * Marks the call as long-lived. Returns a signal that fires when the client disconnects, or when this node
   * shuts down or loses its majority. From now on, the call counts as one of the client's streams.
   *
   * @throws {RequestError} `too-many-streams`
   * @throws {QuorateError} `Overloaded`
   */
  hold(): AbortSignal

  /** Runs a task in the client's turn. Use it for all work after an `await`. */
  schedule<Result>(task: () => Result): Result | Promise<Result>

  /**
   * Reserves additional memory for the call until the returned function is called.
   *
   * @throws {QuorateError} `Overloaded`
   */
  reserve(bytes: number): () => void

  /** Charges the call for holding on to the current state. See `RouteHost.keepState`. */
  keepState(): void
}

/**
 * A response, or a function that builds a potentially long one. The function runs in the client's turn, and
 * runs again if the client was not ready for the response, so it must not have side effects.
 */
type RpcResult<Response> = Response | (() => Response | Promise<Response>)

/**
 * A short response in a stream, or a function that builds the next response and returns `null` if there is
 * none. The function runs once, in the client's turn. Use it for long responses, which a paused generator
 * would keep in memory.
 */
export type StreamItem<Response = object> = Response | (() => Response | null)

/**
 * A method's access rule. Methods for operators require an identity that is not restricted to name prefixes.
 * All other methods must check the names that they access themselves.
 */
export interface RpcRule<Request = never> {
  /** The minimum role, or `null` for a public method, which must not use `call.identity`. */
  readonly role: Role | null

  /** Returns the role that a particular request requires. Only for unary methods. Default: `role`. */
  roleOf?(request: Request): Role

  /** Enables auditing for calls that require an operator. Returns the fields that may be logged. */
  audit?(request: Request): object
}

export type RpcMethod<Request = never, Response = object> = RpcRule<Request> & {
  /**
   * Overrides `RpcInterface.requestBytesMax`. Set a low limit if the method is public or long-lived, because
   * an open call keeps its request in memory.
   */
  readonly requestBytesMax?: number

  decode(bytes: Uint8Array): Request
  encode(response: Response): Uint8Array
} & (UnaryMethod<Request, Response> | StreamMethod<Request, Response>)

export interface UnaryMethod<Request = never, Response = object> {
  respond(request: Request, call: RpcCall): RpcResult<Response> | Promise<RpcResult<Response>>
}

export interface StreamMethod<Request = never, Response = object> {
  /** The node pulls the next item only when the client can receive it, and in the client's turn. */
  stream(requests: AsyncIterable<Request>, call: RpcCall): AsyncIterable<StreamItem<Response>>
}

export const toRule = (role: Role | null): Rule => ({
  role,
  prefixes: role === 'operator' ? 'unrestricted' : 'scoped',
})

export function toAuditRule({ audit }: RpcRule, role: Role | null): AuditRule | null {
  return audit === undefined ? null : findAuditRule(role, 'change')
}

/** The gRPC interface of a service. */
export interface RpcInterface {
  readonly node: Pick<ServiceNode, 'qualify' | 'submitCommand'>

  /**
   * @param path such as `/etcdserverpb.KV/Put`
   * @throws {RpcError} if there is no such method, or this node cannot serve a call with this metadata now
   */
  find(path: string, metadata: RpcMetadata): RpcMethod

  /** Returns the size of the largest request that the node reads. */
  requestBytesMax(): number

  /** Translates any error for the client. Returns `null` for a bug, which the node logs. */
  explain(error: unknown, metadata: RpcMetadata): RpcError | null
}

/** The client of a call, as its adapter knows it. */
export interface RpcPeer extends CountedPeer {
  disconnect(): void

  /** Called once the call has reserved `bytes`, so that the adapter does not count them twice. */
  onReserved?(): void
}

type RpcOptions = Pick<
  DispatcherOptions,
  'audit' | 'memory' | 'openCalls' | 'replica' | 'scheduler' | 'window'
>

/** A node, as its remote procedure calls see it. */
export interface RpcHost {
  /** `null` unless the service speaks gRPC. */
  served: RpcInterface | null

  readonly options: RpcOptions

  /**
   * Maximum size of a response. It is only a fraction of the memory for calls, because a response briefly
   * exists as objects, strings and bytes at the same time.
   */
  readonly responseBytesMax: number
}

export const createRpcHost = (options: RpcOptions): RpcHost => ({
  served: null,
  options,
  responseBytesMax: Math.floor(options.memory.bytesMax / 4),
})

/** Implements `RpcCall.hold`: counts the call as one of the identity's streams until it closes (C6.2). */
function holdCall({ memory, openCalls }: RpcOptions, identity: string, peer: RpcPeer): AbortSignal {
  if (peer.isClosed) return AbortSignal.abort(cancelledError())

  const controller = new AbortController()
  const fail = (error: Error): void => controller.abort(error)
  const unregister = openCalls.add(identity, { kind: 'stream', fail, end: () => fail(shutdownError()) })
  peer.onClose(() => {
    unregister()
    fail(cancelledError())
  })

  const inputBytes = 0
  const releaseOnClose = reserveCall(memory, peer, inputBytes, 'long-lived')
  releaseOnClose?.()
  peer.onReserved?.()

  return controller.signal
}

/** Turns `call.submit.name(input)` into `call.submitCommand('name', input)`. */
const submitProxyHandler: ProxyHandler<AdmittedCall> = {
  get: (call, name) => (input: unknown) => call.submitCommand(name as string, input),
}

/**
 * A call whose client is authenticated. Its adapter calls `respond` or `stream`, and reports its own errors
 * with `fail`.
 */
export class AdmittedCall implements RpcCall, Sender {
  readonly identity: Identity

  readonly #rpc: RpcHost
  readonly #request: AuditedRequest
  readonly #peer: RpcPeer

  /** Set by `#authorize`: first in the constructor, and again if the request requires another role. */
  #trail!: AuditTrail

  /** `null` until the method calls `hold`. */
  #holdSignal: AbortSignal | null = null

  /** @throws {RequestError} `forbidden` */
  constructor(rpc: RpcHost, method: RpcRule, request: AuditedRequest, peer: RpcPeer) {
    this.identity = request.identity
    this.#rpc = rpc
    this.#request = request
    this.#peer = peer

    this.#authorize(method, method.role)
  }

  get submit(): RpcCall['submit'] {
    return new Proxy(this, submitProxyHandler) as never
  }

  submitCommand(name: string, input: unknown): Promise<unknown> {
    const { node } = this.#rpc.served as RpcInterface

    // A long-lived call may have to clean up after its client has disconnected, for example to leave a queue.
    // Its commands therefore come from a sender that never closes.
    const sender = this.#holdSignal === null ? this : createDetachedSender(this.identity)

    return this.#rpc.options.window.run(sender, node.qualify(name), (onApplied) =>
      node.submitCommand(name, input, { caller: callerOf(this.identity), onApplied }),
    )
  }

  get isClosed(): boolean {
    return this.#peer.isClosed
  }

  onClose(listener: () => void): () => void {
    return this.#peer.onClose(listener)
  }

  hold(): AbortSignal {
    this.#holdSignal ??= holdCall(this.#rpc.options, this.identity.name, this.#peer)
    return this.#holdSignal
  }

  schedule<Result>(task: () => Result, stage: Stage = 'begin'): Result | Promise<Result> {
    return this.#rpc.options.scheduler.call(this.#peer.client, stage, task)
  }

  reserve(bytes: number): () => void {
    return this.#rpc.options.memory.reserve(clientName(this.#peer.client), bytes)
  }

  keepState(): void {
    const { memory, replica } = this.#rpc.options
    countOldState(memory, replica, this.#peer)
  }

  /** Runs a unary method. Call this in the client's turn. */
  async respond(
    method: RpcRule & UnaryMethod,
    request: never,
    requestSize: JsonSize,
  ): Promise<RpcResult<object>> {
    const role = method.roleOf?.(request) ?? method.role
    if (role !== method.role) this.#authorize(method, role)

    let releaseOnClose: (() => void) | null = null
    try {
      releaseOnClose = this.#start(method, role, request, requestSize)
      const result = await method.respond(request, this)
      this.#trail.end(200)
      return result
    } catch (error) {
      this.fail(error)
      throw error
    } finally {
      releaseOnClose?.()
    }
  }

  /**
   * Runs a streaming method to completion. The audit log records success with the first item.
   *
   * @param requestSize size of the requests that the adapter has already read
   * @param send resolves once the client can receive the next response or has disconnected. It must not
   * retain the response
   */
  async stream(
    method: RpcRule & StreamMethod,
    requests: AsyncIterable<never>,
    requestSize: JsonSize,
    send: (response: object) => Promise<void>,
  ): Promise<void> {
    const items = method.stream(requests, this)[Symbol.asyncIterator]()
    const sendItem = (item: StreamItem): Promise<void> | null => {
      const response: object | null = typeof item === 'function' ? item() : item
      this.#trail.end(200)
      return response === null ? null : send(response)
    }

    try {
      // A stream has no single request to show in the audit log.
      const releaseOnClose = this.#start(method, method.role, undefined as never, requestSize)
      releaseOnClose?.()

      while (!this.#peer.isClosed) {
        const { done, value } = await this.schedule(() => items.next())
        if (done) return

        await this.schedule(() => (this.#peer.isClosed ? null : sendItem(value)), 'encode')
      }
      throw cancelledError()
    } catch (error) {
      this.fail(error)
      throw error
    } finally {
      await items.return?.()
    }
  }

  /** Records the error in the audit log, unless the call's status has already been logged. */
  fail(error: unknown): void {
    const rpcError = this.#rpc.served?.explain(error, {})
    this.#trail.end(rpcError?.status ?? 500)
  }

  #authorize(method: RpcRule, role: Role | null): void {
    this.#trail = this.#rpc.options.audit.follow(() => this.#request, toAuditRule(method, role))

    try {
      checkRule(this.identity, toRule(role))
    } catch (error) {
      this.fail(error)
      throw error
    }
  }

  /** Logs the start of the call and reserves memory for its input. See `reserveCall` for the result. */
  #start(method: RpcRule, role: Role | null, request: never, requestSize: JsonSize): (() => void) | null {
    const rule = toAuditRule(method, role)
    const loggedInput = (rule && method.audit?.(request)) ?? {}
    this.#trail.start(rule && { ...rule, fields: Object.keys(loggedInput) }, () => loggedInput)

    return reserveCall(this.#rpc.options.memory, this.#peer, estimateInputBytes(requestSize), 'short-lived')
  }
}

function createDetachedSender(identity: Identity): Sender {
  return { identity, isClosed: false, onClose: () => () => {} }
}

const cancelledError = (): RpcError => new RpcError('cancelled', 'The client has cancelled the call')

const shutdownError = (): QuorateError =>
  new QuorateError('Closed', 'This node is shutting down', { outcome: 'unapplied' })
