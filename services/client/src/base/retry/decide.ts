// Decides what a call does after each attempt. This is a pure state machine that reads no clock and touches
// no connection, and `RetryLoop` carries out its decisions. Rule numbers refer to docs/internals/calls.md.
//
// A rejection is an error response from a working node, whereas a foreign response comes from a server that
// is not a node, such as a gateway. A round is as many failed attempts as there are URLs. A single call moves
// on when it tries another URL, and the client leaves a node when all of its calls fail over.

import { Interruption, Silence } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'
import { NoResponse } from '../channels/transport.ts'
import { decideOutcome, failureOf, hasResult, isFromNode, isUnavailable } from '../errors.ts'
import type { NodeResponse, Outcome } from '../request.ts'
import { backoffMs, backoffs } from './backoff.ts'
import { following, leaseFractionPerStep, type Policy, type Reaction, type Route } from './policies.ts'
import { isStalled, noStall, type Stall, type StallSign, updateStall } from './stall.ts'

/** The fixed parameters of a call. Times are on the clock of `performance.now()`. */
export interface CallTerms {
  readonly policy: Policy

  /** How the group recognizes a command's copies: by the caller's key, the client's number, or not at all. */
  readonly idempotency: 'key' | 'number' | 'none'

  /** The normal deadline. */
  readonly untilMs: number

  /** The deadline while the group is stalled (C3.7). */
  readonly stalledUntilMs: number

  /** The deadline while the URLs seem mistyped. It differs only for a call that would wait long (C3.8). */
  readonly mistypedUntilMs: number
}

export interface RetryState {
  readonly terms: CallTerms

  /** The outcome of a command over all its attempts, if it fails now. */
  readonly outcome: Outcome

  readonly route: Route
  readonly stall: Stall

  /**
   * The first node at which a lease renewal timed out. The client leaves it only if another node serves the
   * renewal (C2.4).
   */
  readonly slowNode: Node | null

  /** `renewed` if the last decision refreshed the credentials. Doing so twice in a row would not help. */
  readonly credentials: 'kept' | 'renewed'

  /** A command gets a new sequence number at most once (C4.5). */
  readonly numbering: 'first' | 'renumbered'

  /** Number of attempts after which the call has moved on. */
  readonly failures: number

  /** How many of the `failures` were rejections. */
  readonly rejections: number

  /** The first error from a node, or 502 to 504 from a proxy. It becomes the `cause` of the call's error. */
  readonly cause: NodeResponse | null

  /** The URLs whose last response came from another server, with that response. */
  readonly foreignResponses: ReadonlyMap<Node, NodeResponse>
}

/** How an attempt ended, and what the client knows at that moment. */
export interface AttemptResult {
  readonly node: Node
  readonly reply: NodeResponse | NoResponse

  /** Start of the attempt, on the clock of `performance.now()`. */
  readonly sentAtMs: number

  /** True if the node is one of the client's `fallbacks`, which have their own credentials. */
  readonly isFallback: boolean

  readonly client: {
    readonly all: readonly Node[]
    readonly current: Node

    /** True once any of the client's calls has received a response from a node. */
    readonly hasMetNode: boolean
  }
}

export type Decision = { readonly state: RetryState } & (
  | /** The caller gets the reply, which is a result or a rejection. */ { readonly action: 'return' }
  /** Retry immediately, on the same connection. */
  | { readonly action: 'repeat' }
  /**
   * Look for new credentials, and repeat. If there are none, call `decide` again with the new state and the
   * same result.
   */
  | { readonly action: 'renew-credentials'; readonly isDenied: boolean }
  /**
   * Ask the next URL of the route after a pause. With `leavesNode`, all calls of the client switch to the
   * next URL.
   */
  | { readonly action: 'move-on'; readonly leavesNode: boolean; readonly pauseMs: number }
  /** Fail with the error in `response`, or with `unavailable` if that is `null`. */
  | { readonly action: 'give-up'; readonly leavesNode: boolean; readonly response: NodeResponse | null }
)

/** A search makes at least this many attempts. Behind a balancer, several of them may reach the same node. */
const searchAttemptsMin = 6

const noForeignResponses: RetryState['foreignResponses'] = new Map()

export function createRetryState(terms: CallTerms): RetryState {
  assert(!(terms.stalledUntilMs < terms.untilMs), 'a stall never shortens a call')

  return {
    terms,
    // An earlier call may have sent the same key (C4.4).
    outcome: terms.idempotency === 'key' ? 'unknown' : 'unapplied',
    route: terms.policy.firstRoute,
    stall: noStall,
    slowNode: null,
    credentials: 'kept',
    numbering: 'first',
    failures: 0,
    rejections: 0,
    cause: null,
    foreignResponses: noForeignResponses,
  }
}

/** Returns a call's next step and its new state. The first of the rules C3.1 to C3.4 that matches applies. */
export function decide(previous: RetryState, result: AttemptResult, nowMs: number): Decision {
  const { reply } = result
  const response = findNodeResponse(result)

  // C3.1: a result completes the call, even after the deadline.
  if (response !== null && (hasResult(response) || response.stream)) {
    return { action: 'return', state: previous }
  }

  const state = advanceState(previous, reply)

  // C3.2: a retry for the sake of credentials does not count as a failure.
  if (reply instanceof Interruption && nowMs < state.terms.untilMs) return { action: 'repeat', state }

  const credentialProblem = findCredentialProblem(reply)
  if (credentialProblem !== null && previous.credentials === 'kept') {
    return {
      action: 'renew-credentials',
      isDenied: credentialProblem === 'denied',
      state: { ...state, credentials: 'renewed' },
    }
  }

  // C3.3: the policy determines how to handle a rejection.
  if (response !== null) return decideAfterRejection(state, result, response, nowMs)

  // C3.4: anything else means that the URL has failed.
  return moveOnOrGiveUp(state, result, null, nowMs)
}

/** Updates the outcome after an unsuccessful attempt, and resets the state that lasts for one attempt. */
function advanceState(previous: RetryState, reply: NodeResponse | NoResponse): RetryState {
  const hasKey = previous.terms.idempotency !== 'none'
  const outcome = decideOutcome(reply, previous.outcome, hasKey)

  const resolvesDoubt = previous.outcome === 'unknown' && outcome === 'unapplied'
  const mayCoverAllCopies = !(reply instanceof NoResponse) && isFromNode(reply) && hasKey
  assert(!resolvesDoubt || mayCoverAllCopies, 'only the group ends a doubt')

  const route = previous.route.name === 'avoiding' ? following : previous.route
  return { ...previous, outcome, route, credentials: 'kept' }
}

function decideAfterRejection(
  state: RetryState,
  result: AttemptResult,
  rejection: NodeResponse,
  nowMs: number,
): Decision {
  switch (findReaction(state.terms.policy, rejection)) {
    case 'return':
      return { action: 'return', state }

    case 'repeat':
      return { action: 'repeat', state }

    case 'renumber':
      // C4.5: under a new number, a command that is in doubt could be applied twice.
      if (state.numbering === 'renumbered' || state.outcome === 'unknown') return { action: 'return', state }
      return { action: 'repeat', state: { ...state, numbering: 'renumbered' } }

    case 'search': {
      const attemptsMax = Math.max(searchAttemptsMin, result.client.all.length)
      if (state.rejections + 1 >= attemptsMax) return { action: 'return', state }
      return moveOnOrGiveUp(state, result, rejection, nowMs)
    }

    case 'insist':
      return moveOnOrGiveUp(state, result, rejection, nowMs)
  }
}

/** Returns the reply if a working node served or rejected the call; `null` if the URL failed (C3.4). */
export function findNodeResponse({ reply, isFallback }: AttemptResult): NodeResponse | null {
  if (reply instanceof NoResponse || !isFromNode(reply) || isUnavailable(reply.status)) return null

  // A fallback's credentials may expire or permit less, which is no reason to give up on the other nodes.
  return isFallback && isDenial(reply) ? null : reply
}

function findReaction({ reactions }: Policy, rejection: NodeResponse): Reaction {
  const code = failureOf(rejection)?.code ?? 'otherwise'
  return Object.hasOwn(reactions, code) ? (reactions[code] as Reaction) : reactions.otherwise
}

/** Returns why new credentials could help. Outdated certificates can keep a request from being sent. */
function findCredentialProblem(reply: NodeResponse | NoResponse): 'denied' | 'unsent' | null {
  if (reply instanceof NoResponse) return reply.mayHaveApplied ? null : 'unsent'

  // A node's 403 is about permissions, but some gateways use it for an expired token.
  const isDenied = isFromNode(reply) ? reply.status === 401 : isDenial(reply)
  return isDenied ? 'denied' : null
}

/**
 * Counts a failed attempt, and moves on to the next URL unless it is time to give up.
 *
 * @param rejection the reply if the node is working, in which case the client's other calls stay with it
 */
function moveOnOrGiveUp(
  previous: RetryState,
  result: AttemptResult,
  rejection: NodeResponse | null,
  nowMs: number,
): Decision {
  const { node, reply } = result
  let state = previous

  // C2.4: a slow lease renewal moves on alone, because all nodes may be equally slow. Leaving the node would
  // then abandon the client's waiting commands at every renewal, before any of them could commit.
  const isSlowRenewal =
    state.terms.policy.kind === 'renewal' && reply instanceof Silence && state.route.name !== 'pinned'
  if (isSlowRenewal) {
    state = { ...state, route: { name: 'searching', node }, slowNode: state.slowNode ?? node }
  }

  state = withFailure(state, result, rejection, nowMs)
  const leavesNode = rejection === null && !isSlowRenewal

  if (shouldGiveUp(state, result, nowMs)) {
    return { action: 'give-up', state, leavesNode, response: rejection ?? findForeignError(state, result) }
  }
  return { action: 'move-on', state, leavesNode, pauseMs: choosePauseMs(state, result, nowMs) }
}

/** Returns the state with one more failed attempt. */
function withFailure(
  previous: RetryState,
  result: AttemptResult,
  rejection: NodeResponse | null,
  nowMs: number,
): RetryState {
  const { node, reply } = result
  let { cause, route, rejections } = previous

  const foreignResponses = new Map(previous.foreignResponses)
  foreignResponses.delete(node)
  if (!(reply instanceof NoResponse)) {
    if (isFromNode(reply) || isUnavailable(reply.status)) {
      cause ??= reply
    } else {
      foreignResponses.set(node, reply)
    }
  }

  const startsSearch = route.name === 'following' && rejection !== null
  if (startsSearch || route.name === 'searching') route = { name: 'searching', node }
  if (rejection !== null) rejections += 1

  const state = { ...previous, failures: previous.failures + 1, rejections, route, cause, foreignResponses }
  const stallSign = classifyStallSign(state, result)
  return { ...state, stall: updateStall(state.stall, node, stallSign, nowMs) }
}

/** Returns the number of rounds so far, which is fractional in the middle of a round. */
function countRounds({ failures, route }: RetryState, { client }: AttemptResult): number {
  const urlCount = route.name === 'pinned' ? 1 : client.all.length
  return failures / urlCount
}

/** Determines whether a failure points to a stalled group (C3.7). `state` must already include it. */
function classifyStallSign(state: RetryState, result: AttemptResult): StallSign {
  const { node, reply, client } = result
  const defaultSign = state.cause === null ? 'unrelated' : 'inconclusive'

  if (reply instanceof NoResponse) {
    // An attempt in the first round, or an abandoned one, may end before the node can say why it is waiting.
    // A node that is still silent in later rounds is considered hung.
    const isFirstRound = countRounds(state, result) <= 1
    const isAbandoned = state.terms.policy.kind === 'wait' && node !== client.current
    return reply.mayHaveApplied && (isFirstRound || isAbandoned) ? 'waiting' : defaultSign
  }

  const code = failureOf(reply)?.code
  if (reply.status === 504 || code === 'deadline-exceeded') return 'waiting'
  if (code === 'no-quorum') return 'no-quorum'
  return code === undefined ? defaultSign : 'unrelated'
}

function shouldGiveUp(state: RetryState, result: AttemptResult, nowMs: number): boolean {
  const { terms, foreignResponses } = state
  const { all, hasMetNode } = result.client

  // C3.8: fail immediately if other servers deny access at every URL.
  if (all.every((node) => isDenial(foreignResponses.get(node)))) return true

  // C3.6: always complete the first round, so that one hung node cannot hide the healthy ones.
  if (countRounds(state, result) < 1) return false

  // C3.8 and C3.7: a wrong URL shortens the deadline, and a stall extends it.
  if (!hasMetNode && foreignResponses.size > 0) return nowMs >= terms.mistypedUntilMs
  if (isStalled(state.stall)) return nowMs >= terms.stalledUntilMs
  return nowMs >= terms.untilMs
}

/** Returns another server's response if it explains the failure better than `unavailable` does (C3.8). */
function findForeignError({ foreignResponses }: RetryState, { client }: AttemptResult): NodeResponse | null {
  const [first] = foreignResponses.values()
  if (first === undefined) return null

  return !client.hasMetNode || isDenial(first) ? first : null
}

/** Returns the delay before the next attempt. A call backs off only after a full round (C3.9). */
function choosePauseMs(state: RetryState, result: AttemptResult, nowMs: number): number {
  const rounds = countRounds(state, result)
  if (!Number.isInteger(rounds)) return 0

  const { kind, leaseEndMs } = state.terms.policy
  const backoff = state.rejections > 0 ? backoffs.searching : backoffs.failing
  const pauseMs = backoffMs(backoff, rounds)
  if (kind !== 'renewal') return pauseMs

  // The lease is running out, so cap the delay, and count the failed attempt's duration toward it.
  const capMs = Math.max(backoff.firstMs, (leaseEndMs - nowMs) * leaseFractionPerStep)
  const elapsedMs = nowMs - result.sentAtMs
  return Math.max(0, Math.min(pauseMs, capMs) - elapsedMs)
}

function isDenial(response: NodeResponse | undefined): boolean {
  return response?.status === 401 || response?.status === 403
}

function assert(holds: boolean, invariant: string): void {
  if (!holds) throw new Error(`This is a bug in Quorate's client. It should hold that ${invariant}`)
}
