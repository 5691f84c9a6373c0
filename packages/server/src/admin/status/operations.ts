// GET /status and the paths below it: who is in the group, how it is doing, and what is wrong.

import { z } from 'zod'
import { allow } from '../../access/rules.ts'
import { events, failures, type Routes } from '../../adapters/http/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import type { GroupStatus } from './group-status.ts'
import { groupEvent, sample, status } from './schemas.ts'
import type { Timeline } from './timeline.ts'

export function statusRoutes(app: Routes, node: ServiceNode, group: GroupStatus, timeline: Timeline): void {
  app.get(
    '/status',
    {
      schema: {
        summary: 'Describes the group as this node sees it, even without a majority',
        response: { 200: status, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    ({ identity }) => group.showTo(identity),
  )

  app.get(
    '/status/events',
    {
      schema: {
        summary: 'Sends the status immediately and then each second, as events named `status`',
        response: { 200: events, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    (request, reply) =>
      node.streams.send(request, reply, (wake) => group.follow(request.identity, wake), {
        needsMajority: false,
      }),
  )

  app.get(
    '/status/replica',
    {
      schema: {
        summary: 'Returns `replica.status`: all that the replica of this node knows about itself',
        response: { 200: z.looseObject({}), ...failures },
      },
      ...allow('reader', 'unrestricted'),
    },
    () => ({ ...node.replica.status }),
  )

  app.get(
    '/status/history',
    {
      schema: {
        summary: 'Returns the load of this node in each second of the last ten minutes, oldest first',
        response: { 200: z.array(sample), ...failures },
      },
      ...allow('reader', 'nameless'),
    },
    () => group.load.samples,
  )

  app.get(
    '/timeline',
    {
      schema: {
        summary:
          'Returns the last events of the group that this node has seen since it started, oldest first',
        response: { 200: z.array(groupEvent), ...failures },
      },
      ...allow('reader', 'unrestricted'),
    },
    ({ identity }) => timeline.since(0, identity.role),
  )

  app.get(
    '/timeline/events',
    {
      schema: {
        summary: 'Sends the same events, and then new ones, in arrays named `events`',
        response: { 200: events, ...failures },
      },
      ...allow('reader', 'unrestricted'),
    },
    (request, reply) =>
      node.streams.send(request, reply, (wake) => timeline.follow(request.identity.role, wake), {
        needsMajority: false,
      }),
  )
}
