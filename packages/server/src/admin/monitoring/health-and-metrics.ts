// Health and metrics. Load balancers and monitors need no token.

import { QuorateError } from '@quorate/core'
import type { Registry } from 'prom-client'
import { z } from 'zod'
import { allow } from '../../adapters/http/access.ts'
import { builtIn, failures, type Routes } from '../../adapters/http/schemas.ts'
import { RequestError } from '../../errors.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { whyNot } from '../status/operator-messages.ts'

export function monitoringRoutes(app: Routes, node: ServiceNode, collectMetrics: () => Registry): void {
  const { replica } = node
  app.get(
    '/healthz',
    {
      schema: {
        tags: builtIn,
        summary: 'Performs a linearizable read to check that the group responds',
        response: { 200: z.object({ healthy: z.literal(true) }), ...failures },
      },
      ...allow(null),
    },
    async () => {
      try {
        await node.probe()
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error
        // For `force` on another node: this one is certain to have no majority, and is not merely slow.
        const { primary, obstacle, members } = replica.status
        const isBlocked = !primary && (obstacle !== null || members.length === 0)
        throw new RequestError(503, ...whyNot(replica.status), {
          details: isBlocked ? { blockedNode: node.nodeid } : {},
        })
      }
      return { healthy: true as const }
    },
  )

  app.get(
    '/readyz',
    {
      schema: {
        tags: builtIn,
        summary: 'Tells load balancers whether to send clients here',
        response: { 200: z.object({ ready: z.literal(true) }), ...failures },
      },
      ...allow(null),
    },
    () => {
      const { catchingUp, drainingUntil } = replica.status
      if (!node.hasMajority) throw new RequestError(503, 'not-ready', whyNot(replica.status)[1])
      if (catchingUp !== null) {
        throw new RequestError(503, 'not-ready', 'This node is still fetching missing entries')
      }
      if (drainingUntil !== null) throw new RequestError(503, 'draining', 'This node is draining')
      return { ready: true as const }
    },
  )

  app.get(
    '/metrics',
    {
      schema: {
        tags: builtIn,
        summary: 'Metrics for Prometheus',
        response: { 200: { content: { 'text/plain': { schema: z.string() } } }, ...failures },
      },
      ...allow(null),
    },
    async (_, reply) => reply.type(node.metrics.contentType).send(await collectMetrics().metrics()),
  )
}
