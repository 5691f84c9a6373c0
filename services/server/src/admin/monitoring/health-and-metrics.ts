// The HTTP endpoints for load balancers and monitoring systems, none of which requires a token.

import { type CheckFailure, checkHealth, checkReadiness, shareScrapes } from '@quorate/monitor/internal'
import type { Registry } from 'prom-client'
import { z } from 'zod'
import { allow } from '../../adapters/http/access.ts'
import { builtIn, failures, type Routes } from '../../adapters/http/schemas.ts'
import { RequestError } from '../../errors.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { explainOutage } from '../status/advice.ts'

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
  const explain = () => explainOutage(node.replica.status)

  app.get('/healthz', { schema: healthSchema, ...allow(null) }, async () => {
    const failure = await checkHealth(node, explain)
    if (failure !== null) throw unhealthyError(failure, node)
    return { healthy: true as const }
  })

  app.get('/readyz', { schema: readinessSchema, ...allow(null) }, () => {
    const failure = checkReadiness(node, explain)
    if (failure !== null) throw new RequestError(failure.status, failure.code, failure.message)
    return { ready: true as const }
  })

  const scrape = shareScrapes(collectMetrics)
  app.get('/metrics', { schema: metricsSchema, ...allow(null) }, async (_, reply) => {
    const text = await scrape()
    return reply.type(node.metrics.contentType).send(text)
  })
}

/**
 * Before another node recovers the group, it needs to know that this node definitely has no majority and is not
 * merely slow (see members/other-nodes.ts).
 */
function unhealthyError(
  { status, code, message }: CheckFailure,
  { replica, nodeid }: ServiceNode,
): RequestError {
  const { availability, obstacle } = replica.status
  const isBlocked = availability === 'down' || (availability === 'blocked' && obstacle !== null)

  return new RequestError(status, code, message, { details: isBlocked ? { blockedNode: nodeid } : {} })
}
