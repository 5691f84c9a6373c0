// Tries what a healthy group never uses: the requests to other nodes, and Pacemaker's reports of fencing.

import type { Status } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { Node } from '@quorate/client/internal'
import { peerHint, probeAny } from '@quorate/server/internal/commands'
import {
  checkTimeoutMs,
  failed,
  ok,
  readReason,
  runTool,
  skipped,
  type Verdict,
  warning,
} from './findings.ts'

const harm = `root's commands cannot fail over, and "quorate force" cannot ask for a majority`

export async function checkPeers({ node: self, nodes: all }: Status, nodes: Nodes): Promise<Verdict> {
  const others = all.filter(({ node, state }) => node !== self && state !== 'silent')
  if (others.length === 0) return skipped('No other node is present')
  if (others.every(({ url }) => url?.startsWith('http://127.0.0.1:'))) {
    return skipped('All nodes run on one host, as in the playground')
  }
  const closed = others.find(({ url }) => !url?.startsWith('https:'))
  if (closed !== undefined) {
    return warning(`Node ${closed.node} offers no TLS to other hosts, so ${harm}`, 'Run "quorate tls enable"')
  }
  const { status, body } = await nodes.ask(() => ({ method: 'GET', path: '/tls/ca' }))
  const cas = status === 200 ? [undefined, `${body}`] : [undefined]
  const probe = async (url: string): Promise<string | null> => {
    const ways = cas.map((ca) => new Node(url, { ca }))
    // This route needs neither a token nor a majority.
    const failure = await probeAny(ways, {
      method: 'GET',
      path: '/metrics',
      responseTimeoutMs: checkTimeoutMs,
    })
    for (const way of ways) way.close()
    return failure
  }
  const failure = (await Promise.all(others.flatMap(({ urls }) => urls.map(probe)))).find(Boolean)
  if (failure) return warning(`A node cannot be used (${failure}). There, ${harm}`, peerHint)
  return ok(`All other present nodes respond over TLS (${others.length})`)
}

const alertAgent = '/usr/share/quorate/alert_fenced'

/**
 * Sends an empty report through the alert agent, as Pacemaker's user.
 *
 * @param services the services of this host that need reports
 * @param silent those that do not respond
 */
export async function checkFencing(
  services: readonly string[],
  silent: readonly string[],
  signal: AbortSignal,
): Promise<Verdict> {
  if (process.getuid?.() !== 0) {
    return skipped('Only root can try the alert agent', 'Run this command as root')
  }
  const cib = await runTool('cibadmin', ['--query', '--scope=configuration'], { signal })
  const waits = `so after a failure, these services wait for "quorate fenced --all": ${services.join(', ')}`
  if (cib.end !== 'succeeded') {
    return warning(
      `Pacemaker cannot be asked for its alerts: ${readReason(cib)}`,
      'Without Pacemaker, each failure of a host stops the services until you run "quorate fenced --all NODE". Three voters with the policy majority need no fencing: see docs/operations/pacemaker.md',
    )
  }
  if (!/<alert [^>]*alert_fenced"/.test(cib.output)) {
    return warning(
      `Pacemaker has no alert for Quorate, ${waits}`,
      `Run "pcs alert create id=quorate path=${alertAgent} meta timeout=90s"`,
    )
  }
  const trial = await runTool('runuser', ['--user=hacluster', '--', alertAgent, '--check'], { signal })
  if (trial.end !== 'succeeded') {
    return failed(
      `The alert agent cannot report: ${readReason(trial)}`,
      `Run "systemctl restart quorate-fenced.socket". If that does not help, see "journalctl --unit='quorate-fenced*'"`,
    )
  }
  if (silent.length > 0) {
    return warning(
      `A report would not reach ${silent.join(', ')}`,
      'Start the service, as its own finding says',
    )
  }
  if (/^(false|no|off|n|0)$/i.test(readPair(cib.output, 'stonith-enabled') ?? '')) {
    return warning(`Pacemaker's fencing is disabled, ${waits}`, 'Run "pcs property set stonith-enabled=true"')
  }
  return ok(`Pacemaker has the alert, and its agent can report to ${services.join(', ')}`)
}

const readPair = (xml: string, name: string): string | undefined =>
  new RegExp(`<nvpair (?=[^>]*name="${name}")[^>]*value="([^"]*)"`).exec(xml)?.[1]
