// Fetches the roster from other hosts over HTTPS. A host that has missed a change of the node list needs
// this: it may not know the nodes with which it could form a majority, and Corosync forms no stable ring
// until it knows them.

import { isIPv6 } from 'node:net'
import type { ClusterOperations } from '@quorate/client'
import { errorOf, Node, NoResponse } from '@quorate/client/internal'
import { editNodeList, type NodeListChanges } from '@quorate/privileged'
import { plain } from '@quorate/server/internal/command-line'
import { listValues, prepareCallsOf, readIfExists } from '@quorate/server/internal/commands'
import { findClusterId, type HostPaths } from './conf.ts'

/**
 * The values with which a host asks the others. The service saves them, for the time before Corosync has
 * started.
 */
export interface PeerAccess {
  /** Id of this host's node. */
  readonly nodeid: number
  /** Port at which the other nodes listen. */
  readonly port: number
  /** Certificate of the CA, in PEM. */
  readonly ca: string
  /** True if this node has `--tls-cert`. It then also trusts the CAs of the system. */
  readonly hasOwnCertificate: boolean
  readonly token: string
}

/** Hosts that are down delay the start of Corosync by this time, in milliseconds. */
const responseTimeoutMs = 2_000

/**
 * Returns the rosters of those hosts that respond. Hosts that are down are no error.
 *
 * @throws {Error} hosts accept the connection, but none returns a roster
 */
export async function fetchRosters(
  { port, ca: groupCa, hasOwnCertificate, token }: PeerAccess,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<NodeListChanges[]> {
  const { request, read } = prepareCallsOf<ClusterOperations>('cluster')('queries', 'roster', { token })
  const failures = new Set<string>()
  const ask = async (address: string, ca: string | undefined): Promise<NodeListChanges[]> => {
    const node = new Node(`https://${isIPv6(address) ? `[${address}]` : address}:${port}`, { ca })
    const response = await node.attempt({ ...request, responseTimeoutMs, signal })
    node.close()
    if (response instanceof NoResponse) {
      if (response.isAccepted) failures.add(`${node.url}: ${response.message}`)
    } else if (response.status === 200) return [read(response)]
    else failures.add(`${node.url}: ${errorOf(response).message}`)
    return []
  }
  const cas = hasOwnCertificate ? [groupCa, undefined] : [groupCa]
  const rosters = (await Promise.all(addresses.flatMap((each) => cas.map((ca) => ask(each, ca))))).flat()
  signal.throwIfAborted()
  if (rosters.length > 0 || failures.size === 0) return rosters
  throw new Error(
    plain(`No host has returned its node list (${[...failures].sort().join('; ')}). See "quorate doctor"`),
  )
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
 * @throws {Error} as `fetchRosters`, or the editor has rejected the changes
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
  // A removed host disturbs nobody, because the others ignore it. Its service will take it out of the
  // cluster.
  if (!changes.removed.includes(access.nodeid)) await editNodeList(editor, changes)
  return rosters.length
}
