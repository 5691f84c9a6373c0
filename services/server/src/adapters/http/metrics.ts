// Records request latency in a Prometheus histogram, by method, route and status.

import type { FastifyInstance } from 'fastify'
import { Histogram, type Registry } from 'prom-client'

export type ObserveRequest = (method: string, route: string, status: number, durationMs: number) => void

/** Measures all HTTP requests. Returns a function for recording WebSocket calls in the same histogram. */
export function measureRequests(app: FastifyInstance, registry: Registry): ObserveRequest {
  const durations = new Histogram({
    name: 'quorate_request_duration_seconds',
    help: 'Time to respond to a request, including the wait of a long poll',
    labelNames: ['method', 'route', 'status'],
    // The largest buckets are for long polls.
    buckets: [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30, 60],
    registers: [registry],
  })

  const observe: ObserveRequest = (method, route, status, durationMs) =>
    durations.observe({ method, route, status }, durationMs / 1000)

  app.addHook('onResponse', ({ method, routeOptions }, { statusCode, elapsedTime }, done) => {
    observe(method, routeOptions.url ?? 'none', statusCode, elapsedTime)
    done()
  })

  return observe
}
