// Collects the subject alternative names for a node's certificate.

import { isIP, isIPv6 } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { isWildcard } from '../http/listen.ts'

const hostNamePattern = /^[\w-]+(\.[\w-]+)*$/

/** Returns the configured names and this host's current names and addresses, sorted and deduplicated. */
export function listNames(configured: readonly string[]): string[] {
  const names = [...configured, ...listInterfaceAddresses(), hostname(), 'localhost', '127.0.0.1', '::1']
  const normalized = names.map(normalize).filter((name) => name !== null)
  return [...new Set(normalized)].sort()
}

function listInterfaceAddresses(): string[] {
  const entries = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])

  // An address that needs a zone, such as fe80::1%eth0, cannot appear in a URL.
  return entries.filter(({ scopeid }) => !scopeid).map(({ address }) => address)
}

/**
 * Returns a name in the form in which clients compare it. Returns `null` for a wildcard address, and for a
 * name that is invalid in a URL, which would make strict clients reject the whole certificate.
 */
function normalize(name: string): string | null {
  const url = isIPv6(name) ? `https://[${name}]` : `https://${name}`
  if (!URL.canParse(url)) return null

  // Strip the brackets of an IPv6 address and the trailing dot of a host name.
  const host = new URL(url).hostname.replaceAll(/^\[|\]$|\.$/g, '')
  const isUsable = isIP(host) ? !isWildcard(host) : hostNamePattern.test(host)
  return isUsable ? host : null
}
