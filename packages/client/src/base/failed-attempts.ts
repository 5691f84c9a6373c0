// The state that a call keeps once an attempt has failed. Most calls never need it.

import { allowManyListeners } from '@quorate/lease/internal'
import { type Attempt, Silence } from './attempt.ts'
import { describe, errorOf, failureOf, isFromService, ServiceError } from './errors.ts'
import type { Node, NodeResponse } from './node.ts'
import { NoResponse } from './transport.ts'

/** Time that a group gets after a stall to find its majority again, in milliseconds. */
const handshakeMs = 5_000

/** A response after which another node is asked. Only a node's own 503 proves that the request was not applied. */
export class Unavailable extends NoResponse {
  readonly response: NodeResponse

  constructor(response: NodeResponse) {
    // A proxy may return 503 after it has passed the request on.
    super(describe(response), response.status !== 503 || !isFromService(response))
    this.response = response
  }
}

export class FailedAttempts {
  count = 0
  /** The success of an attempt whose node had fallen silent. */
  lateResponse: NodeResponse | null = null
  readonly #end = new AbortController()
  readonly #callerSignal: AbortSignal | undefined
  readonly #acceptsLate: boolean
  /** The first attempt at each node that has fallen silent. */
  readonly #silent = new Map<Node, Attempt>()
  /** The nodes that seem to be stalled, with the time of the last sign of it. */
  readonly #stalled = new Map<Node, number>()
  #mayHaveApplied = false
  #rejection: ServiceError | undefined

  /** @param acceptsLate whether all attempts have the same request, so that the response to any of them will do */
  constructor(signal: AbortSignal | undefined, acceptsLate: boolean) {
    this.#callerSignal = signal
    this.#acceptsLate = acceptsLate
    if (signal !== undefined) allowManyListeners(signal)
    signal?.addEventListener('abort', this.close)
  }

  /** Fires with the caller's signal, and when there is a `lateResponse`. */
  get signal(): AbortSignal {
    return this.#end.signal
  }

  /** True if a node has waited for its group in vain. A node without a majority rejects requests immediately instead. */
  get isStalled(): boolean {
    return this.#stalled.size > 0
  }

  add(node: Node, failure: NoResponse, isFirstRound: boolean): void {
    this.count += 1
    this.#mayHaveApplied ||= failure.mayHaveApplied
    if (failure instanceof Silence) this.#awaitLate(node, failure)
    if (failure instanceof Unavailable) this.#addRejection(failure.response)
    // A first attempt may end before the node can say why it waits. A node that stays silent hangs.
    else if (failure.mayHaveApplied && isFirstRound) this.#stalled.set(node, performance.now())
    else this.#stalled.delete(node)
  }

  toError(message: string): ServiceError {
    return new ServiceError('unavailable', message, {
      outcome: this.#mayHaveApplied ? 'unknown' : 'unapplied',
      ...(this.#rejection && { cause: this.#rejection }),
    })
  }

  readonly close = (): void => {
    this.#callerSignal?.removeEventListener('abort', this.close)
    for (const attempt of this.#silent.values()) attempt.abort('the call has ended')
    if (this.lateResponse !== null || this.#callerSignal?.aborted) this.#end.abort()
  }

  #addRejection(response: NodeResponse): void {
    const { node, status } = response
    const code = failureOf(response)?.code
    const nowMs = performance.now()
    this.#rejection ??= errorOf(response)
    if (status === 504 || code === 'deadline-exceeded') this.#stalled.set(node, nowMs)
    // A stall ends with a new view. Until the members have ended their handshake, no node has a majority.
    else if (code !== 'no-quorum' || nowMs >= (this.#stalled.get(node) ?? 0) + handshakeMs)
      this.#stalled.delete(node)
  }

  #awaitLate(node: Node, { attempt, message }: Silence): void {
    if (!this.#acceptsLate || this.#silent.has(node)) return void attempt.abort(message)
    this.#silent.set(node, attempt)
    attempt.mayResend = false
    void attempt.outcome.then((late) => {
      if (late instanceof NoResponse || late.status !== 200) return
      this.lateResponse = late
      this.close()
    })
  }
}
