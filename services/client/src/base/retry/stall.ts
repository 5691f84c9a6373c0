// Distinguishes a group that is briefly stalled from one that is down (C3.7 in docs/internals/calls.md).
//
// When a host dies, Corosync delivers nothing until it has excluded that host, which takes about eight
// seconds by default. The other nodes hold their calls during that time. They then run a handshake, during
// which they reject calls with `no-quorum`, before the group resumes. A call should wait through all of this.
//
// However, a node that is cut off permanently also responds with `no-quorum`, and its callers should fail
// soon. The difference is that only a stall starts with waiting. A node that was seen waiting therefore gets
// a grace period, in which the errors that are normal during a recovery do not count against it.

import type { Node } from '../channels/node.ts'

/** The evidence for or against a stall that a failed attempt provides. */
export type StallSign =
  /** The node timed out waiting for its group, or the attempt ended before the node could say so. */
  | 'waiting'
  /** The node has no majority. This is normal during the handshake. */
  | 'no-quorum'
  /** No node has responded, although one did earlier. A balancer may have chosen the dead node. */
  | 'inconclusive'
  /** The node is down, hangs, or has another problem. */
  | 'unrelated'

export interface Stall {
  /** `handshake` starts when a waiting node says `no-quorum`. A call allows for only one handshake. */
  readonly phase: 'detection' | 'handshake'

  /** The nodes that appear stalled, each with the end of its grace period. */
  readonly graceUntilMs: ReadonlyMap<Node, number>
}

export const noStall: Stall = { phase: 'detection', graceUntilMs: new Map() }

/** How long a group gets to regain its majority after a stall. */
const gracePeriodMs = 5_000

export const isStalled = (stall: Stall): boolean => stall.graceUntilMs.size > 0

/** Returns the call's view of the stall after a failed attempt at `node`. */
export function updateStall(stall: Stall, node: Node, sign: StallSign, nowMs: number): Stall {
  if (sign === 'waiting') return withGracePeriod(stall, node, nowMs)

  // The other signs matter only for a node that already appears stalled.
  const graceEndMs = stall.graceUntilMs.get(node)
  if (graceEndMs === undefined) return stall

  if (sign === 'no-quorum' && stall.phase === 'detection') {
    return withGracePeriod({ ...stall, phase: 'handshake' }, node, nowMs)
  }

  const isTolerated = sign !== 'unrelated' && nowMs < graceEndMs
  return isTolerated ? stall : withoutNode(stall, node)
}

function withGracePeriod(stall: Stall, node: Node, nowMs: number): Stall {
  const graceUntilMs = new Map(stall.graceUntilMs)
  graceUntilMs.set(node, nowMs + gracePeriodMs)
  return { ...stall, graceUntilMs }
}

function withoutNode(stall: Stall, node: Node): Stall {
  const graceUntilMs = new Map(stall.graceUntilMs)
  graceUntilMs.delete(node)
  return { ...stall, graceUntilMs }
}
