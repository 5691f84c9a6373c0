// Finds the addresses for the direct channel to listen on. Corosync can connect its nodes through several
// redundant networks, which it calls links, and a node has one address on each of them.

import { CmapConnection } from '@quorate/cmap-config'

/** Corosync's default for `knet_link_priority`. Links with a higher priority are preferred. */
const defaultPriority = 1

/** Matches one link in a list such as `r(0) ip(10.0.0.1) r(1) ip(10.1.0.1)`. */
const linkPattern = /r\((\d+)\) ip\(([^)]+)\)/g

interface Link {
  readonly address: string
  readonly priority: number
}

/** Returns the IP addresses of a node's links, in the order in which Corosync prefers them. */
export async function readLinkAddresses(nodeid: number): Promise<string[]> {
  await using cmap = await CmapConnection.open({}, { autoDispatch: false })

  // In this runtime key, Corosync has already resolved any host names.
  const linkList = await cmap.getOnThread(`runtime.members.${nodeid}.ip`, 'string')
  const interfaceKeys = await cmap.keysOnThread('totem.interface.')

  const links: Link[] = []
  for (const [, linkNumber, address = ''] of linkList.matchAll(linkPattern)) {
    const priorityKey = `totem.interface.${linkNumber}.knet_link_priority`
    const hasPriority = interfaceKeys.includes(priorityKey)
    const priority = hasPriority ? await cmap.getOnThread(priorityKey, 'uint8') : defaultPriority
    links.push({ address, priority })
  }

  links.sort((a, b) => b.priority - a.priority)
  return links.map((link) => link.address)
}
