// Fetches the roster from other hosts over HTTPS. A host that has missed a change of the node list needs this: it may
// not know the nodes with which it could form a majority, and Corosync forms no stable ring until it knows them.

import { isIPv6 } from 'node:net'
import { ServiceError } from '@quorate/client'
import { Nodes, resultOf } from '@quorate/client/base'
import { editNodeList, type NodeListChanges } from '@quorate/privileged'
import { findClusterId, type HostPaths, listValues, readIfExists } from './conf.ts'

/** The values with which a host asks the others. The service saves them, for the time before Corosync has started. */
export interface PeerAccess {
  /** Id of this host's node. */
  readonly nodeid: number
  readonly port: number
  /** Certificate of the CA, in PEM. */
  readonly ca: string
  readonly token: string
}

/** Hosts that are down delay the start of Corosync by this time, in milliseconds. */
const responseTimeoutMs = 2_000

/** Returns the rosters of those hosts that respond. */
export async function fetchRosters(
  { port, ca, token }: PeerAccess,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<NodeListChanges[]> {
  const ask = async (address: string): Promise<NodeListChanges[]> => {
    const url = `https://${isIPv6(address) ? `[${address}]` : address}:${port}`
    const nodes = new Nodes([url], { token, ca, responseTimeoutMs, deadlineMs: 1 })
    try {
      return [resultOf(await nodes.ask(() => ({ method: 'GET', path: '/cluster/nodes' }), { signal }))]
    } catch (error) {
      // The status of this node says which hosts are missing.
      if (error instanceof ServiceError) return []
      throw error
    } finally {
      nodes.close()
    }
  }
  return (await Promise.all(addresses.map(ask))).flat()
}

/** Combines rosters of which some may be outdated. */
export function mergeRosters(rosters: readonly NodeListChanges[]): NodeListChanges {
  const removed = [...new Set(rosters.flatMap((each) => each.removed))]
  const added = new Map(rosters.flatMap((each) => each.added).map((entry) => [entry.nodeid, entry]))
  return { added: [...added.values()].filter(({ nodeid }) => !removed.includes(nodeid)), removed }
}

/**
 * Brings corosync.conf up to date before Corosync starts. Returns the number of hosts that have responded.
 *
 * @throws {Error} the editor has rejected the changes
 */
export async function refreshNodeList(
  { peerAccess, conf, editor }: HostPaths,
  signal: AbortSignal,
): Promise<number> {
  const access: PeerAccess | null = JSON.parse(`${readIfExists(peerAccess)}`)
  const text = `${readIfExists(conf)}`
  if (access === null || findClusterId(text) === null) return 0
  const rosters = await fetchRosters(access, listValues(text, /ring\d_addr/), signal)
  const changes = mergeRosters(rosters)
  // A removed host disturbs nobody, because the others ignore it. Its service will take it out of the cluster.
  if (!changes.removed.includes(access.nodeid)) await editNodeList(editor, changes)
  return rosters.length
}
