// Guards the `recover` command against replacing a group that works elsewhere.
//
// Nodes that Corosync has lost are not necessarily down: they may be carrying on as the majority. Before this
// node is recovered, it therefore probes their `/healthz` endpoints, which it may be able to reach even though
// Corosync cannot.

import type { NodeReport } from '@quorate/client'
import { errorOf, Node, NoResponse } from '@quorate/client/internal'
import { findCa } from '../../adapters/tls/ca.ts'
import type { Endpoint } from '../../adapters/tls/endpoint.ts'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { toUrlHost } from '../status/urls.ts'

/** Leaves enough time for `/healthz`, which can take up to 2 s. */
const responseTimeoutMs = 5_000

/** A node is probed in several ways. If the verdicts differ, the one that comes first in this list wins. */
const verdicts = ['majority', 'no-majority', 'unverified', 'unreachable'] as const

interface Probe {
  readonly nodeid: number
  readonly verdict: (typeof verdicts)[number]

  /** The basis for the verdict, such as a URL and the error that it returned. */
  readonly evidence: string
}

/**
 * Checks that no other node is part of a majority, and returns warnings about the risks that remain.
 *
 * @throws {RequestError} `majority-elsewhere` if another node has a majority, or `node-unverified` if one
 * accepts connections but its state cannot be determined
 */
export async function checkOtherNodes(self: ServiceNode, endpoint: Endpoint): Promise<string[]> {
  const probes = await Promise.all(listNodesToProbe(self).map((peer) => probeNode(self, endpoint, peer)))

  const working = probes.find(({ verdict }) => verdict === 'majority')
  if (working !== undefined) {
    throw new RequestError(
      409,
      'majority-elsewhere',
      `Nothing was recovered. Node ${working.nodeid} is part of a majority (${working.evidence}), so the group works without this node. See "${cliName()} status" there, and restore the network`,
    )
  }

  const unverified = probes.find(({ verdict }) => verdict === 'unverified')
  if (unverified !== undefined) {
    throw new RequestError(
      409,
      'node-unverified',
      `Nothing was recovered. Node ${unverified.nodeid} responds, but cannot be verified (${unverified.evidence}). It may have a majority: see "${cliName()} status" there. Stop that node, or let this host trust its CA. --unchecked skips this check`,
    )
  }

  return probes.map((probe) => describeRemainingRisk(probe, endpoint))
}

/** Returns the nodes that could be part of a separate majority. */
function listNodesToProbe(self: ServiceNode): NodeReport[] {
  return self.status.nodes
    .filter(({ node }) => node !== self.nodeid)
    .filter(({ state }) => state === 'silent' || state === 'ready')
}

function describeRemainingRisk({ nodeid, verdict, evidence }: Probe, endpoint: Endpoint): string {
  if (verdict !== 'unreachable') {
    return `node ${nodeid} still runs, without a majority. Make sure that it cannot form one`
  }

  const sentences = [`node ${nodeid} could not be asked whether it has a majority (${evidence})`]
  if (!endpoint.isSecure) {
    sentences.push('Without TLS, a running node usually accepts no requests from other hosts')
  }
  sentences.push('Make sure that it is off')
  return sentences.join('. ')
}

async function probeNode(self: ServiceNode, endpoint: Endpoint, peer: NodeReport): Promise<Probe> {
  const nodeid = peer.node
  if (peer.state === 'ready') return { nodeid, verdict: 'majority', evidence: 'by its own report' }

  // The peer's certificate may come from a CA that the system trusts (`undefined`), or from the group's CA.
  const groupCa = findCa(self.replica)?.cert
  const trustedCas = groupCa === undefined ? [undefined] : [undefined, groupCa]

  const urls = listCandidateUrls(self, endpoint, peer)
  const probes = await Promise.all(urls.flatMap((url) => trustedCas.map((ca) => probeUrl(nodeid, url, ca))))

  const [decisive] = probes.sort((a, b) => verdicts.indexOf(a.verdict) - verdicts.indexOf(b.verdict))
  return decisive ?? { nodeid, verdict: 'unreachable', evidence: 'its address is unknown' }
}

/**
 * Returns the URLs at which a peer might listen. Its last known URL may be missing or outdated, so this also
 * guesses a URL for each of its Corosync addresses, assuming the same protocol and port as on this node.
 */
function listCandidateUrls(self: ServiceNode, endpoint: Endpoint, peer: NodeReport): string[] {
  const { protocol, port } = new URL(endpoint.url ?? 'https://localhost')
  const addresses = self.nodeList.find(({ nodeid }) => nodeid === peer.node)?.addresses ?? {}
  const guessedUrls = Object.values(addresses).map((address) => `${protocol}//${toUrlHost(address)}:${port}`)

  return [...new Set([peer.url, ...guessedUrls])].filter(isHttpUrl)
}

function isHttpUrl(url: string | null): url is string {
  return url !== null && /^https?:/i.test(url) && URL.canParse(url)
}

async function probeUrl(nodeid: number, url: string, ca: string | undefined): Promise<Probe> {
  const client = new Node(url, { ca })
  const response = await client.attempt({ method: 'GET', path: '/healthz', responseTimeoutMs })
  client.close()

  if (response instanceof NoResponse) {
    const verdict = response.isAccepted ? 'unverified' : 'unreachable'
    return { nodeid, verdict, evidence: `${url}: ${response.message}` }
  }
  if (response.status === 200) return { nodeid, verdict: 'majority', evidence: url }

  // A node reports that it is halted only after its majority has responded.
  const { code, details, message } = errorOf(response)
  if (code === 'states-differ') return { nodeid, verdict: 'majority', evidence: url }

  // Any other error alone proves nothing, because the majority may just be slow, or a proxy may have routed
  // the request to another node. The peer has to state that it is blocked.
  const verdict = details['blockedNode'] === nodeid ? 'no-majority' : 'unverified'
  return { nodeid, verdict, evidence: `${url}: ${message}` }
}
