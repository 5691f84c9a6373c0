// The names in the certificate of a node.

import { isIP, isIPv6 } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { isWildcard } from '../http/listen.ts'

/** Returns the given host names and addresses, and all that this host has at present, sorted. */
export function listNames(given: readonly string[]): string[] {
  const addresses = Object.values(networkInterfaces())
    .flatMap((each) => each ?? [])
    // No URL can name an address that needs a zone.
    .filter(({ scopeid }) => !scopeid)
    .map(({ address }) => address)
  const names = [...given, ...addresses, hostname(), 'localhost', '127.0.0.1', '::1']
  return [...new Set(names.flatMap(normalize))].sort()
}

/**
 * Returns a name as clients compare it. Omits a name that no URL can have: strict clients would reject the
 * certificate.
 */
function normalize(name: string): string[] {
  const url = `https://${isIPv6(name) ? `[${name}]` : name}`
  if (!URL.canParse(url)) return []
  const host = new URL(url).hostname.replaceAll(/^\[|\]$|\.$/g, '')
  return (isIP(host) ? !isWildcard(host) : /^[\w-]+(\.[\w-]+)*$/.test(host)) ? [host] : []
}
