// Routes that show and validate locks, and set their named values.

import { allow, failures, nothing, type Routes, Scope, stale } from '@quorate/server'
import {
  changesQuery,
  commandQuery,
  lockChange,
  lockList,
  lockPath,
  namedValueBody,
  namedValuePath,
  taggedLock,
  tokenQuery,
  validity,
} from '../schemas.ts'
import { changeText, fitting, isHeldWith, listLocks, showLock } from '../state-info.ts'
import type { LockNode, Waits } from '../waits.ts'
import { pageOf, pageQuery } from './pagination.ts'

export function showRoutes(app: Routes, node: LockNode, waits: Waits): void {
  readRoutes(app, node)
  validateRoute(app, node)
  valueRoute(app, node)
  changesRoute(app, node, waits)
}

function readRoutes(app: Routes, node: LockNode): void {
  app.get(
    '/locks',
    {
      schema: {
        summary: 'Lists the locks in use, sorted by name, each with its first holders and waiters',
        querystring: pageQuery,
        response: { 200: lockList, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    ({ query, identity }) =>
      node.look(query.stale, (state) => {
        const { entries, after } = pageOf(new Scope(identity, 'locks'), state.locks, query)
        const locks = [...fitting(listLocks(state, entries))]
        return { locks, after: locks.length < entries.length ? (locks.at(-1)?.lock ?? null) : after }
      }),
  )

  app.get(
    '/locks/:lock',
    {
      schema: {
        summary: 'Shows the holders, waiters and values of a lock, even if nobody uses it',
        params: lockPath,
        querystring: stale,
        response: { 200: taggedLock, ...failures },
      },
      ...allow('reader', { locks: 'lock' }),
    },
    ({ params, query }) => node.look(query.stale, (state) => showLock(state, params.lock)),
  )
}

function validateRoute(app: Routes, node: LockNode): void {
  app.get(
    '/locks/:lock/validate',
    {
      schema: {
        summary: 'Tells whether a fencing token belongs to a present holder',
        params: lockPath,
        querystring: tokenQuery,
        response: { 200: validity, ...failures },
      },
      ...allow('reader', { locks: 'lock' }),
    },
    async ({ params, query }) => ({
      valid: await node.read((state) => isHeldWith(state, params.lock, query.token)),
    }),
  )
}

function valueRoute(app: Routes, node: LockNode): void {
  app.put(
    '/locks/:lock/values/:name',
    {
      schema: {
        summary:
          'Sets a named value of a lock; null removes it. `id` names the lock request that holds the lock',
        params: namedValuePath,
        querystring: commandQuery,
        body: namedValueBody,
        response: { 204: nothing, ...failures },
      },
      ...allow('client', { locks: 'lock' }),
    },
    async ({ params, query, body }, reply) => {
      await node.submit.setValue({ ...params, ...query, ...body })
      return reply.code(204).send()
    },
  )
}

function changesRoute(app: Routes, node: LockNode, waits: Waits): void {
  app.get(
    '/locks/:lock/changes',
    {
      schema: {
        summary: 'Waits until a lock has changed, for example to follow an election',
        params: lockPath,
        querystring: changesQuery,
        response: { 200: lockChange, ...failures },
      },
      ...allow('reader', { locks: 'lock' }),
    },
    async (request, reply) => {
      const { lock } = request.params
      const { holdMs, seen } = request.query
      let shown = await node.read((state) => showLock(state, lock))
      const known = seen ?? shown.tag
      const look = (): true | undefined => {
        shown = showLock(node.state, lock)
        return shown.tag !== known || undefined
      }
      await node.polls.hold(request, reply, holdMs, (signal) => waits.until([`lock ${lock}`], look, signal))
      if (shown.tag === known) return { changed: false as const, tag: known }
      // Fastify accepts a buffer here, although its type does not.
      reply.type('application/json; charset=utf-8').serializer(() => changeText(shown) as unknown as string)
      return { ...shown, changed: true as const }
    },
  )
}
