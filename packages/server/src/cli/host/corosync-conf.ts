// Reads the node list of this host's corosync.conf, for commands that must work while Corosync is down.

import { lookup } from 'node:dns/promises'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'

export const corosyncPaths = {
  conf: '/etc/corosync/corosync.conf',
  key: '/etc/corosync/authkey',
}

/** Corosync supports this many networks between the nodes. */
export const linksMax = 8

/** Returns the values of all keys in a corosync.conf whose name matches. */
export const listValues = (conf: string, { source }: RegExp): string[] =>
  [...conf.matchAll(new RegExp(`^\\s*${source}\\s*:\\s*(\\S+)`, 'gm'))].map(([, value]) => value as string)

/** Returns the addresses of the first node in a corosync.conf, in the order of their links. */
export const listLinks = (conf: string): string[] =>
  Array.from({ length: linksMax }, (_, link) =>
    listValues(conf, new RegExp(`ring${link}_addr`)).slice(0, 1),
  ).flat()

/** A node in a corosync.conf. */
export interface ListedNode {
  readonly nodeid: number
  /** The addresses of its links. pcs and Proxmox may write host names. */
  readonly addresses: readonly string[]
  /** Those that this host does not have. */
  readonly foreign: readonly string[]
}

/**
 * Returns the nodes in this host's corosync.conf. Empty if the host is not part of a cluster, or this user
 * cannot read it.
 */
export async function readNodeList(): Promise<ListedNode[]> {
  const conf = await readFile(corosyncPaths.conf, 'utf8').catch(() => '')
  if (!existsSync(corosyncPaths.key)) return []
  const own = Object.values(networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address))
  const isOwn = async (host: string): Promise<boolean> =>
    (await lookup(host, { all: true }).catch(() => [])).some(({ address }) =>
      own.some((each) => normalize(each) === normalize(address)),
    )
  const blocks = conf.replaceAll(/^\s*#.*/gm, '').match(/^\s*node\s*\{[^}]*/gm) ?? []
  const readNode = async (block: string): Promise<ListedNode> => {
    const addresses = listLinks(block)
    const areOwn = await Promise.all(addresses.map(isOwn))
    const foreign = addresses.filter((_, link) => !areOwn[link])
    return { nodeid: Number(listValues(block, /nodeid/)[0]), addresses, foreign }
  }
  return (await Promise.all(blocks.map(readNode))).sort((a, b) => a.nodeid - b.nodeid)
}

/** An IPv6 address can be written in several ways. */
const normalize = (address: string): string =>
  URL.canParse(`http://[${address}]`) ? new URL(`http://[${address}]`).hostname : address

/** Returns the node of this host: the one that has at least one of its addresses. */
export const findOwnEntry = (nodes: readonly ListedNode[]): ListedNode | undefined =>
  nodes.find(({ addresses, foreign }) => foreign.length < addresses.length)
