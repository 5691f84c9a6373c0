// Decides what a call does after each attempt. This is a pure state machine: it reads no clock, and touches
// no connection. `Nodes.ask` carries its decisions out. The rules, such as C3.1, are those of
// docs/internals/calls.md.

import { Interruption, Silence } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'
import { NoResponse } from '../channels/transport.ts'
import { decideOutcome, failureOf, hasResult, isFromNode, isUnavailable } from '../errors.ts'
import type { NodeResponse, Outcome } from '../request.ts'
import { backoffMs, backoffs } from './backoff.ts'
import { following, leaseShare, type Policy, type Reaction, type Route } from './policies.ts'
import { isStalled, noStall, type Stall, type StallSign, updateStall } from './stall.ts'

/** The facts of a call that never change. Times are on the clock of `performance.now()`. */
export interface CallTerms {
  readonly policy: Policy
  /**
   * How the group recognizes the copies of a command: by the caller's key, by the client's number, or not at
   * all.
   */
  readonly idempotency: 'key' | 'number' | 'none'
  /** The deadline. */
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
   * The first URL at which a renewal was overdue. The client leaves it only if another URL serves the renewal
   * (C2.4).
   */
  readonly suspect: Node | null
  /** `renewed` from a renewal of the credentials until the next decision. A second one would not help. */
  readonly credentials: 'kept' | 'renewed'
  readonly numbering: 'first' | 'renumbered'
  /** Number of attempts after which the call has moved on. */
  readonly failures: number
  /** Number of those that were rejections. */
  readonly rejections: number
  /** The first failure that a node or its proxy has explained. It becomes the `cause` of the call's error. */
  readonly cause: NodeResponse | null
  /** The URLs whose last response came from another server, with that response. */
  readonly foreign: ReadonlyMap<Node, NodeResponse>
}

/** How an attempt has ended, and what the client knows at that moment. */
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
    /** True once any URL has responded as a node, to any call. */
    readonly hasMetNode: boolean
  }
}

export type Decision = { readonly state: RetryState } & (
  | /** The caller gets the reply, which is a result or a rejection. */ { readonly action: 'return' }
  /** Ask again immediately, on the same connection. */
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
  /** The caller gets `response` as its error, or else `unavailable`. */
  | { readonly action: 'give-up'; readonly leavesNode: boolean; readonly response: NodeResponse | null }
)

/** A search makes at least this many attempts. Behind a balancer, several of them may reach the same node. */
const searchAttemptsMin = 6

const noForeign: RetryState['foreign'] = new Map()

export function startCall(terms: CallTerms): RetryState {
  assert(!(terms.stalledUntilMs < terms.untilMs), 'a stall never shortens a call')
  return {
    terms,
    // An earlier call may have sent the same key (C4.4).
    outcome: terms.idempotency === 'key' ? 'unknown' : 'unapplied',
    route: terms.policy.firstRoute,
    stall: noStall,
    suspect: null,
    credentials: 'kept',
    numbering: 'first',
    failures: 0,
    rejections: 0,
    cause: null,
    foreign: noForeign,
  }
}

export function decide(before: RetryState, result: AttemptResult, nowMs: number): Decision {
  const { terms } = before
  const { reply } = result
  const response = findResponse(result)
  // C3.1
  if (response !== null && (hasResult(response) || response.stream)) {
    return { action: 'return', state: before }
  }

  const state: RetryState = {
    ...before,
    outcome: decideOutcome(reply, before.outcome, terms.idempotency !== 'none'),
    route: before.route.name === 'avoiding' ? following : before.route,
    credentials: 'kept',
  }
  const isVouchedFor = !(reply instanceof NoResponse) && isFromNode(reply) && terms.idempotency !== 'none'
  assert(
    before.outcome === 'unapplied' || state.outcome === 'unknown' || isVouchedFor,
    'only the group ends a doubt',
  )

  // C3.2
  if (reply instanceof Interruption && nowMs < terms.untilMs) return { action: 'repeat', state }
  const doubt = findCredentialDoubt(reply)
  if (doubt !== null && before.credentials === 'kept') {
    return {
      action: 'renew-credentials',
      isDenied: doubt === 'denied',
      state: { ...state, credentials: 'renewed' },
    }
  }

  // C3.4
  if (response === null) return moveOn(state, result, null, nowMs)

  // C3.3
  switch (findReaction(terms.policy, response)) {
    case 'return':
      return { action: 'return', state }
    case 'repeat':
      return { action: 'repeat', state }
    case 'renumber':
      if (state.numbering === 'renumbered' || state.outcome === 'unknown') return { action: 'return', state }
      return { action: 'repeat', state: { ...state, numbering: 'renumbered' } }
    case 'search':
      if (state.rejections + 1 >= Math.max(searchAttemptsMin, result.client.all.length)) {
        return { action: 'return', state }
      }
      return moveOn(state, result, response, nowMs)
    case 'insist':
      return moveOn(state, result, response, nowMs)
  }
}

/**
 * Returns the reply if a working node has served or rejected the call; `null` if the URL has failed (C3.4).
 */
export function findResponse({ reply, isFallback }: AttemptResult): NodeResponse | null {
  if (reply instanceof NoResponse || !isFromNode(reply) || isUnavailable(reply.status)) return null
  // The credential of a fallback may expire, or permit less. That is no reason to give up the other nodes.
  return isFallback && isDenial(reply) ? null : reply
}

function findReaction({ reactions }: Policy, rejection: NodeResponse): Reaction {
  const code = failureOf(rejection)?.code ?? 'otherwise'
  return Object.hasOwn(reactions, code) ? (reactions[code] as Reaction) : reactions.otherwise
}

/** Returns why new credentials could help. A request also stays unsent if the certificates have changed. */
function findCredentialDoubt(reply: NodeResponse | NoResponse): 'denied' | 'unsent' | null {
  if (reply instanceof NoResponse) return reply.mayHaveApplied ? null : 'unsent'
  // A node's 403 is about permissions, but some gateways use it for an expired token.
  const isDenied = isFromNode(reply) ? reply.status === 401 : isDenial(reply)
  return isDenied ? 'denied' : null
}

/** @param rejection the reply, if the node works. The client's other calls then stay with it */
function moveOn(
  before: RetryState,
  result: AttemptResult,
  rejection: NodeResponse | null,
  nowMs: number,
): Decision {
  const { node, reply } = result
  // All nodes may be slow. Leaving would then abandon the client's waiting commands at each renewal, before
  // any can commit.
  const isOverdue =
    before.terms.policy.kind === 'renewal' && reply instanceof Silence && before.route.name !== 'pinned'
  const alone: RetryState = { ...before, route: { name: 'searching', node }, suspect: before.suspect ?? node }
  const state = recordFailure(isOverdue ? alone : before, result, rejection !== null, nowMs)
  const leavesNode = rejection === null && !isOverdue
  if (isOver(state, result, nowMs)) {
    return { action: 'give-up', state, leavesNode, response: rejection ?? findForeignError(state, result) }
  }
  return { action: 'move-on', state, leavesNode, pauseMs: choosePauseMs(state, result, nowMs) }
}

function recordFailure(
  before: RetryState,
  result: AttemptResult,
  isRejection: boolean,
  nowMs: number,
): RetryState {
  const { node, reply } = result
  const foreign = new Map(before.foreign)
  foreign.delete(node)
  let { cause, route } = before
  if (!(reply instanceof NoResponse)) {
    if (isFromNode(reply) || isUnavailable(reply.status)) cause ??= reply
    else foreign.set(node, reply)
  }
  if (route.name === 'searching' || (route.name === 'following' && isRejection)) {
    route = { name: 'searching', node }
  }
  const rejections = before.rejections + (isRejection ? 1 : 0)
  const state = { ...before, failures: before.failures + 1, rejections, route, cause, foreign }
  return { ...state, stall: updateStall(state.stall, node, readStallSign(state, result), nowMs) }
}

/**
 * Returns how often the call has asked each of its URLs in vain. It has a fraction in the middle of a round.
 */
const countRounds = ({ failures, route }: RetryState, { client }: AttemptResult): number =>
  failures / (route.name === 'pinned' ? 1 : client.all.length)

/** C3.7. @param state includes this failure */
function readStallSign(state: RetryState, result: AttemptResult): StallSign {
  const { node, reply, client } = result
  const unexplained = state.cause === null ? 'unrelated' : 'inconclusive'
  if (reply instanceof NoResponse) {
    // A first or an abandoned attempt may end before the node can say why it waits. A node that stays silent
    // hangs.
    const isFirstRound = countRounds(state, result) <= 1
    const isAbandoned = state.terms.policy.kind === 'wait' && node !== client.current
    return reply.mayHaveApplied && (isFirstRound || isAbandoned) ? 'waiting' : unexplained
  }
  const code = failureOf(reply)?.code
  if (reply.status === 504 || code === 'deadline-exceeded') return 'waiting'
  if (code === 'no-quorum') return 'no-quorum'
  return code === undefined ? unexplained : 'unrelated'
}

/** C3.6 to C3.8. */
function isOver(state: RetryState, result: AttemptResult, nowMs: number): boolean {
  const { terms, foreign } = state
  const { all, hasMetNode } = result.client
  if (all.every((node) => isDenial(foreign.get(node)))) return true
  if (countRounds(state, result) < 1) return false
  if (!hasMetNode && foreign.size > 0) return nowMs >= terms.mistypedUntilMs
  return nowMs >= (isStalled(state.stall) ? terms.stalledUntilMs : terms.untilMs)
}

/**
 * Returns the response of another server, if it explains the failure better than `unavailable` does (C3.8).
 */
function findForeignError({ foreign }: RetryState, { client }: AttemptResult): NodeResponse | null {
  const [first] = foreign.values()
  return first !== undefined && (!client.hasMetNode || isDenial(first)) ? first : null
}

/** C3.9 */
function choosePauseMs(state: RetryState, result: AttemptResult, nowMs: number): number {
  const rounds = countRounds(state, result)
  if (!Number.isInteger(rounds)) return 0
  const { kind, leaseEndMs } = state.terms.policy
  const backoff = state.rejections > 0 ? backoffs.searching : backoffs.failing
  const pauseMs = backoffMs(backoff, rounds)
  if (kind !== 'renewal') return pauseMs
  // The lease runs out, so the time that the attempt has taken counts as a part of the pause.
  const shareMs = Math.max(backoff.firstMs, (leaseEndMs - nowMs) * leaseShare.part)
  return Math.max(0, Math.min(pauseMs, shareMs) - (nowMs - result.sentAtMs))
}

const isDenial = (response: NodeResponse | undefined): boolean =>
  response?.status === 401 || response?.status === 403

function assert(holds: boolean, invariant: string): void {
  if (!holds) throw new Error(`This is a bug in Quorate's client. It should hold that ${invariant}`)
}
