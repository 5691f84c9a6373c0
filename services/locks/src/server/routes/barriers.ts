// Routes of barriers and countdowns, at which clients wait for each other.

import { allow, failures, idempotencyHeaders, nothing, type Routes, Scope } from '@quorate/server'
import { hasOpened } from '../../machine/barriers.ts'
import { reject } from '../../machine/rejections.ts'
import {
  arrivalBody,
  arrivalPath,
  arrivalStatus,
  barrierPath,
  commandQuery,
  countdownBody,
  countdownLeft,
  countdownList,
  countdownPath,
  countdownQuery,
  countdownStatus,
  partyBody,
  waitingCommandQuery,
} from '../schemas.ts'
import type { LockNode, Topic, Waits } from '../waits.ts'
import { pageOf, pageQuery } from './pagination.ts'

export function barrierRoutes(app: Routes, node: LockNode, waits: Waits): void {
  app.post(
    '/barriers/:barrier/arrivals',
    {
      schema: {
        summary:
          'Arrives at a barrier, and waits until it opens. A repeated id continues the existing arrival',
        params: barrierPath,
        querystring: waitingCommandQuery,
        body: arrivalBody,
        response: { 200: arrivalStatus, ...failures },
      },
      ...allow('client', { locks: 'barrier' }),
    },
    async (request, reply) => {
      const { params, body, query } = request
      const topics: readonly Topic[] = [`barrier ${params.barrier}`, `session ${body.session}`]
      const isOpen = await node.polls.hold(request, reply, query.holdMs, async (signal) => {
        await node.submit.arrive({ ...params, ...body, generation: query.generation })
        return waits.until(topics, () => openOrGone(node, body), signal)
      })
      return { isOpen: isOpen ?? false }
    },
  )

  app.delete(
    '/barriers/:barrier/arrivals/:session/:id',
    {
      schema: {
        summary: 'Leaves a barrier, whether it has opened or not',
        params: arrivalPath,
        querystring: commandQuery,
        response: { 204: nothing, ...failures },
      },
      ...allow('client', { locks: 'barrier' }),
    },
    async ({ params: { session, id }, query }, reply) => {
      await node.submit.leave({ session, id, ...query })
      return reply.code(204).send()
    },
  )
}

/** Returns true once the barrier is open. @throws {Rejection} `session-ended` */
function openOrGone(
  { state }: LockNode,
  arrival: { readonly session: string; readonly id: string },
): true | undefined {
  if (hasOpened(state, arrival)) return true
  if (state.sessions.has(arrival.session)) return undefined
  return reject('session-ended', 'The session has ended, and so has its arrival. Open another session')
}

export function countdownRoutes(app: Routes, node: LockNode, waits: Waits): void {
  listRoute(app, node)
  changeRoutes(app, node)
  waitRoute(app, node, waits)
}

function listRoute(app: Routes, node: LockNode): void {
  app.get(
    '/countdowns',
    {
      schema: {
        summary: 'Lists the countdowns that have not reached 0, sorted by name',
        querystring: pageQuery,
        response: { 200: countdownList, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    ({ query, identity }) =>
      node.look(query.stale, (state) => {
        const { entries, after } = pageOf(new Scope(identity, 'locks'), state.countdowns, query)
        const countdowns = entries.map(([countdown, { left, parties }]) => ({
          countdown,
          left,
          count: left + parties.length,
        }))
        return { countdowns, after }
      }),
  )
}

function changeRoutes(app: Routes, node: LockNode): void {
  app.put(
    '/countdowns/:countdown',
    {
      schema: {
        summary: 'Begins a countdown. If it exists with the same count, nothing changes',
        params: countdownPath,
        body: countdownBody,
        headers: idempotencyHeaders,
        response: { 200: countdownLeft, ...failures },
      },
      ...allow('client', { locks: 'countdown' }),
    },
    (request) => {
      const { identity, params, body } = request
      return node.submitFor(request).beginCountdown({ ...params, ...body, client: identity.name })
    },
  )

  app.post(
    '/countdowns/:countdown/parties',
    {
      schema: {
        summary: 'Counts down by one. Each party counts only once',
        params: countdownPath,
        body: partyBody,
        headers: idempotencyHeaders,
        response: { 200: countdownLeft, ...failures },
      },
      ...allow('client', { locks: 'countdown' }),
    },
    (request) => node.submitFor(request).countDown({ ...request.params, ...request.body }),
  )

  app.delete(
    '/countdowns/:countdown',
    {
      schema: {
        summary: 'Sets a countdown to 0 although parties are missing',
        params: countdownPath,
        headers: idempotencyHeaders,
        response: { 204: nothing, ...failures },
      },
      ...allow('client', { locks: 'countdown' }),
    },
    async (request, reply) => {
      await node.submitFor(request).openCountdown(request.params.countdown)
      return reply.code(204).send()
    },
  )
}

function waitRoute(app: Routes, node: LockNode, waits: Waits): void {
  app.get(
    '/countdowns/:countdown',
    {
      schema: {
        summary:
          'Returns how many parties are left, or 0 for an unknown countdown. With holdMs, waits until none are left',
        params: countdownPath,
        querystring: countdownQuery,
        response: { 200: countdownStatus, ...failures },
      },
      ...allow('reader', { locks: 'countdown' }),
    },
    async (request, reply) => {
      const { countdown } = request.params
      return node.polls.hold(request, reply, request.query.holdMs, async (signal) => {
        const presentId = await node.read(({ countdowns }) => countdowns.get(countdown)?.id ?? null)
        const { id = presentId } = request.query
        const left = (): number => {
          const present = node.state.countdowns.get(countdown)
          return present?.id === id ? present.left : 0
        }
        await waits.until([`countdown ${countdown}`], () => left() === 0 || undefined, signal)
        return { left: left(), id }
      })
    },
  )
}
