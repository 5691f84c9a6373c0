// Reads the node list of this host's corosync.conf, for commands that must work while Corosync is down.

import { lookup } from 'node:dns/promises'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'

export const corosyncPaths = {
  conf: '/etc/corosync/corosync.conf',
  key: '/etc/corosync/authkey',
}

/** Returns the path of the file that admits a service's user to Corosync. */
export function locateAccessFile(user: string): string {
  return `/etc/corosync/uidgid.d/${user}`
}

/** Maximum number of links, which are Corosync's redundant networks between the nodes. */
export const linksMax = 8

const commentLine = /^\s*#.*/gm
const nodeBlock = /^\s*node\s*\{[^}]*/gm

/** An entry in the node list. */
export interface ListedNode {
  readonly nodeid: number

  /** Its votes in Corosync's quorum. They do not affect who votes in a group. */
  readonly votes: number

  /** The node's address on each link. pcs and Proxmox may write host names instead of IP addresses. */
  readonly addresses: readonly string[]

  /** The subset of `addresses` that does not belong to this host. */
  readonly foreign: readonly string[]
}

/** Returns the value of every key in `conf` that matches `keyPattern`. */
export function listValues(conf: string, keyPattern: RegExp): string[] {
  const assignment = new RegExp(`^\\s*${keyPattern.source}\\s*:\\s*(\\S+)`, 'gm')
  return [...conf.matchAll(assignment)].map(([, value]) => value as string)
}

/** Returns the addresses of the first node in `conf`, ordered by link number. */
export function listLinks(conf: string): string[] {
  const addresses: string[] = []
  for (let link = 0; link < linksMax; link++) {
    const [address] = listValues(conf, new RegExp(`ring${link}_addr`))
    if (address !== undefined) addresses.push(address)
  }
  return addresses
}

/**
 * Returns the nodes in this host's corosync.conf, sorted by id. The list is empty if the host is not part of
 * a cluster or this user cannot read the file.
 */
export async function readNodeList(): Promise<ListedNode[]> {
  const conf = await readFile(corosyncPaths.conf, 'utf8').catch(() => '')
  if (!existsSync(corosyncPaths.key)) return []

  const localAddresses = listLocalAddresses()
  const blocks = conf.replaceAll(commentLine, '').match(nodeBlock) ?? []

  const nodes = await Promise.all(blocks.map((block) => resolveNode(block, localAddresses)))
  return nodes.sort((a, b) => a.nodeid - b.nodeid)
}

/** Finds this host's entry, which is the first with at least one local address. */
export function findOwnEntry(nodes: readonly ListedNode[]): ListedNode | undefined {
  return nodes.find(({ addresses, foreign }) => foreign.length < addresses.length)
}

async function resolveNode(block: string, localAddresses: readonly string[]): Promise<ListedNode> {
  const [nodeid] = listValues(block, /nodeid/)
  const [votes = 1] = listValues(block, /quorum_votes/)
  const addresses = listLinks(block)

  const isLocal = await Promise.all(addresses.map((address) => resolvesToAny(address, localAddresses)))
  const foreign = addresses.filter((_, index) => !isLocal[index])
  return { nodeid: Number(nodeid), votes: Number(votes), addresses, foreign }
}

function listLocalAddresses(): string[] {
  const interfaces = Object.values(networkInterfaces()).flatMap((entries) => entries ?? [])
  return interfaces.map(({ address }) => normalizeAddress(address))
}

async function resolvesToAny(host: string, addresses: readonly string[]): Promise<boolean> {
  const resolved = await lookup(host, { all: true }).catch(() => [])
  return resolved.some(({ address }) => addresses.includes(normalizeAddress(address)))
}

/** Uses the URL parser to give an IPv6 address its canonical spelling. Leaves other addresses unchanged. */
function normalizeAddress(address: string): string {
  const url = `http://[${address}]`
  return URL.canParse(url) ? new URL(url).hostname : address
}
