// Corosync's links from this host to the others, as its statistics show them. `status` and `doctor` both read
// them here.

/** One of the networks between this host and another. */
export interface Link {
  /** Node id of the other host. */
  readonly peer: number
  /** Number of the link, as in `ring0_addr`. */
  readonly link: number
  readonly isUp: boolean
}

/**
 * Returns the key of Corosync's statistics that is 1 while a link is connected. Only the transport knet has
 * it.
 */
export const toLinkKey = (peer: number, link: number | string): string =>
  `stats.knet.node${peer}.link${link}.connected`

/**
 * Returns the links in these statistics, sorted by link and peer. Ignores other keys, and the loopback link
 * of `self`.
 */
export function readLinks(stats: Iterable<readonly [key: string, value: unknown]>, self: number): Link[] {
  return [...stats]
    .flatMap(([key, value]) => {
      const [, peer, link] = /^stats\.knet\.node(\d+)\.link(\d+)\.connected$/.exec(key) ?? []
      if (peer === undefined || Number(peer) === self) return []
      return { peer: Number(peer), link: Number(link), isUp: Number(value) === 1 }
    })
    .sort((a, b) => a.link - b.link || a.peer - b.peer)
}

/** Names links in a sentence: `link 0 to node 2, link 0 to node 3`. */
export const nameLinks = (links: readonly Link[]): string =>
  links.map(({ link, peer }) => `link ${link} to node ${peer}`).join(', ')

/** Advice for a link that is down, although Corosync runs at both ends. It continues a sentence. */
export const linkHint = 'the network, and that firewalls allow UDP port 5405 plus the number of the link'

/** A host that loses only large packets still passes the token on, so all links seem to work. */
export const mtuHint =
  'If the log of Corosync repeats "Retransmit List", check that all hosts and switches have the same MTU'
