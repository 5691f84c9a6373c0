// Tries what a healthy group never uses: the requests to other nodes, and Pacemaker's reports of fencing.

import type { Status } from '@quorate/client'
import { Node, type Nodes } from '@quorate/client/base'
import { peerHint, probeAny } from '@quorate/server/commands'
import { defaultPort } from '../port.ts'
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
  const closed = others.find(({ url }) => !url?.startsWith('https:'))
  if (closed !== undefined)
    return warning(`Node ${closed.node} offers no TLS to other hosts, so ${harm}`, 'Run "quorate tls enable"')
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
  const failure = (await Promise.all(others.map(({ url }) => probe(`${url}`)))).find(Boolean)
  if (failure) return warning(`A node cannot be used (${failure}). There, ${harm}`, peerHint)
  return ok(`All other present nodes respond over TLS (${others.length})`)
}

const seeGuide = 'Set up the alert agent and its token as in docs/pacemaker.md'

/** Acts as debian/pacemaker/alert_fenced would, but sends an empty report. */
export async function checkFencing(signal: AbortSignal): Promise<Verdict> {
  if (process.getuid?.() !== 0)
    return skipped('Only root can try the alert agent', 'Run this command as root')
  const cib = await runTool('cibadmin', ['--query', '--scope=configuration'], { signal })
  const waits = 'so the group waits for "quorate fenced" after a failure'
  if (cib.end !== 'succeeded')
    return warning(
      `Pacemaker cannot be asked for its alerts: ${readReason(cib)}`,
      'Without the alert agent, run "quorate fenced" after each failure',
    )
  const alert = /<alert [^>]*alert_fenced"[^>]*?(\/>|>.*?<\/alert>)/s.exec(cib.output)?.[0]
  if (alert === undefined) return warning(`Pacemaker has no alert for Quorate, ${waits}`, seeGuide)
  // Pacemaker passes the options of an alert to its agent as environment variables.
  const url = readPair(alert, 'QUORATE_URL') ?? `http://127.0.0.1:${defaultPort}`
  const file = readPair(alert, 'QUORATE_TOKEN_FILE') ?? '/etc/quorate/fencer.token'
  if (!URL.canParse(url) || readPair(alert, 'QUORATE_CA'))
    return skipped('The alert has options that this check does not support')
  const token = await runTool('runuser', ['--user=hacluster', '--', 'cat', file], { signal })
  if (token.end !== 'succeeded')
    return failed(`The alert agent cannot read its token: ${readReason(token)}`, seeGuide)
  if (!/^[!-~]+$/.test(token.output)) return failed(`${file} contains no token`, seeGuide)
  const node = new Node(url, { token: token.output })
  // A node checks the token before the body.
  const failure = await probeAny(
    [node],
    { method: 'POST', path: '/commands/admin/reportFenced', body: {}, responseTimeoutMs: checkTimeoutMs },
    400,
  )
  node.close()
  if (failure !== null)
    return failed(
      `The alert agent cannot report to ${failure}`,
      `${seeGuide}. If the service listens elsewhere, give the alert the option QUORATE_URL`,
    )
  if (/^(false|no|off|n|0)$/i.test(readPair(cib.output, 'stonith-enabled') ?? ''))
    return warning(`Pacemaker's fencing is disabled, ${waits}`, 'Run "pcs property set stonith-enabled=true"')
  return ok("Pacemaker has the alert, and this node accepts its agent's token")
}

const readPair = (xml: string, name: string): string | undefined =>
  new RegExp(`<nvpair (?=[^>]*name="${name}")[^>]*value="([^"]*)"`).exec(xml)?.[1]
