// Tells a stalled group from one that is down (C3.7 of docs/internals/calls.md).
//
// When a host dies, Corosync delivers nothing until it has excluded that host, by default for about eight
// seconds. The other nodes hold their calls meanwhile. Then they run a handshake, during which they reject
// calls with `no-quorum`, and then the group works again. A call should wait for all of that. But a node that
// is cut off for good also says `no-quorum`, and its callers should fail soon. The difference is what came
// before: only a stall starts with waiting.

import type { Node } from '../channels/node.ts'

/** The evidence of a stall that a failed attempt gives. */
export type StallSign =
  /** The node has waited for its group in vain, or the attempt was cut short before the node could say so. */
  | 'waiting'
  /** The node has no majority. This is normal during the handshake. */
  | 'no-quorum'
  /** No node has responded, although one did earlier. A balancer may have chosen the dead node. */
  | 'inconclusive'
  /** The node is down, hangs, or has another problem. */
  | 'unrelated'

export interface Stall {
  /**
   * `handshake` starts when a node that was waiting says `no-quorum`. A call allows for only one handshake.
   */
  readonly phase: 'detection' | 'handshake'
  /** The URLs that seem stalled. After its time, a URL needs a new sign of waiting to stay here. */
  readonly creditedUntilMs: ReadonlyMap<Node, number>
}

export const noStall: Stall = { phase: 'detection', creditedUntilMs: new Map() }

/** Time that a group gets after a stall to find its majority again, in milliseconds. */
const handshakeMs = 5_000

export const isStalled = (stall: Stall): boolean => stall.creditedUntilMs.size > 0

/** Returns what a call believes after a failed attempt at `node`. */
export function updateStall(stall: Stall, node: Node, sign: StallSign, nowMs: number): Stall {
  if (sign === 'waiting') return credit(stall, node, nowMs)
  const untilMs = stall.creditedUntilMs.get(node)
  if (untilMs === undefined) return stall
  if (sign === 'no-quorum' && stall.phase === 'detection') {
    return credit({ ...stall, phase: 'handshake' }, node, nowMs)
  }
  if (sign !== 'unrelated' && nowMs < untilMs) return stall
  return { ...stall, creditedUntilMs: new Map([...stall.creditedUntilMs].filter(([each]) => each !== node)) }
}

const credit = (stall: Stall, node: Node, nowMs: number): Stall => ({
  ...stall,
  creditedUntilMs: new Map(stall.creditedUntilMs).set(node, nowMs + handshakeMs),
})
