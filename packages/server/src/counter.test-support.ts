// A small service for tests: a counter that clients can increase, wait for and watch.

import { defineMachine, Rejection } from '@quorate/core'
import { z } from 'zod'
import { allow } from './access/rules.ts'
import { handleRejections } from './adapters/http/failures.ts'
import { idempotencyHeaders } from './adapters/http/idempotency.ts'
import { events, failures, hold, type Routes, stale, strict } from './adapters/http/schemas.ts'
import { eventText } from './dispatch/event-streams.ts'
import { DevGroup, type DevOptions } from './node/dev-group.ts'
import type { ServiceNode } from './service/service-node.ts'

export const settings = z.object({ most: z.number().int().default(1_000) })

export const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0, settings: settings.parse({}) }),
  reducers: {
    add(state, by: number) {
      if (state.value + by > state.settings.most)
        throw new Rejection('too-high', 'The counter is full', { most: state.settings.most })
      state.value += by
      return state.value
    },
    configure(state, changes: Partial<z.infer<typeof settings>>) {
      state.settings = settings.parse({ ...state.settings, ...changes })
    },
  },
})

type CounterNode = ServiceNode<typeof counter>

const value = z.object({ value: z.number() })

export async function counterRoutes(app: Routes, node: CounterNode): Promise<void> {
  handleRejections(app, { 'too-high': 507 })
  app.post(
    '/value',
    {
      schema: {
        summary: 'Increases the counter',
        headers: idempotencyHeaders,
        body: strict({ by: z.number().int() }),
        response: { 200: value, ...failures },
      },
      ...allow('client'),
    },
    async (request) => ({ value: await node.submitFor(request).add(request.body.by) }),
  )
  app.get(
    '/value',
    {
      schema: {
        summary: 'Returns the counter. With holdMs, waits for a change if the counter is 0 or less',
        querystring: stale.extend(hold.shape),
        response: { 200: value, ...failures },
      },
      ...allow('reader'),
    },
    async (request, reply) => {
      await node.polls.hold(request, reply, request.query.holdMs, (signal) => untilCounted(node, signal))
      return node.readMaybeStale(request.query.stale, (state) => ({ value: state.value }))
    },
  )
  app.get(
    '/changes',
    {
      schema: { summary: 'Reports each change', response: { 200: events, ...failures } },
      ...allow('reader'),
    },
    (request, reply) => node.streams.send(request, reply, (wake) => changes(node, wake)),
  )
  app.get('/broken', { ...allow('operator') }, () => {
    throw new Error('secret')
  })
  node.shareConfig({
    schema: settings,
    select: (state) => state.settings,
    submit: (changes) => node.submit.configure(changes),
  })
}

function untilCounted({ replica }: CounterNode, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const stop = replica.subscribe(({ value }) => value, end)
    function end(): void {
      stop()
      signal.removeEventListener('abort', end)
      resolve()
    }
    if (signal.aborted || replica.state.value > 0) end()
    else signal.addEventListener('abort', end)
  })
}

function changes({ replica }: CounterNode, wake: () => void) {
  let isNew = true
  const change = (): void => {
    isNew = true
    wake()
  }
  const ends = [replica.subscribe(({ value }) => value, change), replica.on('primary', change)]
  return {
    next() {
      const text = isNew ? eventText('value', { value: replica.state.value }) : ''
      isNew = false
      return text
    },
    close() {
      for (const end of ends) end()
    },
  }
}

export type CounterGroup = DevGroup<typeof counter>

/** Limits that only a hanging request exceeds, however slow the host is. */
export const patientLimits = { deadlineMs: 60_000 }

export const openCounters = (options: DevOptions = {}): Promise<CounterGroup> =>
  DevGroup.open({ machine: counter, routes: counterRoutes }, { log: null, limits: patientLimits, ...options })
