// A node that is cut off sees all others as missing. Only the majority knows how the group really is.

import type { Status } from '../types.ts'
import type { Node } from './channels/node.ts'
import { NoResponse } from './channels/transport.ts'
import { hasResult, resultOf } from './errors.ts'
import type { Nodes } from './nodes.ts'

/** Asks all other nodes for their status. Returns one that is part of a majority, or `null`. */
export async function askMajority(
  nodes: Nodes,
): Promise<{ readonly node: Node; readonly status: Status } | null> {
  const request = { method: 'POST', path: '/queries/admin/status' } as const
  const others = nodes.all.filter((node) => node !== nodes.current)
  const ask = async (node: Node) => ({
    node,
    response: await node.attempt({ ...request, responseTimeoutMs: nodes.responseTimeoutMs }),
  })
  for (const { node, response } of await Promise.all(others.map(ask))) {
    if (response instanceof NoResponse || !hasResult(response)) continue
    const status = resultOf<{ readonly result?: Status }>(response).result
    if (status?.quorum) return { node, status }
  }
  return null
}
