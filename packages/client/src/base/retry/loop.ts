// The one loop that repeats requests. It makes the attempts of a call, and carries out what `decide` says
// after each.

import { pause } from '@quorate/util'
import { type Channel, Silence, type Timeouts } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'
import { NoResponse } from '../channels/transport.ts'
import {
  decideOutcome,
  describe,
  errorOf,
  type Failure,
  failureOf,
  inDoubt,
  isFromNode,
  ServiceError,
} from '../errors.ts'
import type { Nodes } from '../nodes.ts'
import type { NodeResponse, Outcome, Request } from '../request.ts'
import { withJitter } from './backoff.ts'
import {
  type AttemptResult,
  type Decision,
  decide,
  findResponse,
  type RetryState,
  startCall,
} from './decide.ts'
import { type EndedAttempt, LateResults } from './late-results.ts'
import { leaseShare, type Policy } from './policies.ts'

/** The limits that a caller sets for one call. */
export interface RetryOptions {
  /** Aborts the attempts. The call then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /**
   * Time after which a failed attempt is not repeated, on the clock of `performance.now()`. Each node is
   * asked at least once, even if that takes longer. Default: `deadlineMs` from now.
   */
  readonly untilMs?: number | undefined
  /** Replaces the client's `responseTimeoutMs`. */
  readonly responseTimeoutMs?: number | undefined
}

/** The response with which a call ends. */
export interface FinalResponse extends NodeResponse {
  readonly node: Node
  /** The connection on which the response has arrived. The node may already have a newer one. */
  readonly channel: Channel | undefined
  readonly outcome: Outcome
  /** When the attempt that got this response was sent, on the clock of `performance.now()`. */
  readonly sentAtMs: number
}

/** Says why a call needs another attempt. */
export interface PreviousAttempt {
  /** False if the call only repeats its request, with a correction or with new credentials. */
  readonly hasMovedOn: boolean
  /** The outcome of that attempt alone. */
  readonly outcome: Outcome
  /**
   * The rejection that the next request must correct, if the policy's reaction to it is `repeat` or
   * `renumber`.
   */
  readonly correction: Failure | null
}

/** Returns the request for an attempt. A late result counts only while the request stays the same object. */
export type NextRequest = (previous: PreviousAttempt | null) => Request | Promise<Request>

/**
 * A node may be silent for one `responseTimeoutMs` at first, and in each further round for one more, up to
 * this factor.
 */
const timeoutFactorMax = 5

export class RetryLoop {
  readonly #nodes: Nodes
  readonly #options: RetryOptions
  #request: Request
  #state: RetryState
  /** `null` until a node has fallen silent. */
  #late: LateResults | null = null

  constructor(nodes: Nodes, request: Request, options: RetryOptions, policy: Policy) {
    const { call } = request
    const usualUntilMs = performance.now() + nodes.deadlineMs
    const { untilMs = usualUntilMs + (call?.holdMs ?? 0) } = options
    this.#nodes = nodes
    this.#options = options
    this.#request = request
    this.#state = startCall({
      policy,
      idempotency: call?.key !== undefined ? 'key' : call?.client !== undefined ? 'number' : 'none',
      untilMs,
      stalledUntilMs: untilMs + nodes.extensionMs,
      mistypedUntilMs: Math.min(untilMs, usualUntilMs),
    })
  }

  /** @param next `null` if all attempts send the same request */
  async run(next: NextRequest | null): Promise<FinalResponse> {
    try {
      for (;;) {
        this.#throwIfStopped()
        const ended = await this.#attempt()
        const decision = this.#decide(ended)
        if (decision.action === 'return') return this.#finish(ended)
        // An attempt that this client has aborted says nothing about the node.
        this.#throwIfStopped()
        if (decision.action === 'give-up') return this.#giveUp(ended, decision)
        if (decision.action === 'move-on') await this.#moveOn(ended, decision)
        this.#throwIfStopped()
        if (next !== null) this.#replaceRequest(await next(describeAttempt(ended, decision)))
      }
    } finally {
      this.#late?.abort()
    }
  }

  #throwIfStopped(): void {
    const { signal } = this.#options
    const { closed } = this.#nodes
    // The reason may be the rejection of another command, such as that which has ended a session (C4.6).
    if (signal?.aborted) throw this.#state.outcome === 'unknown' ? inDoubt(signal.reason) : signal.reason
    if (closed.aborted) throw this.#createError(closed.reason.code, closed.reason.message)
  }

  async #attempt(): Promise<EndedAttempt> {
    const node = this.#chooseNode()
    const attempt = node.send(this.#request, this.#chooseTimeouts())
    if (this.#late === null) return { node, attempt, reply: await attempt.outcome }
    const own = attempt.outcome.then((reply) => ({ node, attempt, reply }))
    const ended = await Promise.race([this.#late.first, own])
    if (ended.attempt !== attempt) attempt.abort('an earlier attempt has succeeded')
    return ended
  }

  #chooseNode(): Node {
    const { route } = this.#state
    if (route.name === 'following') return this.#nodes.current
    if (route.name === 'pinned') return route.node
    const { all } = this.#nodes
    return all[(all.indexOf(route.node) + 1) % all.length] as Node
  }

  /** C2.2 to C2.4 of docs/internals/calls.md. */
  #chooseTimeouts(): Timeouts & Pick<RetryOptions, 'signal'> {
    const nodes = this.#nodes
    const { terms, failures } = this.#state
    const { kind, leaseEndMs } = terms.policy
    const { signal, responseTimeoutMs: usualMs = nodes.responseTimeoutMs } = this.#options
    const nowMs = performance.now()
    const responseTimeoutMs =
      kind === 'renewal'
        ? Math.min(usualMs, Math.max(leaseShare.msMin, (leaseEndMs - nowMs) * leaseShare.part))
        : usualMs * Math.min(1 + Math.floor(failures / nodes.all.length), timeoutFactorMax)
    // A call without a deadline must not stay for ever at a node on which it is stuck.
    const leftMs = Math.min(terms.untilMs - nowMs - (this.#request.call?.holdMs ?? 0), nodes.deadlineMs)
    return {
      kind,
      responseTimeoutMs,
      limitMs: Math.max(responseTimeoutMs, leftMs),
      silenceMs: nodes.silenceMs,
      signal,
    }
  }

  /** Records how an attempt has ended. Returns `renew-credentials` only if there are new ones. */
  #decide(ended: EndedAttempt): Decision {
    const { node, attempt, reply } = ended
    const nodes = this.#nodes
    const result: AttemptResult = {
      node,
      reply,
      sentAtMs: attempt.sentAtMs,
      isFallback: nodes.isFallback(node),
      client: nodes,
    }
    if (reply instanceof Silence) {
      this.#late ??= new LateResults()
      this.#late.add(ended)
    }
    if (!(reply instanceof NoResponse) && isFromNode(reply)) nodes.hasMetNode = true
    if (findResponse(result) !== null) nodes.clearProblem(node)

    let decision = decide(this.#state, result, performance.now())
    if (decision.action === 'renew-credentials') {
      const isRenewed =
        attempt.credentials !== null && node.credentials.renew(attempt.credentials, decision.isDenied)
      if (!isRenewed) decision = decide(decision.state, result, performance.now())
    }
    this.#state = decision.state
    return decision
  }

  #finish({ node, attempt, reply }: EndedAttempt): FinalResponse {
    const { outcome, suspect } = this.#state
    if (suspect !== null && suspect !== node) {
      this.#nodes.leave(suspect, 'another node has renewed a lease sooner')
    }
    // With the spread first, this line would take a tenth of the client's CPU time.
    return {
      node,
      channel: attempt.flight?.channel,
      outcome,
      sentAtMs: attempt.sentAtMs,
      ...(reply as NodeResponse),
    }
  }

  async #moveOn(
    ended: EndedAttempt,
    { leavesNode, pauseMs }: Decision & { action: 'move-on' },
  ): Promise<void> {
    this.#leave(ended, leavesNode)
    if (pauseMs === 0) return
    const paused = pause(withJitter(pauseMs), { signal: this.#options.signal })
    await (this.#late === null ? paused : Promise.race([this.#late.first, paused]))
  }

  #giveUp(ended: EndedAttempt, { leavesNode, response }: Decision & { action: 'give-up' }): FinalResponse {
    this.#leave(ended, leavesNode)
    if (response === null) {
      throw this.#createError('unavailable', `No node could respond. ${this.#nodes.problems}`)
    }
    if (!isFromNode(response)) throw errorOf({ ...response, outcome: this.#state.outcome })
    return this.#finish(ended)
  }

  /**
   * Behind a balancer, only a new connection can reach another node. An attempt retires a silent connection
   * itself.
   */
  #leave({ node, attempt, reply }: EndedAttempt, leavesNode: boolean): void {
    if (!(reply instanceof NoResponse)) attempt.flight?.channel.retire()
    if (leavesNode) this.#nodes.leave(node, reply instanceof NoResponse ? reply.message : describe(reply))
  }

  #replaceRequest(request: Request): void {
    if (request === this.#request) return
    this.#request = request
    this.#late?.abort()
    this.#late = null
  }

  #createError(code: string, message: string): ServiceError {
    const { outcome, cause } = this.#state
    return new ServiceError(code, message, { outcome, ...(cause && { cause: errorOf(cause) }) })
  }
}

const describeAttempt = ({ reply }: EndedAttempt, { action }: Decision): PreviousAttempt => ({
  hasMovedOn: action === 'move-on',
  outcome: decideOutcome(reply),
  correction: action === 'repeat' && !(reply instanceof NoResponse) ? failureOf(reply) : null,
})
