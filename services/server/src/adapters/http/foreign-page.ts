// Protects against cross-site request forgery and DNS rebinding. A service without tokens trusts everyone who
// can reach it, so without these checks any web page that such a user opens could use the service through
// their browser.
//
// A page is foreign unless it is from the same origin, from a node of the group, or from an allowed host.

import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { isLoopback } from './listen.ts'

/**
 * The names under which browsers may reach this service. `localhost`, IP addresses and this host's name are
 * always allowed.
 */
export interface OwnNames {
  /** Additional host names of this service, in lower case. */
  readonly hosts: readonly string[]

  /**
   * Returns the URLs of all nodes. Pages from these URLs may use this node, so that a page still works after
   * the node that served it has failed.
   */
  urls(): readonly string[]
}

type RequestHead = Pick<IncomingMessage, 'method' | 'headers'> & { readonly socket: object }

/** Returns why a request must be rejected, or `null` if it is allowed. */
export function findForeignPageDenial(request: RequestHead, names: OwnNames): string | null {
  const { host, origin = '' } = request.headers

  // In a DNS rebinding attack, a page's owner points its host name at this service, so that the browser
  // treats both as one site. That cannot be done with an IP address.
  if (host !== undefined) {
    const target = parseUrl(`http://${host}`)
    if (!isOwnHost(target?.hostname ?? '', names)) {
      return `This service does not know the host name '${host}'. If that is its name, ${formatHint(target)}`
    }
  }

  // Anyone on the network can forge a plain HTTP page, and the browser would send its client certificate on
  // that page's behalf.
  if (hasTls(request) && isRemotePlainPage(origin)) {
    return `The page of ${origin} has no TLS, so it needs an access token. Or open it with https://`
  }

  return findForeignOriginDenial(request, names)
}

/** Like `findForeignPageDenial`, but for requests that may have a token. It accepts any host name. */
export function findForeignOriginDenial(request: RequestHead, names: OwnNames): string | null {
  const { origin } = request.headers
  if (isOwnPage(origin, names) || !isCrossOrigin(request) || isLinkNavigation(request)) return null

  return `Web pages of ${origin ?? 'other sites'} may not use this service. If you trust them, ${formatHint(parseUrl(origin))}`
}

function isCrossOrigin(request: RequestHead): boolean {
  const { host, origin, 'sec-fetch-site': site } = request.headers
  if (site !== undefined) return site !== 'same-origin' && site !== 'none'

  // Browsers omit Sec-Fetch-Site for a remote service without TLS, so fall back to comparing Origin and Host.
  if (origin === undefined) return false
  const page = parseUrl(origin)
  if (page === null || page.origin === 'null' || host === undefined) return true

  // On a plain connection the page may have either scheme, because a proxy may have terminated TLS.
  const protocol = hasTls(request) ? 'https:' : page.protocol
  return page.origin !== parseUrl(`${protocol}//${host}`)?.origin
}

function isLinkNavigation({ method, headers }: RequestHead): boolean {
  return headers['sec-fetch-mode'] === 'navigate' && (method === 'GET' || method === 'HEAD')
}

function isRemotePlainPage(origin: string): boolean {
  const page = parseUrl(origin)
  return page?.protocol === 'http:' && !isLoopback(stripIpv6Brackets(page.hostname))
}

/** Whether a page from this origin may use the service even though it has another host or port. */
export function isOwnPage(origin: string | undefined, { hosts, urls }: OwnNames): boolean {
  const page = parseUrl(origin)
  if (page === null) return false

  return (
    hosts.includes(page.hostname) || urls().some((url) => normalizeOrigin(url) === normalizeOrigin(page.href))
  )
}

/** Returns a URL's origin, treating `localhost` as `127.0.0.1`. */
const normalizeOrigin = (url: string): string => new URL(url).origin.replace('//localhost', '//127.0.0.1')

function isOwnHost(name: string, { hosts, urls }: OwnNames): boolean {
  const isAddress = isIP(stripIpv6Brackets(name)) !== 0
  if (isAddress || name === 'localhost' || hosts.includes(name) || name === hostname().toLowerCase()) {
    return true
  }
  return urls().some((url) => new URL(url).hostname === name)
}

const hasTls = ({ socket }: RequestHead): boolean => 'encrypted' in socket

const formatHint = (url: URL | null): string => `start it with --allow-host ${url?.hostname || 'NAME'}`

const stripIpv6Brackets = (host: string): string => host.replace(/^\[(.*)\]$/, '$1')

function parseUrl(url: string | undefined): URL | null {
  return url !== undefined && URL.canParse(url) ? new URL(url) : null
}
