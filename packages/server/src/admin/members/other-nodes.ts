// The safeguard of `force`: asks the other nodes whether they continue as the majority, although Corosync has
// lost them.

import { isIPv6 } from 'node:net'
import type { NodeReport } from '@quorate/client'
import { errorOf, Node, NoResponse } from '@quorate/client/internal'
import { findCa } from '../../adapters/tls/ca.ts'
import type { Endpoint } from '../../adapters/tls/endpoint.ts'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import type { ServiceNode } from '../../service/service-node.ts'

/** `/healthz` takes up to 2 s. */
const responseTimeoutMs = 5_000

/** A node is asked in several ways. Of the results, the one that comes first in this list counts. */
const states = ['majority', 'no-majority', 'unverified', 'unreachable'] as const

interface Probe {
  readonly nodeid: number
  readonly state: (typeof states)[number]
  /** The source of this result, such as a URL and its error. */
  readonly evidence: string
}

/**
 * Checks that no other node is part of a majority. Returns warnings about what this could not rule out.
 *
 * @throws {RequestError} `majority-elsewhere`; `node-unverified`: a node accepts connections, but its state
 * is unknown
 */
export async function checkOtherNodes(node: ServiceNode, endpoint: Endpoint): Promise<string[]> {
  const { conflict, members } = node.replica.status
  // Siblings in the view take part in the round that chooses between them, so they cannot continue
  // separately.
  const siblings = conflict?.reason === 'siblings' ? conflict.sides.flat() : []
  const present = [
    node.nodeid,
    ...siblings.filter((sibling) => members.some(({ nodeid }) => nodeid === sibling)),
  ]
  const others = node.status.nodes.filter(
    (each) => !present.includes(each.node) && (each.state === 'silent' || each.state === 'ready'),
  )
  const probes = await Promise.all(others.map((each) => probeNode(node, endpoint, each)))
  const working = probes.find(({ state }) => state === 'majority')
  if (working !== undefined) {
    throw new RequestError(
      409,
      'majority-elsewhere',
      `Nothing is forced: node ${working.nodeid} is part of a majority (${working.evidence}), so the group works without this node. See "${cliName()} status" there. --split would create a second group`,
    )
  }
  const unverified = probes.find(({ state }) => state === 'unverified')
  if (unverified !== undefined) {
    throw new RequestError(
      409,
      'node-unverified',
      `Nothing is forced: node ${unverified.nodeid} responds, but cannot be verified (${unverified.evidence}). It may have a majority: see "${cliName()} status" there. Stop that node, or let this host trust its CA. --split skips this check`,
    )
  }
  const note = endpoint.isSecure
    ? ''
    : ' Without TLS, a running node usually accepts no requests from other hosts.'
  return probes.map(({ nodeid, state, evidence }) =>
    state === 'unreachable'
      ? `node ${nodeid} could not be asked whether it has a majority (${evidence}).${note} Make sure that it is off`
      : `node ${nodeid} still runs, without a majority. Make sure that it cannot form one`,
  )
}

async function probeNode(node: ServiceNode, endpoint: Endpoint, report: NodeReport): Promise<Probe> {
  const { node: nodeid } = report
  if (report.state === 'ready') return { nodeid, state: 'majority', evidence: 'by its own report' }
  // The other node may have a certificate of the group's CA, or of one that the system trusts.
  const cas = [...new Set([undefined, findCa(node.replica)?.cert])]
  const probes = await Promise.all(
    listUrls(node, endpoint, report).flatMap((url) => cas.map((ca) => probeUrl(nodeid, url, ca))),
  )
  const [best] = probes.sort((a, b) => states.indexOf(a.state) - states.indexOf(b.state))
  return best ?? { nodeid, state: 'unreachable', evidence: 'its address is unknown' }
}

/** Returns a node's last URL. It may be missing or outdated, so the addresses in the node list follow. */
function listUrls({ nodeList }: ServiceNode, endpoint: Endpoint, { node, url }: NodeReport): string[] {
  const { protocol, port } = new URL(endpoint.url ?? 'https://localhost')
  const { addresses = {} } = nodeList.find(({ nodeid }) => nodeid === node) ?? {}
  const listed = Object.values(addresses).map(
    (host) => `${protocol}//${isIPv6(host) ? `[${host}]` : host}:${port}`,
  )
  return [...new Set([url ?? '', ...listed])].filter((each) => /^https?:/i.test(each) && URL.canParse(each))
}

async function probeUrl(nodeid: number, url: string, ca: string | undefined): Promise<Probe> {
  const node = new Node(url, { ca })
  const response = await node.attempt({ method: 'GET', path: '/healthz', responseTimeoutMs })
  node.close()
  if (response instanceof NoResponse) {
    return {
      nodeid,
      state: response.isAccepted ? 'unverified' : 'unreachable',
      evidence: `${url}: ${response.message}`,
    }
  }
  if (response.status === 200) return { nodeid, state: 'majority', evidence: url }
  // An error alone proves nothing: the majority may be slow, or a proxy may have led to another node.
  const { details, message } = errorOf(response)
  const state = details['blockedNode'] === nodeid ? 'no-majority' : 'unverified'
  return { nodeid, state, evidence: `${url}: ${message}` }
}
