// Reads the state of this host's network links from Corosync's statistics, for the `status` and `doctor`
// commands. Corosync can connect two hosts through several redundant links.

/** One network path between this host and another. */
export interface Link {
  /** Node id of the other host. */
  readonly peer: number

  /** The link number, such as 0 for `ring0_addr` in corosync.conf. */
  readonly link: number

  readonly isUp: boolean
}

/** Matches the keys that `toLinkKey` returns. */
const linkKeyPattern = /^stats\.knet\.node(\d+)\.link(\d+)\.connected$/

/** Returns the statistics key whose value is 1 while a link is connected. Only the knet transport has it. */
export function toLinkKey(peer: number, link: number | string): string {
  return `stats.knet.node${peer}.link${link}.connected`
}

/** Extracts the links from Corosync's statistics, sorted by link number and then by peer. */
export function readLinks(stats: Iterable<readonly [key: string, value: unknown]>, self: number): Link[] {
  const links: Link[] = []

  for (const [key, value] of stats) {
    const match = linkKeyPattern.exec(key)
    if (match === null) continue

    const [, peer, link] = match
    const isLoopback = Number(peer) === self
    if (!isLoopback) links.push({ peer: Number(peer), link: Number(link), isUp: Number(value) === 1 })
  }

  return links.sort((a, b) => a.link - b.link || a.peer - b.peer)
}

/** Formats links for use in a sentence: `link 0 to node 2, link 0 to node 3`. */
export function nameLinks(links: readonly Link[]): string {
  return links.map(({ link, peer }) => `link ${link} to node ${peer}`).join(', ')
}

/** Advice for a link that is down even though Corosync runs at both ends. It follows the word "check". */
export const linkHint = 'the network, and that firewalls allow UDP port 5405 plus the number of the link'

/**
 * Advice for an MTU mismatch. A host that only loses large packets still passes on Corosync's token, so all
 * its links appear to work.
 */
export const mtuHint =
  'If the log of Corosync repeats "Retransmit List", check that all hosts and switches have the same MTU'
