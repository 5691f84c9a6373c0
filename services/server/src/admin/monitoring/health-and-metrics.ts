// The HTTP endpoints for load balancers and monitoring systems, none of which requires a token.
//
// `/healthz` makes a round trip through the group, whereas `/readyz` only consults this node's own status.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { QuorateError } from '@quorate/core'
import { formatExplanation } from '@quorate/util'
import type { Registry } from 'prom-client'
import { z } from 'zod'
import { allow } from '../../adapters/http/access.ts'
import { builtIn, failures, type Routes } from '../../adapters/http/schemas.ts'
import { RequestError } from '../../errors.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { describeOutage, explainOutage } from '../status/operator-messages.ts'

const healthSchema = {
  tags: builtIn,
  summary: 'Performs a linearizable read to check that the group responds',
  response: { 200: z.object({ healthy: z.literal(true) }), ...failures },
}

const readinessSchema = {
  tags: builtIn,
  summary: 'Tells load balancers whether to send clients here',
  response: { 200: z.object({ ready: z.literal(true) }), ...failures },
}

const metricsSchema = {
  tags: builtIn,
  summary: 'Metrics for Prometheus',
  response: { 200: { content: { 'text/plain': { schema: z.string() } } }, ...failures },
}

export function addMonitoringRoutes(app: Routes, node: ServiceNode, collectMetrics: () => Registry): void {
  app.get('/healthz', { schema: healthSchema, ...allow(null) }, () => checkHealth(node))
  app.get('/readyz', { schema: readinessSchema, ...allow(null) }, () => checkReadiness(node))

  const scrape = shareScrapes(collectMetrics)
  app.get('/metrics', { schema: metricsSchema, ...allow(null) }, async (_, reply) => {
    const text = await scrape()
    return reply.type(node.metrics.contentType).send(text)
  })
}

/**
 * Returns a function that formats the metrics, and does so only once for all calls from one turn of the event
 * loop. A call never joins work that has already started, so its values are always current.
 *
 * Formatting can take 30 ms. Without sharing, a flood of scrapes on 100 connections would thus delay a new
 * connection from the same address, such as that of a load balancer, by 3 s.
 */
function shareScrapes(collectMetrics: () => Registry): () => Promise<string> {
  let nextScrape: Promise<string> | null = null

  const scrapeInNextTurn = async (): Promise<string> => {
    await nextTurn()
    nextScrape = null
    return collectMetrics().metrics()
  }

  return () => {
    nextScrape ??= scrapeInNextTurn()
    return nextScrape
  }
}

/** @throws {RequestError} with the cause of the outage, if the group does not respond */
async function checkHealth(node: ServiceNode): Promise<{ healthy: true }> {
  try {
    await node.probe()
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
    throw unhealthyError(node)
  }

  // This follows the probe, because members/other-nodes.ts takes the error as proof of a majority.
  checkNotHalted(node)
  return { healthy: true }
}

/** @throws {RequestError} `states-differ` */
function checkNotHalted({ replica }: ServiceNode): void {
  if (!replica.internals.isHalted) return

  const message =
    'The nodes have different states, and no majority tells which is right, so this node rejects commands. ' +
    'Do not restart it yet. See "The states differ" in docs/operate/incidents.md'
  throw new RequestError(503, 'states-differ', message)
}

function unhealthyError({ replica, nodeid }: ServiceNode): RequestError {
  const { status } = replica
  const outage = explainOutage(status)

  // Before another node recovers the group, it needs to know that this node definitely has no majority and is
  // not merely slow (see members/other-nodes.ts).
  const isBlocked = !status.primary && (status.obstacle !== null || status.members.length === 0)
  const details = isBlocked ? { blockedNode: nodeid } : {}

  return new RequestError(503, outage.code, formatExplanation(outage), { details })
}

/** @throws {RequestError} `not-ready`, `states-differ` or `draining` if clients should use another node */
function checkReadiness(node: ServiceNode): { ready: true } {
  const { status } = node.replica

  if (!node.hasMajority) {
    throw new RequestError(503, 'not-ready', describeOutage(status))
  }
  checkNotHalted(node)
  if (status.catchingUp !== null) {
    throw new RequestError(503, 'not-ready', 'This node is still fetching missing entries')
  }
  if (status.drainingUntil !== null) {
    throw new RequestError(503, 'draining', 'This node is draining')
  }

  return { ready: true }
}
