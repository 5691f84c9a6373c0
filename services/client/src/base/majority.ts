// Fetches the group's status from the majority. The status of an isolated node is misleading, because such a
// node reports all other nodes as missing.

import type { Status } from '../types.ts'
import type { Node } from './channels/node.ts'
import { NoResponse } from './channels/transport.ts'
import { hasResult, resultOf } from './errors.ts'
import type { Nodes } from './nodes.ts'

/**
 * Queries all nodes except the current one. Returns the first that belongs to a majority, together with its
 * status, or `null` if there is none.
 */
export async function askMajority(
  nodes: Nodes,
): Promise<{ readonly node: Node; readonly status: Status } | null> {
  const request = { method: 'POST', path: '/queries/admin/status' } as const
  const otherNodes = nodes.all.filter((node) => node !== nodes.current)

  const queryStatus = async (node: Node) => ({
    node,
    response: await node.attempt({ ...request, responseTimeoutMs: nodes.responseTimeoutMs }),
  })
  const replies = await Promise.all(otherNodes.map(queryStatus))

  for (const { node, response } of replies) {
    if (response instanceof NoResponse || !hasResult(response)) continue

    const status = resultOf<{ readonly result?: Status }>(response).result
    if (status?.quorum) return { node, status }
  }
  return null
}
