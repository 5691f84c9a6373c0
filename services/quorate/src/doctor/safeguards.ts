// Exercises two mechanisms that a healthy group never uses, and whose faults would otherwise go unnoticed
// until an outage: HTTPS requests to other nodes, and the alert with which Pacemaker reports that it has
// fenced a host.

import type { Status } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { Node } from '@quorate/client/internal'
import { peerHint, probeAny } from '@quorate/server/internal/commands'
import { checkTimeoutMs, failed, ok, runAsRootHint, skipped, type Verdict, warning } from './findings.ts'
import { failureReason, isRoot, runTool } from './tools.ts'

interface FencingRecipients {
  /** The services on this host that depend on fencing reports. */
  readonly dependent: readonly string[]

  /** The services on this host that do not respond. */
  readonly unreachable: readonly string[]
}

const unreachablePeerImpact = `root's commands cannot fail over, and "quorate recover" cannot ask for a majority`
const alertAgent = '/usr/share/quorate/alert_fenced'

/** Checks that every other node that is present in the group responds over TLS, at all of its URLs. */
export async function checkPeers(status: Status, nodes: Nodes): Promise<Verdict> {
  const peers = status.nodes.filter(({ node, state }) => node !== status.node && state !== 'silent')
  if (peers.length === 0) return skipped('No other node is present')
  if (peers.every(({ url }) => url?.startsWith('http://127.0.0.1:'))) {
    return skipped('All nodes run on one host, as in the playground')
  }

  const peerWithoutTls = peers.find(({ url }) => !url?.startsWith('https:'))
  if (peerWithoutTls !== undefined) {
    return warning(
      `Node ${peerWithoutTls.node} offers no TLS to other hosts, so ${unreachablePeerImpact}`,
      'Run "quorate tls enable"',
    )
  }

  // Trust the system's CAs, which `undefined` selects, as well as the group's CA if it has one.
  const caResponse = await nodes.ask(() => ({ method: 'GET', path: '/tls/ca' }))
  const trustedCas = caResponse.status === 200 ? [undefined, `${caResponse.body}`] : [undefined]

  const urls = peers.flatMap((peer) => peer.urls)
  const failures = await Promise.all(urls.map((url) => probePeer(url, trustedCas)))
  const failure = failures.find(Boolean)
  if (failure) return warning(`A node cannot be used (${failure}). There, ${unreachablePeerImpact}`, peerHint)

  return ok(`All other present nodes respond over TLS (${peers.length})`)
}

/** Returns why a peer is unusable, or `null` if it responds with a certificate from any of the CAs. */
async function probePeer(url: string, trustedCas: readonly (string | undefined)[]): Promise<string | null> {
  const connections = trustedCas.map((ca) => new Node(url, { ca }))

  // This route needs neither a token nor a majority.
  const failure = await probeAny(connections, {
    method: 'GET',
    path: '/metrics',
    responseTimeoutMs: checkTimeoutMs,
  })

  for (const connection of connections) connection.close()
  return failure
}

/**
 * Checks Pacemaker's configuration (the CIB), and sends an empty report through the alert agent as
 * Pacemaker's user.
 */
export async function checkFencing(
  { dependent, unreachable }: FencingRecipients,
  signal: AbortSignal,
): Promise<Verdict> {
  if (!isRoot()) return skipped('Only root can try the alert agent', runAsRootHint)

  const cib = await runTool('cibadmin', ['--query', '--scope=configuration'], { signal })
  if (cib.outcome !== 'succeeded') {
    return warning(
      `Pacemaker cannot be asked for its alerts: ${failureReason(cib)}`,
      'Without Pacemaker, each failure of a host stops the services until you run "quorate fenced --all NODE". ' +
        'Three voters with the policy majority need no fencing: see docs/operate/two-hosts.md',
    )
  }

  const impact = `after a failure, these services wait for "quorate fenced --all": ${dependent.join(', ')}`
  if (!hasAlert(cib.output)) {
    return warning(
      `Pacemaker has no alert for Quorate, so ${impact}`,
      `Run "pcs alert create id=quorate path=${alertAgent} meta timeout=90s"`,
    )
  }

  const trial = await runTool('runuser', ['--user=hacluster', '--', alertAgent, '--check'], { signal })
  if (trial.outcome !== 'succeeded') {
    return failed(
      `The alert agent cannot report: ${failureReason(trial)}`,
      `Run "systemctl restart quorate-fenced.socket". If that does not help, see "journalctl --unit='quorate-fenced*'"`,
    )
  }

  if (unreachable.length > 0) {
    return warning(
      `A report would not reach ${unreachable.join(', ')}`,
      'Start the service, as its own finding says',
    )
  }

  if (isFencingDisabled(cib.output)) {
    return warning(
      `Pacemaker's fencing is disabled, so ${impact}`,
      'Run "pcs property set stonith-enabled=true"',
    )
  }

  return ok(`Pacemaker has the alert, and its agent can report to ${dependent.join(', ')}`)
}

function hasAlert(cibXml: string): boolean {
  return /<alert [^>]*alert_fenced"/.test(cibXml)
}

function isFencingDisabled(cibXml: string): boolean {
  // The lookahead lets the two attributes appear in either order.
  const value = /<nvpair (?=[^>]*name="stonith-enabled")[^>]*value="([^"]*)"/.exec(cibXml)?.[1]
  return value !== undefined && /^(false|no|off|n|0)$/i.test(value)
}
