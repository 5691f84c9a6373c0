// The ways in which calls differ when an attempt fails. Section 3 of docs/internals/calls.md has them in a
// table.

import type { AttemptKind } from '../channels/attempt.ts'
import type { Node } from '../channels/node.ts'

/** The next step of a call that a node has rejected. */
export type Reaction =
  /** All nodes would reject the call, so its caller gets the rejection. */
  | 'return'
  /** The rejection says how to correct the request. The same node gets the new one immediately. */
  | 'repeat'
  /** Like `repeat`, but only once, and only if no copy of the command can have been applied. */
  | 'renumber'
  /** Another node may accept the call. Each gets a chance, and then the caller gets the last rejection. */
  | 'search'
  /** Like `search`, but until the call's deadline. */
  | 'insist'

/** The reaction to each error code. */
export interface Reactions {
  readonly [code: string]: Reaction
  readonly otherwise: Reaction
}

/** Says which URL gets the next attempt. */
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

/** Take one from `policies`. */
export interface Policy {
  readonly kind: AttemptKind
  readonly reactions: Reactions
  readonly firstRoute: Route
  /**
   * When the lease expires that the call renews, on the clock of `performance.now()`. Otherwise `Infinity`.
   */
  readonly leaseEndMs: number
}

/**
 * An attempt of a renewal, and a pause, get this part of the rest of its lease. The attempt gets at least
 * `msMin`.
 */
export const leaseShare = { part: 0.25, msMin: 250 } as const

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
  /** For a request that a node holds until it has news. */
  wait(reactions?: Reactions): Policy
  /**
   * For the renewal of a lease. Any rejection but one may be a single node's error, such as from a wrong
   * clock.
   *
   * @param endedCode the error code which says that the lease no longer exists
   * @param node the only URL that knows the lease
   */
  renewal(endedCode: string, leaseEndMs: number, node?: Node): Policy
  /**
   * For the request that opens a stream. Another node may have room for it, or the entries after its
   * position.
   *
   * @param stage a stream that is `resumed` waits for room, instead of searching for it (C5.5)
   * @param avoided the URL that has just failed to serve the stream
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
