// Asks the missing nodes over HTTPS. Corosync may have lost them while they continue as the majority.

import { isIPv6 } from 'node:net'
import { Node, NoResponse } from '@quorate/client/base'
import type { ServiceNode } from '../node/service-node.ts'
import { findCa } from '../tls/ca.ts'
import type { Endpoint } from '../tls/endpoint.ts'

/** `/healthz` takes up to 2 s. */
const responseTimeoutMs = 3_000

/**
 * Returns the URL of a missing node that is part of a majority; `null` if none says so. A response counts only if the
 * certificate of its node is valid. Without TLS, no node is asked.
 */
export async function findMajority(node: ServiceNode, endpoint: Endpoint): Promise<string | null> {
  const { port } = new URL(endpoint.url ?? 'https://localhost')
  const missing = node.status.nodes.filter(({ state }) => state === 'silent')
  const urls = missing.flatMap(({ node: nodeid, url }) => {
    // A node that has started during the outage has had no reports, and knows only the node list.
    const { addresses = {} } = node.nodeList.find((each) => each.nodeid === nodeid) ?? {}
    const listed = Object.values(addresses).map(
      (host) => `https://${isIPv6(host) ? `[${host}]` : host}:${port || 443}`,
    )
    return url === null ? listed : [url, ...listed]
  })
  const ca = endpoint.hasOwnCertificate ? undefined : findCa(node.replica)?.cert
  const asked = [...new Set(urls)].filter(
    (url) => endpoint.isSecure && url.startsWith('https:') && URL.canParse(url),
  )
  const healthy = await Promise.all(asked.map((url) => isHealthy(new Node(url, { ca }))))
  return asked[healthy.indexOf(true)] ?? null
}

async function isHealthy(node: Node): Promise<boolean> {
  const response = await node.attempt({ method: 'GET', path: '/healthz', responseTimeoutMs })
  node.close()
  return !(response instanceof NoResponse) && response.status === 200
}
