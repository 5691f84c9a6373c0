// Keeps track of the URLs at which clients can reach each node.
//
// Every node stores its URL in the group's replicated metadata. Status reports carry the URL too, but they
// are not enough, because a node that restarts would forget the URLs of the nodes that are down.

import { isIPv6 } from 'node:net'
import type { LinkAddresses } from '@quorate/cmap-config'
import { QuorateError, type Replica } from '@quorate/core'

interface UrlRecord {
  /**
   * A group that is restored from a backup has a new id, which keeps it from sending clients to the old
   * group's nodes.
   */
  readonly groupId: number | null

  readonly url: string | null
}

function toRecordKey(nodeid: number): string {
  return `url/${nodeid}`
}

/** Returns the URL that a node last recorded in this group, or `null` if there is none. */
export function findUrl({ metadata, status }: Replica, nodeid: number): string | null {
  const record = metadata.records.get(toRecordKey(nodeid)) as UrlRecord | undefined
  return record?.groupId === status.groupId ? record.url : null
}

/**
 * Records this node's URL if it has changed. Call this periodically, because it gives up if the group cannot
 * commit.
 */
export async function recordUrl(replica: Replica, url: string | null, deadlineMs: number): Promise<void> {
  const { self, groupId, primary } = replica.status
  if (!primary || findUrl(replica, self.nodeid) === url) return

  const record: UrlRecord = { groupId, url }
  try {
    await replica.metadata.update(toRecordKey(self.nodeid), () => record, { deadlineMs })
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
  }
}

/**
 * Returns a node's URL, followed by the equivalent URL on each of its other Corosync links. If the URL's host
 * is not a link address, for example behind a proxy, there are no equivalents.
 */
export function listLinkUrls(url: string | null, addresses: LinkAddresses = {}): string[] {
  if (url === null) return []
  if (!URL.canParse(url)) return [url]

  const { protocol, hostname, port, pathname } = new URL(url)
  const linkHosts = listLinkHosts(protocol, addresses)
  if (!linkHosts.includes(hostname)) return [url]

  const portSuffix = port === '' ? '' : `:${port}`
  const path = pathname.replace(/\/$/, '')
  const otherHosts = linkHosts.filter((host) => host !== hostname)
  return [url, ...otherHosts.map((host) => `${protocol}//${host}${portSuffix}${path}`)]
}

/**
 * Normalizes link addresses the way that `URL.hostname` does. Skips IPv6 addresses with a zone, which a URL
 * cannot express.
 */
function listLinkHosts(protocol: string, addresses: LinkAddresses): string[] {
  return Object.values(addresses)
    .map((address) => `${protocol}//${toUrlHost(address)}`)
    .filter((origin) => URL.canParse(origin))
    .map((origin) => new URL(origin).hostname)
}

/** Adds the brackets that an IPv6 address needs in a URL. */
export function toUrlHost(address: string): string {
  return isIPv6(address) ? `[${address}]` : address
}
