// Recognizes requests that foreign web pages send through a user's browser. A service without tokens trusts
// everybody who can reach it. Without this check, any web page that such a person opens could use the
// service, too.

import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { isLoopback } from './listen.ts'

/**
 * How browsers may reach this service. `localhost`, addresses and this host's own name are always allowed.
 */
export interface OwnNames {
  /** Further host names of this service, in lower case. */
  readonly hosts: readonly string[]
  /**
   * Returns the URLs of all nodes. Pages from these URLs may use this node, so that a page still works after
   * the node that served it has failed.
   */
  urls(): readonly string[]
}

type Head = Pick<IncomingMessage, 'method' | 'headers'> & { readonly socket: object }

/** Returns why a request must be rejected, or `null` if it is allowed. */
export function denialOfForeignPage(request: Head, names: OwnNames): string | null {
  const { host, origin = '' } = request.headers
  const page = parse(origin)
  const asked = host === undefined ? null : parse(`http://${host}`)
  // DNS rebinding: the owner of a page can let its host name resolve to this service, so that the browser
  // treats both as one site. That is impossible with an IP address in place of the name.
  if (host !== undefined && !isOurs(asked?.hostname ?? '', names)) {
    return `This service does not know the host name '${host}'. If that is its name, ${advice(asked)}`
  }
  // Anybody on the network can forge a page without TLS, and the browser would send its client certificate
  // for it.
  if (hasTls(request) && page?.protocol === 'http:' && !isLoopback(page.hostname.replace(/^\[|\]$/g, ''))) {
    return `The page of ${origin} has no TLS, so it needs an access token. Or open it with https://`
  }
  return denialOfForeignOrigin(request, names)
}

/** Like `denialOfForeignPage`, but for requests that may have a token. It accepts any host name. */
export function denialOfForeignOrigin(request: Head, names: OwnNames): string | null {
  const { method, headers } = request
  const { host, origin, 'sec-fetch-site': site, 'sec-fetch-mode': mode } = headers
  const page = origin === undefined ? null : parse(origin)
  // Without TLS, a proxy may have terminated it. So the page may then have either scheme.
  const asked = host === undefined ? null : parse(`${hasTls(request) ? 'https:' : page?.protocol}//${host}`)
  if (isOwnPage(origin, names)) return null
  // Browsers omit Sec-Fetch-Site if the service is on another host and has no TLS.
  const isForeign =
    site === undefined
      ? origin !== undefined && (page === null || page.origin === 'null' || page.origin !== asked?.origin)
      : site !== 'same-origin' && site !== 'none'
  const isLink = mode === 'navigate' && (method === 'GET' || method === 'HEAD')
  if (!isForeign || isLink) return null
  return `Web pages of ${origin ?? 'other sites'} may not use this service. If you trust them, ${advice(page)}`
}

/** Whether a page of this origin may use the service, although it comes from another host or port. */
export function isOwnPage(origin: string | undefined, { hosts, urls }: OwnNames): boolean {
  const page = origin === undefined ? null : parse(origin)
  if (page === null) return false
  return hosts.includes(page.hostname) || urls().some((url) => originOf(url) === originOf(page.href))
}

/** Returns the origin of a URL. It is the same for `localhost` and `127.0.0.1`. */
const originOf = (url: string): string => new URL(url).origin.replace('//localhost', '//127.0.0.1')

function isOurs(name: string, { hosts, urls }: OwnNames): boolean {
  const isAddress = isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0
  if (isAddress || name === 'localhost' || hosts.includes(name) || name === hostname().toLowerCase()) {
    return true
  }
  return urls().some((url) => new URL(url).hostname === name)
}

const hasTls = ({ socket }: Head): boolean => 'encrypted' in socket

const advice = (url: URL | null): string => `start it with --allow-host ${url?.hostname || 'NAME'}`

const parse = (url: string): URL | null => (URL.canParse(url) ? new URL(url) : null)
