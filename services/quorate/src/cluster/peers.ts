// Fetches the roster (see roster.ts) from other hosts over HTTPS.
//
// A host that missed a change to the node list cannot rely on replication to catch up. It may not know the
// nodes with which it could form a majority, and Corosync does not form a stable ring until it does.

import { isIPv6 } from 'node:net'
import type { ClusterOperations } from '@quorate/client'
import { errorOf, Node, NoResponse } from '@quorate/client/internal'
import { editNodeList, type NodeEntry, type NodeListChanges } from '@quorate/privileged'
import { plain } from '@quorate/server/internal/command-line'
import { createCallPreparer, listValues } from '@quorate/server/internal/commands'
import { readJsonOrNull, readTextOrEmpty } from '../text.ts'
import { findClusterId, type HostPaths } from './conf.ts'

/** Everything that a host needs to query its peers. The service saves it for use before Corosync starts. */
export interface PeerAccess {
  /** This host's node id. */
  readonly nodeid: number

  /** The port on which the other nodes listen. */
  readonly port: number

  /** The certificate of the group's CA, in PEM. */
  readonly ca: string

  /** True if this node has `--tls-cert`, in which case it also trusts the system's CAs. */
  readonly hasOwnCertificate: boolean

  /** The result of `derivePeerToken`. */
  readonly token: string
}

/** A host that is down delays the start of Corosync by this long. */
const responseTimeoutMs = 2_000

/**
 * Returns the rosters of all hosts that respond, and ignores hosts that are down.
 *
 * @throws {Error} if some hosts accept the connection, but none of them returns a roster
 */
export async function fetchRosters(
  { port, ca: groupCa, hasOwnCertificate, token }: PeerAccess,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<NodeListChanges[]> {
  const prepareCall = createCallPreparer<ClusterOperations>('cluster')
  const { request, read } = prepareCall('queries', 'roster', { token })
  const failures = new Set<string>()

  async function fetchRoster(address: string, ca: string | undefined): Promise<NodeListChanges | null> {
    const node = new Node(formatUrl(address, port), { ca })
    const response = await node.attempt({ ...request, responseTimeoutMs, signal })
    node.close()

    if (response instanceof NoResponse) {
      if (response.isAccepted) failures.add(`${node.url}: ${response.message}`)
      return null
    }
    if (response.status !== 200) {
      failures.add(`${node.url}: ${errorOf(response).message}`)
      return null
    }
    return read(response)
  }

  // `undefined` selects the system's CAs.
  const trustedCas = hasOwnCertificate ? [groupCa, undefined] : [groupCa]
  const attempts = addresses.flatMap((address) => trustedCas.map((ca) => fetchRoster(address, ca)))
  const results = await Promise.all(attempts)
  signal.throwIfAborted()

  const rosters = results.filter((roster) => roster !== null)
  if (rosters.length === 0 && failures.size > 0) {
    const reasons = [...failures].sort().join('; ')
    throw new Error(plain(`No host has returned its node list (${reasons}). See "quorate doctor"`))
  }
  return rosters
}

function formatUrl(address: string, port: number): string {
  const host = isIPv6(address) ? `[${address}]` : address
  return `https://${host}:${port}`
}

/** Merges rosters, some possibly outdated. A removal always wins, because node ids are never reused. */
export function mergeRosters(rosters: readonly NodeListChanges[]): NodeListChanges {
  const removedIds = new Set(rosters.flatMap((roster) => roster.removed))

  const addedById = new Map<number, NodeEntry>()
  for (const entry of rosters.flatMap((roster) => roster.added)) {
    if (!removedIds.has(entry.nodeid)) addedById.set(entry.nodeid, entry)
  }

  return { added: [...addedById.values()], removed: [...removedIds] }
}

/**
 * Updates corosync.conf before Corosync starts, and returns the number of responses from other hosts.
 *
 * @throws {Error} if `fetchRosters` fails, or the privileged editor rejects the changes
 */
export async function refreshNodeList(paths: HostPaths, signal: AbortSignal): Promise<number> {
  const access = readJsonOrNull<PeerAccess>(paths.peerAccess)
  const conf = readTextOrEmpty(paths.conf)
  if (access === null || findClusterId(conf) === null) return 0

  const rosters = await fetchRosters(access, listValues(conf, /ring\d_addr/), signal)
  const changes = mergeRosters(rosters)

  // A removed host can safely start with its old list, because the other hosts ignore it. Its service will
  // then take it out of the cluster.
  if (!changes.removed.includes(access.nodeid)) await editNodeList(paths.editor, changes)
  return rosters.length
}
