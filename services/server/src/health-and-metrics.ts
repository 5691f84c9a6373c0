// Health, metrics and the OpenAPI document. Load balancers and monitors need no token.

import { QuorateError } from '@quorate/core'
import type { FastifyInstance } from 'fastify'
import { Gauge, Histogram, type Registry } from 'prom-client'
import { z } from 'zod'
import { allow } from './access/rules.ts'
import { RequestError } from './failures.ts'
import { whyNot } from './operator-messages.ts'
import { failures, type Routes } from './schemas.ts'
import type { ServiceNode } from './service-node.ts'

export function monitoringRoutes(app: Routes, node: ServiceNode): void {
  const { replica, metrics } = node
  app.get(
    '/healthz',
    {
      schema: {
        summary: 'Performs a linearizable read to check that the group answers',
        response: { 200: z.object({ healthy: z.literal(true) }), ...failures },
      },
      ...allow(null),
    },
    async () => {
      try {
        await node.barrier()
      } catch (error) {
        if (error instanceof QuorateError) throw new RequestError(503, ...whyNot(replica.status))
        throw error
      }
      return { healthy: true as const }
    },
  )

  app.get(
    '/readyz',
    {
      schema: {
        summary: 'Tells load balancers whether to send clients here',
        response: { 200: z.object({ ready: z.literal(true) }), ...failures },
      },
      ...allow(null),
    },
    () => {
      const { primary, catchingUp, drainingUntil } = replica.status
      if (!primary) throw new RequestError(503, 'not-ready', whyNot(replica.status)[1])
      if (catchingUp !== null)
        throw new RequestError(503, 'not-ready', 'This node is still fetching missing entries')
      if (drainingUntil !== null) throw new RequestError(503, 'draining', 'This node is draining')
      return { ready: true as const }
    },
  )

  app.get(
    '/metrics',
    {
      schema: {
        summary: 'Metrics for Prometheus',
        response: { 200: { content: { 'text/plain': { schema: z.string() } } }, ...failures },
      },
      ...allow(null),
    },
    async (_, reply) => reply.type(metrics.contentType).send(await metrics.metrics()),
  )

  let document: string | undefined
  app.get(
    '/openapi.json',
    {
      schema: { summary: 'This document', response: { 200: z.looseObject({}), ...failures } },
      ...allow(null),
    },
    (_, reply) => {
      // Creating the document keeps the node busy, and anybody may request it. So it is created only once.
      document ??= JSON.stringify(app.swagger())
      const text = document
      reply.type('application/json; charset=utf-8').serializer(() => text)
      return {}
    },
  )
}

/** Metrics by name, each with its help text and a function that returns its value. */
export type Gauges = Readonly<Record<string, readonly [help: string, read: () => number]>>

/** Adds metrics whose values are read when a monitor asks. */
export function addGauges(registry: Registry, prefix: string, gauges: Gauges): void {
  for (const [name, [help, read]] of Object.entries(gauges))
    new Gauge({
      name: `${prefix}${name}`,
      help,
      registers: [registry],
      collect() {
        this.set(read())
      },
    })
}

/** Upper bounds of the histogram's buckets, in seconds. The highest ones are for long polls. */
const buckets = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30, 60]

/** Measures the replica and all requests. */
export function measure(app: FastifyInstance, { replica, metrics, polls }: ServiceNode): void {
  addGauges(metrics, 'quorate_', {
    primary: ['1 if this node is part of a majority', () => Number(replica.status.primary)],
    draining: ['1 if this node takes no new work', () => Number(replica.status.drainingUntil !== null)],
    lease_seconds: ['Default lifetime of a lease', () => replica.status.leaseMs / 1000],
    applied_index: ['Index of the last applied entry', () => replica.status.applied],
    open_commands: ['Commands of this node without an answer', () => replica.status.pending.commands],
    open_reads: ['Reads of this node without an answer', () => replica.status.pending.reads],
    divergences: ['How often the state differed from that of a majority', () => replica.status.divergences],
    polls: ['Long polls of this node without an answer', () => polls.count],
  })
  const requests = new Histogram({
    name: 'quorate_request_seconds',
    help: 'Time to answer a request, including the wait of a long poll',
    labelNames: ['method', 'route', 'status'],
    buckets,
    registers: [metrics],
  })
  app.addHook('onResponse', ({ method, routeOptions }, { statusCode, elapsedTime }, done) => {
    requests.observe({ method, route: routeOptions.url ?? 'none', status: statusCode }, elapsedTime / 1000)
    done()
  })
}
