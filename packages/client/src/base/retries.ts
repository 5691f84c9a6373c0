// The state that a call keeps once an attempt has failed. Most calls never need it.

import type { Attempt } from './attempt.ts'
import { errorOf, failureOf, hasResult, isFromNode, isUnavailable, ServiceError } from './errors.ts'
import type { Node } from './node.ts'
import type { NodeResponse, Outcome } from './request.ts'
import { NoResponse } from './transport.ts'

/** Time that a group gets after a stall to find its majority again, in milliseconds. */
const handshakeMs = 5_000

/** A call keeps waiting for this many attempts whose nodes have fallen silent. */
const silentMax = 4

/** An attempt that has ended. */
export interface Ended {
  readonly node: Node
  readonly attempt: Attempt
  readonly result: NodeResponse | NoResponse
}

export class Retries {
  /** Number of attempts that have failed. */
  count = 0
  /** The node for the next attempt, once one has sent the call elsewhere. Other calls stay with the current node. */
  next: Node | null = null
  /** True if the last attempt was already one with new credentials. */
  hasRenewed = false
  #resolveLate!: (ended: Ended) => void
  /** Settles with the first success of an attempt whose node had fallen silent. */
  late: Promise<Ended> = this.#expectLate()
  /** The last response of each URL that has not come from a node. */
  readonly foreign: Map<Node, NodeResponse> = new Map()
  readonly #silent: Attempt[] = []
  /** The nodes that seem to be stalled, with the time until which the last sign of it counts. */
  readonly #stalled = new Map<Node, number>()
  /** True once a stalled node has said that it has no majority. The handshake's time counts from then. */
  #hasSeenHandshake = false
  #rejection: ServiceError | undefined

  /** True if a node has waited for its group in vain. A node without a majority rejects requests immediately instead. */
  get isStalled(): boolean {
    return this.#stalled.size > 0
  }

  add({ node, result }: Ended, mayBeCutShort: boolean): void {
    const nowMs = performance.now()
    const code = result instanceof NoResponse ? undefined : failureOf(result)?.code
    this.count += 1
    this.foreign.delete(node)
    if (!(result instanceof NoResponse)) {
      if (isFromNode(result) || isUnavailable(result.status)) this.#rejection ??= errorOf(result)
      else this.foreign.set(node, result)
    }
    // A first or an abandoned attempt may end before the node can say why it waits. A node that stays silent hangs.
    const isWaiting =
      result instanceof NoResponse
        ? result.mayHaveApplied && mayBeCutShort
        : result.status === 504 || code === 'deadline-exceeded'
    const startsHandshake =
      !isWaiting && code === 'no-quorum' && this.#stalled.has(node) && !this.#hasSeenHandshake
    this.#hasSeenHandshake ||= startsHandshake
    if (isWaiting || startsHandshake) this.#stalled.set(node, nowMs + handshakeMs)
    // After a stall, no node has a majority until the handshake has ended. And a balancer may have chosen the dead node.
    else if ((code ? code !== 'no-quorum' : !this.#rejection) || nowMs >= (this.#stalled.get(node) ?? 0))
      this.#stalled.delete(node)
  }

  /** Lets a silent attempt continue. Only call this if the response to any attempt will do. */
  awaitLate({ node, attempt }: Ended): void {
    if (this.#silent.push(attempt) > silentMax) this.#silent.shift()?.abort('the call has moved on')
    const resolve = this.#resolveLate
    void attempt.outcome.then((result) => {
      if (!(result instanceof NoResponse) && hasResult(result)) resolve({ node, attempt, result })
    })
  }

  toError({ code, message }: Pick<ServiceError, 'code' | 'message'>, outcome: Outcome): ServiceError {
    return new ServiceError(code, message, {
      outcome,
      ...(this.#rejection && { cause: this.#rejection }),
    })
  }

  /** Aborts the silent attempts, and forgets a late success. It must not count for another request. */
  close(): void {
    for (const attempt of this.#silent.splice(0)) attempt.abort('the call has ended')
    this.late = this.#expectLate()
  }

  #expectLate(): Promise<Ended> {
    return new Promise((resolve) => {
      this.#resolveLate = resolve
    })
  }
}
