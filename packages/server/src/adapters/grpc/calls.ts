// Remote procedure calls, as a service defines them. grpc.ts serves them over HTTP/2. A service can also offer the same
// methods in its own routes, with `RpcCalls.begin`.

import type { Identity } from '@quorate/client'
import { QuorateError } from '@quorate/core'
import { checkRule } from '../../access/rules.ts'
import { type Audit, type AuditedRequest, pick } from '../../dispatch/audit.ts'
import { RequestError } from '../../errors.ts'
import { type HttpLimits, Quota } from '../../overload/limits.ts'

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
export interface RpcCall {
  readonly identity: Identity
  /**
   * Returns a signal for a call that waits. It fires when the client has gone, and when this node shuts down or loses its
   * majority. From now on, the call counts as one of the client's streams.
   *
   * @throws {RequestError} `too-many-streams`
   */
  hold(): AbortSignal
  /**
   * Runs an action that needs an operator without prefixes, and adds it to the audit with its outcome.
   *
   * @param body the fields of the request that the audit shows
   * @throws {RequestError} `forbidden`
   */
  asOperator<Result>(body: object, action: () => Promise<Result>): Promise<Result>
}

/**
 * A response, or a function that builds one that may be long. The node calls the function in the client's turn. It calls
 * it again if the client could not take the response yet, so the function must change nothing.
 */
type RpcResult<Response> = Response | (() => Response | Promise<Response>)

export type RpcMethod<Request = never, Response = object> = {
  /** True if the method needs no credential. It must then not use `call.identity`. All others need at least a reader. */
  readonly isPublic?: boolean
  /** Replaces the limit of the interface. Set a low one if the method is public or waits, because calls keep their requests. */
  readonly requestBytesMax?: number
  decode(bytes: Uint8Array): Request
  encode(response: Response): Uint8Array
} & (
  | { respond(request: Request, call: RpcCall): RpcResult<Response> | Promise<RpcResult<Response>> }
  /** The node takes the next response only when the client can receive it, and in the client's turn. */
  | { stream(requests: AsyncIterable<Request>, call: RpcCall): AsyncIterable<Response> }
)

/** The gRPC interface of a service. Its methods check roles and prefixes themselves. */
export interface RpcInterface {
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

/** A call that the node must end with `end`. */
export interface OpenCall extends RpcCall {
  end(): void
}

/** The calls of a node that wait. */
export class RpcCalls {
  /** `null` unless the service speaks gRPC. */
  served: RpcInterface | null = null
  /** The audit of the node, which its HTTP routes use, too. */
  readonly audit: Audit
  readonly #quota: Quota
  readonly #held = new Set<AbortController>()
  #ended: QuorateError | null = null

  constructor(limits: () => HttpLimits, audit: Audit) {
    this.audit = audit
    this.#quota = new Quota(
      () => limits().streamsPerClientMax,
      (client, most) =>
        new RequestError(
          429,
          'too-many-streams',
          `'${client}' already has ${most} waiting calls and streams here`,
        ),
    )
  }

  /** @param onHold called when the call has started to count as one of the client's streams */
  begin(request: AuditedRequest, onHold?: () => void): OpenCall {
    const { identity } = request
    let held: { readonly controller: AbortController; readonly giveBack: () => void } | null = null
    let isOver = false
    return {
      identity,
      asOperator: (body, action) => this.#runAudited(request, body, action),
      hold: () => {
        if (isOver || this.#ended !== null) return AbortSignal.abort(this.#ended ?? cancelled())
        held ??= { giveBack: this.#quota.take(identity.name), controller: new AbortController() }
        this.#held.add(held.controller)
        onHold?.()
        return held.controller.signal
      },
      end: () => {
        if (isOver) return
        isOver = true
        if (held === null) return
        this.#held.delete(held.controller)
        held.giveBack()
        held.controller.abort(cancelled())
      },
    }
  }

  /** Fires the signals of all waiting calls. */
  fail(error: QuorateError): void {
    for (const controller of this.#held) controller.abort(error)
  }

  /** Like `fail`, also for later calls. */
  end(): void {
    this.#ended = new QuorateError('Closed', 'This node is shutting down', { outcome: 'unapplied' })
    this.fail(this.#ended)
  }

  async #runAudited<Result>(
    request: AuditedRequest,
    body: object,
    action: () => Promise<Result>,
  ): Promise<Result> {
    let finish = (status: number): void => this.audit.reject(request, status)
    try {
      checkRule(request.identity, { role: 'operator', prefixes: 'unrestricted' })
      finish = this.audit.start(request, { body: pick(body, Object.keys(body)) })
      const result = await action()
      finish(200)
      return result
    } catch (error) {
      finish(this.served?.explain(error, {})?.status ?? 500)
      throw error
    }
  }
}

const cancelled = (): RpcError => new RpcError('cancelled', 'The client has cancelled the call')
