// Remembers the URL at which the page can reach each node.
//
// One status is not enough for that, because a node with an empty disk knows no URL of the nodes that are
// down. Also, the address at which the user opened the page, the home URL, may work where the URL that its node
// advertises does not, as with an SSH tunnel.

import type { NodeReport } from '@quorate/client'

interface NodesStatus {
  /** The node that sent the status. */
  readonly node: number

  readonly nodes: readonly Pick<NodeReport, 'node' | 'url' | 'state'>[]
}

export class NodeUrls {
  readonly #homeUrl: string
  readonly #advertised = new Map<number, string>()

  /** The node that last responded at the home URL. */
  #homeNode: number | null = null

  /** @param playgroundUrls the URLs of nodes 1, 2 and 3, which a playground knows in advance */
  constructor(homeUrl: string, playgroundUrls: readonly string[]) {
    this.#homeUrl = homeUrl
    for (const [index, url] of playgroundUrls.entries()) this.#advertised.set(index + 1, url)
  }

  record(status: NodesStatus, senderUrl: string): void {
    if (senderUrl === this.#homeUrl) this.#homeNode = status.node

    for (const { node, url } of status.nodes) {
      if (url !== null) this.#advertised.set(node, url)
    }
  }

  /** Returns `undefined` if the page knows no URL of this node. */
  find(node: number): string | undefined {
    return node === this.#homeNode ? this.#homeUrl : this.#advertised.get(node)
  }

  /** Returns the URLs of the group's other nodes, with the ready nodes first. */
  listFallbacks(status: NodesStatus): string[] {
    const rank = (state: NodeReport['state']): number => (state === 'ready' ? 0 : 1)

    return status.nodes
      .filter(({ node }) => node !== status.node)
      .sort((a, b) => rank(a.state) - rank(b.state))
      .flatMap(({ node }) => this.find(node) ?? [])
  }
}
