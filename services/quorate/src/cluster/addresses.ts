// Chooses the IP addresses under which this host joins a cluster. Corosync calls each network between the
// hosts a link, and every host needs exactly one address per link.

import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { plain, UsageError } from '@quorate/server/internal/command-line'
import { corosyncPort } from '../port.ts'

/** Returns the addresses at which other hosts may reach this one, excluding loopback and scoped addresses. */
export function listAddresses(): string[] {
  const addresses = Object.values(networkInterfaces())
    .flatMap((entries) => entries ?? [])
    .filter(({ internal, scopeid }) => !internal && !scopeid)
    .map(({ address }) => address)

  return [...new Set(addresses)]
}

/**
 * Returns this host's address on each link.
 *
 * @param requested the values of `--address`, or an empty list to choose automatically
 * @param peerAddresses the addresses of another host in the cluster, or an empty list for the first host
 * @throws {UsageError} if an address does not belong to this host, or there is no obvious choice
 */
export async function chooseAddresses(
  requested: readonly string[],
  peerAddresses: readonly string[] = [],
): Promise<readonly string[]> {
  const available = listAddresses()
  const hasPeer = peerAddresses.length > 0
  const defaults = hasPeer ? await Promise.all(peerAddresses.map(findSourceAddress)) : preferIPv4(available)
  const chosen = requested.length > 0 ? requested : defaults

  // Counting the matches among the available addresses rules out both duplicates and foreign addresses.
  const linkCount = hasPeer ? peerAddresses.length : Math.max(1, requested.length)
  const matches = available.filter((address) => chosen.includes(address))
  if (chosen.length === linkCount && matches.length === linkCount) return chosen

  let advice = 'Give --address once for each network between the hosts'
  if (hasPeer) advice += `, like ${peerAddresses.join(' and ')}`
  if (requested.length > 0) advice += ` (got ${requested.join(' and ')})`
  throw new UsageError(plain(`${advice}. This host has: ${available.join(', ') || 'no address'}.`))
}

function preferIPv4(addresses: readonly string[]): readonly string[] {
  const ipv4 = addresses.filter((address) => !isIPv6(address))
  return ipv4.length > 0 ? ipv4 : addresses
}

/** Returns the address from which this host reaches `peer`, or an empty string if there is no route. */
async function findSourceAddress(peer: string): Promise<string> {
  const socket = createSocket(isIPv6(peer) ? 'udp6' : 'udp4')

  try {
    // Connecting a UDP socket makes the kernel pick a route, but sends nothing.
    socket.connect(corosyncPort, peer)
    await once(socket, 'connect')
    return socket.address().address
  } catch {
    return ''
  } finally {
    socket.close()
  }
}
