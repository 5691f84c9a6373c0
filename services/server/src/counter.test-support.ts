// A small service for tests: a counter that clients can increase, wait for and watch.

import { defineMachine, Rejection } from '@quorate/core'
import { z } from 'zod'
import { allow } from './adapters/http/access.ts'
import { idempotencyHeaders } from './adapters/http/idempotency.ts'
import { failures, type Routes, stale } from './adapters/http/schemas.ts'
import type { RouteHost } from './http.ts'
import { defineService, operationsOf } from './index.ts'
import { DevGroup, type DevOptions } from './node/dev-group.ts'
import { strict } from './service/schemas.ts'

/** `most` is the highest value that the counter may reach. */
const settings = z.object({ most: z.number().int().default(1_000) })

export const counter = defineMachine({
  name: 'counter',
  version: 1,
  settings,
  initial: () => ({ value: 0 }),
  reducers: {
    add(state, by: number) {
      if (state.value + by > state.settings.most) {
        throw new Rejection('too-high', 'The counter is full', { most: state.settings.most })
      }
      state.value += by
      return state.value
    },
  },
})

const counterValue = z.object({ value: z.number() })

/** Adds the service's hand-written HTTP routes. */
export function counterRoutes(app: Routes, { run }: RouteHost<typeof counter>): void {
  app.post(
    '/value',
    {
      schema: {
        summary: 'Increases the counter',
        headers: idempotencyHeaders,
        body: strict({ by: z.number().int() }),
        response: { 200: counterValue, ...failures },
      },
      ...allow('client'),
    },
    async ({ body }, reply) => ({ value: await run(reply, ({ submit }) => submit.add(body.by)) }),
  )

  app.get(
    '/value',
    {
      schema: {
        summary: 'Returns the counter',
        querystring: stale,
        response: { 200: counterValue, ...failures },
      },
      ...allow('reader'),
    },
    (_, reply) => run(reply, (call) => call.read(({ value }) => ({ value }))),
  )

  // Simulates a bug in a handler, whose error message must not reach the client.
  app.get('/broken', { ...allow('operator') }, () => {
    throw new Error('secret')
  })
}

const define = operationsOf<typeof counter>()

export const counterService = defineService({
  machine: counter,
  statuses: { 'too-high': 507 },
  queries: {
    counted: define.query({
      summary: 'Waits until the counter is above 0',
      role: 'reader',
      waits: true,
      input: z.void(),
      result: counterValue,
      async run(_, call) {
        await call.until(({ value }) => value > 0, Boolean)
        return call.read((state) => state)
      },
    }),
  },
  watches: { changes: ({ value }) => ({ value }) },
  routes: counterRoutes,
})

export type CounterGroup = DevGroup<typeof counter>

/** Limits that only a hanging request exceeds, however slow the host is. */
export const patientLimits = { deadlineMs: 60_000 }

/** Starts the service on a group of in-process nodes. */
export const openCounters = (options: DevOptions = {}): Promise<CounterGroup> =>
  DevGroup.open(counterService, { log: null, limits: patientLimits, ...options })
