// Tries a way to a node before an emergency depends on it.

import { errorOf, type Node, type NodeRequest, NoResponse } from '@quorate/client/internal'

/**
 * Sends a request to all nodes concurrently. Returns `null` as soon as one responds with the status, and
 * otherwise the failure of each.
 */
export function probeAny(nodes: readonly Node[], request: NodeRequest, status = 200): Promise<string | null> {
  const probe = async (node: Node): Promise<null> => {
    const response = await node.attempt(request)
    if (response instanceof NoResponse) throw new Error(`${node.url}: ${response.message}`)
    if (response.status !== status) throw new Error(`${node.url}: ${errorOf(response).message}`)
    return null
  }
  return Promise.any(nodes.map(probe)).catch(({ errors }: AggregateError) =>
    [...new Set(errors.map(({ message }) => message))].join('; '),
  )
}

/** Advice for a host that cannot use the other nodes. */
export const peerHint =
  'Allow this port between the hosts. If the nodes have certificates from your own CA, install it with update-ca-certificates'
