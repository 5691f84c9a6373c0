// Remote procedure calls, as a service defines them. grpc.ts serves them over HTTP/2. A service can also
// offer the same methods in its own routes: see over-http.ts. Either way, a call has the checks, limits and
// audit of an operation.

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

/** HTTP statuses by the codes of gRPC. All others have 500. */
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
  /** Submits commands for the caller, in turn with those of other clients. They have no idempotency key. */
  readonly submit: Commands<M>
  /**
   * Returns a signal for a call that waits. It fires when the client has gone, and when this node shuts down
   * or loses its majority. From now on, the call counts as one of the client's streams.
   *
   * @throws {RequestError} `too-many-streams`
   * @throws {QuorateError} `Overloaded`
   */
  hold(): AbortSignal
  /** Runs a task in the client's turn. Use it for all work after an `await`. */
  inTurn<Result>(task: () => Result): Result | Promise<Result>
  /**
   * Counts further memory of the call, until the returned function is called.
   *
   * @throws {QuorateError} `Overloaded`
   */
  reserve(bytes: number): () => void
  /** As in `RouteHost`. */
  keepState(): void
}

/**
 * A response, or a function that builds one that may be long. The node calls the function in the client's
 * turn. It calls it again if the client could not take the response yet, so the function must change nothing.
 */
type RpcResult<Response> = Response | (() => Response | Promise<Response>)

/**
 * A short response of a stream, or a function that builds the next one, and may return `null` for none. The
 * node calls it once, in the client's turn. A generator would keep a long response in memory for as long as
 * it pauses.
 */
export type StreamItem<Response = object> = Response | (() => Response | null)

/**
 * A method's access rule. An operator's method needs an identity without prefixes. All others check their
 * names.
 */
export interface RpcRule<Request = never> {
  /** The lowest role; `null` if the method needs no credential. It must then not use `call.identity`. */
  readonly role: Role | null
  /** Returns the role for one request of a method that is no stream. Default: `role`. */
  roleOf?(request: Request): Role
  /** Audits the calls that need an operator. Returns what the log may show of a request. */
  audit?(request: Request): object
}

export type RpcMethod<Request = never, Response = object> = RpcRule<Request> & {
  /**
   * Replaces the limit of the interface. Set a low one if the method is public or waits, because calls keep
   * their requests.
   */
  readonly requestBytesMax?: number
  decode(bytes: Uint8Array): Request
  encode(response: Response): Uint8Array
} & (UnaryMethod<Request, Response> | StreamMethod<Request, Response>)

export interface UnaryMethod<Request = never, Response = object> {
  respond(request: Request, call: RpcCall): RpcResult<Response> | Promise<RpcResult<Response>>
}

export interface StreamMethod<Request = never, Response = object> {
  /** The node takes the next item only when the client can receive it, and in the client's turn. */
  stream(requests: AsyncIterable<Request>, call: RpcCall): AsyncIterable<StreamItem<Response>>
}

export const toRule = (role: Role | null): Rule => ({
  role,
  prefixes: role === 'operator' ? 'unrestricted' : 'scoped',
})

export const toAuditRule = ({ audit }: RpcRule, role: Role | null): AuditRule | null =>
  findAuditRule(role, audit !== undefined)

/** The gRPC interface of a service. */
export interface RpcInterface {
  readonly node: Pick<ServiceNode, 'qualify' | 'submitCommand'>
  /**
   * @param path such as `/etcdserverpb.KV/Put`
   * @throws {RpcError} there is no such method, or this node cannot serve a call with this metadata now
   */
  find(path: string, metadata: RpcMetadata): RpcMethod
  /** Returns the size of the largest request that the node reads. */
  requestBytesMax(): number
  /** Returns what the client is told of any error; `null` for a bug, which the node logs. */
  explain(error: unknown, metadata: RpcMetadata): RpcError | null
}

/** The client of a call, as its adapter knows it. */
export interface RpcPeer extends CountedPeer {
  disconnect(): void
  /** Called when the call has reserved `bytes`. */
  noteHold?(): void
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
   * Size of the longest response that a method may build. Its objects, strings and bytes exist side by side
   * for a moment.
   */
  readonly responseBytesMax: number
}

export const createRpcHost = (options: RpcOptions): RpcHost => ({
  served: null,
  options,
  responseBytesMax: Math.floor(options.memory.bytesMax / 4),
})

/**
 * Counts a call as a stream of an identity, until its peer closes (C6.2). Returns the signal of
 * `RpcCall.hold`.
 */
function holdCall({ memory, openCalls }: RpcOptions, identity: string, peer: RpcPeer): AbortSignal {
  if (peer.isClosed) return AbortSignal.abort(cancelled())
  const controller = new AbortController()
  const fail = (error: Error): void => controller.abort(error)
  const remove = openCalls.add(identity, { kind: 'stream', fail, end: () => fail(shuttingDown()) })
  peer.onClose(() => {
    remove()
    fail(cancelled())
  })
  reserveCall(memory, peer, 0, true)?.()
  peer.noteHold?.()
  return controller.signal
}

const submitters: ProxyHandler<AdmittedCall> = {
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
  #trail!: AuditTrail
  #signal: AbortSignal | null = null

  /** @throws {RequestError} `forbidden` */
  constructor(rpc: RpcHost, method: RpcRule, request: AuditedRequest, peer: RpcPeer) {
    this.identity = request.identity
    this.#rpc = rpc
    this.#request = request
    this.#peer = peer
    this.#check(method, method.role)
  }

  get submit(): RpcCall['submit'] {
    return new Proxy(this, submitters) as never
  }

  submitCommand(name: string, input: unknown): Promise<unknown> {
    const { node } = this.#rpc.served as RpcInterface
    // A call that has waited must be able to give up its place, also when its client has gone.
    const sender =
      this.#signal === null ? this : { identity: this.identity, isClosed: false, onClose: () => () => {} }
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
    this.#signal ??= holdCall(this.#rpc.options, this.identity.name, this.#peer)
    return this.#signal
  }

  inTurn<Result>(task: () => Result, stage: Stage = 'begin'): Result | Promise<Result> {
    return this.#rpc.options.scheduler.call(this.#peer.client, stage, task)
  }

  reserve(bytes: number): () => void {
    return this.#rpc.options.memory.reserve(clientName(this.#peer.client), bytes)
  }

  keepState(): void {
    const { memory, replica } = this.#rpc.options
    countOldState(memory, replica, this.#peer)
  }

  /** Call this in the client's turn. @param size that of the request */
  async respond(method: RpcRule & UnaryMethod, request: never, size: JsonSize): Promise<RpcResult<object>> {
    const role = method.roleOf?.(request) ?? method.role
    if (role !== method.role) this.#check(method, role)
    let release: (() => void) | null = null
    try {
      release = this.#start(method, role, request, size)
      const result = await method.respond(request, this)
      this.#trail.end(200)
      return result
    } catch (error) {
      this.fail(error)
      throw error
    } finally {
      release?.()
    }
  }

  /**
   * Runs a stream to its end. The audit gets its status with the first response.
   *
   * @param size that of the requests that the adapter has already read
   * @param send resolves when the client can receive the next response, or has gone. It must not keep the
   * response
   */
  async stream(
    method: RpcRule & StreamMethod,
    requests: AsyncIterable<never>,
    size: JsonSize,
    send: (response: object) => Promise<void>,
  ): Promise<void> {
    const items = method.stream(requests, this)[Symbol.asyncIterator]()
    const sendItem = (item: StreamItem): Promise<void> | null => {
      const response: object | null = typeof item === 'function' ? item() : item
      this.#trail.end(200)
      return response === null ? null : send(response)
    }
    try {
      this.#start(method, method.role, undefined as never, size)?.()
      while (!this.#peer.isClosed) {
        const { done, value } = await this.inTurn(() => items.next())
        if (done) return
        await this.inTurn(() => (this.#peer.isClosed ? null : sendItem(value)), 'encode')
      }
      throw cancelled()
    } catch (error) {
      this.fail(error)
      throw error
    } finally {
      await items.return?.()
    }
  }

  /** Writes the status of an error to the audit, unless the call already has one. */
  fail(error: unknown): void {
    this.#trail.end(this.#rpc.served?.explain(error, {})?.status ?? 500)
  }

  #check(method: RpcRule, role: Role | null): void {
    this.#trail = this.#rpc.options.audit.follow(() => this.#request, toAuditRule(method, role))
    try {
      checkRule(this.identity, toRule(role))
    } catch (error) {
      this.fail(error)
      throw error
    }
  }

  /** Returns the result of `reserveCall`. */
  #start(method: RpcRule, role: Role | null, request: never, size: JsonSize): (() => void) | null {
    const rule = toAuditRule(method, role)
    const shown = (rule && method.audit?.(request)) ?? {}
    this.#trail.start(rule && { ...rule, fields: Object.keys(shown) }, () => shown)
    return reserveCall(this.#rpc.options.memory, this.#peer, estimateInputBytes(size), false)
  }
}

const cancelled = (): RpcError => new RpcError('cancelled', 'The client has cancelled the call')

const shuttingDown = (): QuorateError =>
  new QuorateError('Closed', 'This node is shutting down', { outcome: 'unapplied' })
