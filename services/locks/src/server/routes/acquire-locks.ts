// Routes by which sessions acquire and release locks.

import { allow, failures, nothing, type Routes, Scope } from '@quorate/server'
import type { RequestName } from '../../machine/acquire.ts'
import { refuseDeadlock } from '../../machine/deadlock.ts'
import { requestKey } from '../../machine/state.ts'
import {
  commandQuery,
  grantedStatus,
  noneOrFailure,
  released,
  requestBody,
  requestPath,
  requestQuery,
  requestStatus,
  sessionPath,
  valueBody,
  waitingCommandQuery,
  waitingStatus,
} from '../schemas.ts'
import { type ShownStatus, showStatus } from '../state-info.ts'
import { type LockNode, requestTopic, type Topic, type Waits } from '../waits.ts'

export function requestRoutes(app: Routes, node: LockNode, waits: Waits): void {
  acquireRoute(app, node, waits)
  statusRoute(app, node, waits)
  releaseRoute(app, node)
  valueRoute(app, node)
}

function acquireRoute(app: Routes, node: LockNode, waits: Waits): void {
  app.post(
    '/sessions/:session/requests',
    {
      schema: {
        summary:
          'Requests locks, which are granted in one step. A repeated id continues the existing request',
        params: sessionPath,
        querystring: waitingCommandQuery,
        body: requestBody,
        response: { 200: grantedStatus, 202: waitingStatus, 409: noneOrFailure, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    async (request, reply) => {
      const scope = new Scope(request.identity, 'locks')
      for (const { lock } of request.body.wants) scope.check(lock)
      const name = { session: request.params.session, id: request.body.id }
      const status = await node.polls.hold(request, reply, request.query.holdMs, async (signal) => {
        const { generation } = request.query
        const asked = await node.submit.acquire({ ...name, ...request.body, generation })
        if (asked.status === 'deadlock') {
          const { steps, length } = asked.cycle
          refuseDeadlock({ steps: steps.filter(({ lock }) => scope.has(lock)), length })
        }
        return asked.status === 'none' ? asked : statusOnce(node, waits, name, isDecided, signal)
      })
      if (status.status === 'granted') return reply.code(200).send(status)
      if (status.status === 'waiting') return reply.code(202).send(status)
      return reply.code(409).send(status)
    },
  )
}

function statusRoute(app: Routes, node: LockNode, waits: Waits): void {
  app.get(
    '/sessions/:session/requests/:id',
    {
      schema: {
        summary:
          'Returns what became of a request. With until=lost it waits until the locks are lost or released',
        params: requestPath,
        querystring: requestQuery,
        response: { 200: requestStatus, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async (request, reply) => {
      const { holdMs, until } = request.query
      return node.polls.hold(request, reply, holdMs, async (signal) => {
        // Another node may have received the request. So wait until this replica is up to date.
        await node.read(() => undefined)
        return statusOnce(node, waits, request.params, until === 'lost' ? isLost : isDecided, signal)
      })
    },
  )
}

function releaseRoute(app: Routes, node: LockNode): void {
  app.delete(
    '/sessions/:session/requests/:id',
    {
      schema: {
        summary: 'Releases what the request holds, or ends its wait',
        params: requestPath,
        querystring: commandQuery,
        response: { 200: released, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    ({ params, query }) => node.submit.release({ ...params, ...query }),
  )
}

function valueRoute(app: Routes, node: LockNode): void {
  app.put(
    '/sessions/:session/requests/:id/value',
    {
      schema: {
        summary: 'Changes the text that describes the holder to others',
        params: requestPath,
        querystring: commandQuery,
        body: valueBody,
        response: { 204: nothing, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    async ({ params, query, body }, reply) => {
      await node.submit.proclaim({ ...params, ...query, ...body })
      return reply.code(204).send()
    },
  )
}

const isDecided = ({ status }: ShownStatus): boolean => status !== 'waiting'
const isLost = ({ status }: ShownStatus): boolean => status !== 'granted'

/** Waits until `isAwaited` accepts the status, or until the signal fires. Returns the status at that moment. */
async function statusOnce(
  node: LockNode,
  waits: Waits,
  name: RequestName,
  isAwaited: (status: ShownStatus) => boolean,
  signal: AbortSignal,
): Promise<ShownStatus> {
  const look = (): ShownStatus => showStatus(node.state, name)
  const found = await waits.until(
    topicsOf(node, name),
    () => {
      const status = look()
      return isAwaited(status) ? status : undefined
    },
    signal,
  )
  return found ?? look()
}

/**
 * Returns the topics of the events after which the status of a request may have changed. The release of its locks
 * causes no event for the request itself, only `changed` for each lock. So a request that holds locks also needs the
 * topic of its first lock. One is enough, because all are released together. A waiting request must not have such a
 * topic. Otherwise, each new waiter would wake all the others through `changed`.
 */
function topicsOf({ state }: LockNode, { session, id }: RequestName): Topic[] {
  const { tokens = null, wants = [] } = state.requests.get(requestKey(session, id)) ?? {}
  const locks = tokens === null ? [] : wants.slice(0, 1).map(({ lock }): Topic => `lock ${lock}`)
  return [requestTopic(session, id), ...locks]
}
