// Routes for applications, which perform jobs with handlers: see ../../runner/applications.ts.

import {
  allow,
  type EventFeed,
  events,
  eventText,
  failures,
  type Identity,
  nothing,
  RequestError,
  type Routes,
  Scope,
} from '@quorate/server'
import type { Applications } from '../../runner/applications.ts'
import type { JobsNode } from '../routes.ts'
import { handlerOutcome, renewal, runLease, runPath, workQuery } from '../schemas.ts'

export function workRoutes(app: Routes, node: JobsNode, applications: Applications): void {
  app.get(
    '/attempts',
    {
      schema: {
        summary:
          'Server-sent events for an application: the event `run` assigns it a run of a job, and `stop` asks it to end a run',
        querystring: workQuery,
        response: { 200: events, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    (request, reply) => {
      const {
        identity,
        query: { handler },
      } = request
      const scope = new Scope(identity, 'jobs')
      for (const name of handler) scope.check(name)
      // After this status, clients ask another node.
      if (!applications.arePermitted) throw new RequestError(503, 'no-handlers', noHandlers)
      if (applications.isDraining)
        throw new RequestError(503, 'draining', 'This node is draining. Ask another node')
      const obstacle = applications.findObstacle(identity, handler)
      if (obstacle !== null) throw new RequestError(503, 'too-many-handlers', `${obstacle}. Ask another node`)
      return node.streams.send(request, reply, (wake) => openFeed(applications, identity, handler, wake))
    },
  )

  app.post(
    '/attempts/:run/lease',
    {
      schema: {
        summary:
          'Renews the lease on a run. An application does this before it begins the run, and regularly after that',
        params: runPath,
        body: renewal,
        response: { 200: runLease, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    async ({ params: { run }, body: { token, output }, identity }) =>
      (await applications.renew({ run, token, client: identity.name }, output)) ?? refuse(run),
  )

  app.post(
    '/attempts/:run/outcome',
    {
      schema: {
        summary: 'Reports how a run has ended',
        params: runPath,
        body: handlerOutcome,
        response: { 204: nothing, ...failures },
      },
      ...allow('client', 'scoped'),
    },
    async ({ params: { run }, body: { token, ...outcome }, identity }, reply) => {
      if (!applications.end({ run, token, client: identity.name }, outcome)) refuse(run)
      return reply.code(204).send()
    },
  )
}

const noHandlers = 'This node runs no jobs with handlers, because of its --job-kinds. Ask another node'

function refuse(run: number): never {
  throw new RequestError(410, 'run-ended', `Run ${run} has ended or was given up: end its handler`)
}

function openFeed(
  applications: Applications,
  identity: Identity,
  handlers: readonly string[],
  wake: () => void,
): EventFeed {
  let unread = eventText('ready', {})
  const send = (name: string, data: object): void => {
    unread += eventText(name, data)
    wake()
  }
  const disconnect = applications.connect(identity, handlers, {
    run: (run) => send('run', run),
    stop: (run) => send('stop', { run }),
    // After this event, clients connect again, if possible to another node.
    reconnect: () => send('no-quorum', {}),
  })
  return {
    next() {
      const text = unread
      unread = ''
      return text
    },
    close: disconnect,
  }
}
