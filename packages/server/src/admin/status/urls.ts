// The last URL of each node, as a record in the replica's metadata. Reports would not do: a node that
// restarts would forget the nodes that are down.

import { isIPv6 } from 'node:net'
import type { LinkAddresses } from '@quorate/cmap-config'
import { QuorateError, type Replica } from '@quorate/core'

interface UrlRecord {
  /** A restored backup has another id. It must not send clients to the nodes of the old group. */
  readonly groupId: number | null
  readonly url: string | null
}

const toKey = (nodeid: number): string => `url/${nodeid}`

/** Returns the URL that a node has last recorded; `null` if it has none. */
export function findUrl({ metadata, status }: Replica, nodeid: number): string | null {
  const record = metadata.records.get(toKey(nodeid)) as UrlRecord | undefined
  return record?.groupId === status.groupId ? record.url : null
}

/**
 * Records the URL of this node, if it has changed. If the group cannot commit now, a later call tries again.
 */
export async function recordUrl(replica: Replica, url: string | null, deadlineMs: number): Promise<void> {
  const { self, groupId, primary } = replica.status
  if (!primary || findUrl(replica, self.nodeid) === url) return
  try {
    await replica.metadata.update(toKey(self.nodeid), (): UrlRecord => ({ groupId, url }), { deadlineMs })
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
  }
}

/**
 * Returns the URL of a node, and the same URL with the address of each other link. A URL whose host is not
 * that of a link, as behind a proxy, is the only one.
 */
export function listLinkUrls(url: string | null, addresses: LinkAddresses = {}): string[] {
  if (url === null) return []
  if (!URL.canParse(url)) return [url]
  const { protocol, hostname, port, pathname } = new URL(url)
  const hosts = Object.values(addresses)
    .map((address) => `${protocol}//${isIPv6(address) ? `[${address}]` : address}`)
    // An address with a zone has no URL.
    .flatMap((origin) => (URL.canParse(origin) ? new URL(origin).hostname : []))
  if (!hosts.includes(hostname)) return [url]
  const rest = `${port && `:${port}`}${pathname.replace(/\/$/, '')}`
  return [url, ...hosts.filter((host) => host !== hostname).map((host) => `${protocol}//${host}${rest}`)]
}
