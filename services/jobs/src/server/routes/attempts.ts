// Routes for applications, which perform jobs with handlers: see ../../runner/applications.ts.

import {
  allow,
  type EventFeed,
  events,
  eventText,
  failures,
  nothing,
  RequestError,
  type Routes,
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
      ...allow('client'),
    },
    (request, reply) => {
      // After this status, clients ask another node.
      if (!applications.arePermitted) throw new RequestError(503, 'no-handlers', noHandlers)
      if (applications.isDraining)
        throw new RequestError(503, 'draining', 'This node is draining. Ask another node')
      const { handler } = request.query
      if (!applications.hasRoomFor(handler)) throw new RequestError(503, 'too-many-handlers', tooMany)
      return node.streams.send(request, reply, (wake) => openFeed(applications, handler, wake))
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
      ...allow('client'),
    },
    async ({ params: { run }, body: { token, output } }) =>
      (await applications.renew(run, token, output)) ?? refuse(run),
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
      ...allow('client'),
    },
    async ({ params: { run }, body: { token, ...outcome } }, reply) => {
      if (!applications.end(run, token, outcome)) refuse(run)
      return reply.code(204).send()
    },
  )
}

const noHandlers = 'This node runs no jobs with handlers, because of its --job-kinds. Ask another node'

const tooMany =
  'The applications that are connected to this node have too many different handlers. Ask another node'

function refuse(run: number): never {
  throw new RequestError(410, 'run-ended', `Run ${run} has ended or was given up: end its handler`)
}

function openFeed(applications: Applications, handlers: readonly string[], wake: () => void): EventFeed {
  let unread = eventText('ready', {})
  const send = (name: string, data: object): void => {
    unread += eventText(name, data)
    wake()
  }
  const disconnect = applications.connect(handlers, {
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
