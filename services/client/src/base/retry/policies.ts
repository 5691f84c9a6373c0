// Retry policies. A policy determines where a call is sent first, and how the call reacts when a working node
// rejects it. Section 3 of docs/internals/calls.md compares the policies in a table.

import type { AttemptKind } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'

/** How a call proceeds after a node rejects it. */
export type Reaction =
  /** All nodes would reject the call, so its caller gets the rejection. */
  | 'return'
  /** The rejection says how to correct the request, which is then resent to the same node immediately. */
  | 'repeat'
  /** Like `repeat`, but only once, and only if no copy of the command can have been applied. */
  | 'renumber'
  /** Another node may accept the call. If all nodes reject it, the caller gets the last rejection. */
  | 'search'
  /** Like `search`, but until the call's deadline. */
  | 'insist'

/** Reactions by error code. `otherwise` applies to all codes that are not listed. */
export interface Reactions {
  readonly [code: string]: Reaction
  readonly otherwise: Reaction
}

/** Determines which URL gets the next attempt. */
export type Route =
  /** The client's current URL, which all its calls share. */
  | { readonly name: 'following' }
  /** The URL after `node`, for one attempt. */
  | { readonly name: 'avoiding'; readonly node: Node }
  /** The URL after `node`. This call goes from URL to URL, while the client's other calls stay. */
  | { readonly name: 'searching'; readonly node: Node }
  /** Only `node`. */
  | { readonly name: 'pinned'; readonly node: Node }

export const following: Route = { name: 'following' }

/** A retry policy. Use one of the predefined `policies`. */
export interface Policy {
  readonly kind: AttemptKind
  readonly reactions: Reactions
  readonly firstRoute: Route

  /** For a renewal, when the lease expires, on the clock of `performance.now()`. Otherwise `Infinity`. */
  readonly leaseEndMs: number
}

/** Fraction of a lease's remaining time that a renewal may spend on one attempt or one backoff. */
export const leaseFractionPerStep = 0.25

const plain: Policy = {
  kind: 'call',
  reactions: { otherwise: 'return' },
  firstRoute: following,
  leaseEndMs: Number.POSITIVE_INFINITY,
}

interface Policies {
  /** For a request that is harmless when it is applied twice, or that has an idempotency key. */
  readonly plain: Policy

  /** For a command with a sequence number and a deadline in cluster time. */
  readonly numbered: Policy

  /** For a request that a node holds until it has something to report. */
  wait(reactions?: Reactions): Policy

  /**
   * For a lease renewal. It keeps trying after any rejection except `endedCode`, because the rejection may be
   * the fault of a single node, such as one with a wrong clock.
   *
   * @param endedCode the error code which means that the lease no longer exists
   * @param node pins the call to this node, if no other node knows the lease
   */
  renewal(endedCode: string, leaseEndMs: number, node?: Node): Policy

  /**
   * For a request that opens a stream. If one node lacks the capacity, or the log entries after the stream's
   * position, another node may have them.
   *
   * @param stage a `resumed` stream waits for capacity instead of searching for it (C5.5)
   * @param avoided the node that just failed to serve the stream
   */
  stream(kind: 'call' | 'wait', stage: 'new' | 'resumed', avoided?: Node): Policy
}

export const policies: Policies = {
  plain,

  numbered: { ...plain, reactions: { 'command-expired': 'renumber', otherwise: 'return' } },

  wait: (reactions = plain.reactions) => ({ ...plain, kind: 'wait', reactions }),

  renewal: (endedCode, leaseEndMs, node) => ({
    kind: 'renewal',
    reactions: { [endedCode]: 'return', otherwise: 'insist' },
    firstRoute: node === undefined ? following : { name: 'pinned', node },
    leaseEndMs,
  }),

  stream: (kind, stage, avoided) => ({
    ...plain,
    kind,
    reactions: {
      'too-old': 'search',
      'too-many-streams': stage === 'new' ? 'search' : 'return',
      otherwise: 'return',
    },
    firstRoute: avoided === undefined ? following : { name: 'avoiding', node: avoided },
  }),
}
