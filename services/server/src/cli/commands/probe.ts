// Tests whether other nodes are reachable, so that a broken route shows up before a failover depends on it.

import { errorOf, type Node, type NodeRequest, NoResponse } from '@quorate/client/internal'

/**
 * Sends a request to all nodes concurrently.
 *
 * @returns `null` as soon as any node responds with `expectedStatus`, or else a message listing every failure
 */
export function probeAny(
  nodes: readonly Node[],
  request: NodeRequest,
  expectedStatus = 200,
): Promise<string | null> {
  const probes = nodes.map((node) => probeNode(node, request, expectedStatus))
  return Promise.any(probes).then(() => null, describeFailures)
}

async function probeNode(node: Node, request: NodeRequest, expectedStatus: number): Promise<void> {
  const response = await node.attempt(request)

  if (response instanceof NoResponse) throw new Error(`${node.url}: ${response.message}`)
  if (response.status !== expectedStatus) throw new Error(`${node.url}: ${errorOf(response).message}`)
}

function describeFailures({ errors }: AggregateError): string {
  const distinctMessages = new Set(errors.map(({ message }) => message))
  return [...distinctMessages].join('; ')
}

/** Advice to print when a probe fails. */
export const peerHint =
  'Allow this port between the hosts. If the nodes have certificates from your own CA, install it with update-ca-certificates'
