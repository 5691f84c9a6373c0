// Who is in the group, how it is doing, and what is wrong. All but `time` work without a majority.

import { z } from 'zod'
import { define } from '../define.ts'
import { groupEvent, sample, status } from './schemas.ts'

const open = { role: 'reader', input: z.void() } as const

export const statusQueries = {
  status: define.query({
    ...open,
    summary: 'Describes the group as this node sees it, even without a majority',
    names: 'scoped',
    result: status,
    run: (_, { context, identity }) => context.status.showTo(identity),
  }),

  replica: define.query({
    ...open,
    summary: 'Returns `replica.status`: all that the replica of this node knows about itself',
    result: z.record(z.string(), z.unknown()),
    // `ended` is an Error, which no result may contain.
    run: (_, { node }) => JSON.parse(JSON.stringify(node.replica.status)),
  }),

  load: define.query({
    ...open,
    summary: 'Returns the load of this node in each second of the last ten minutes, oldest first',
    names: 'scoped',
    result: z.array(sample),
    run: (_, { context }) => context.status.load.samples,
  }),

  timeline: define.query({
    ...open,
    summary: 'Returns the last events of the group that this node has seen since it started, oldest first',
    result: z.array(groupEvent),
    run: (_, { context, identity }) => context.timeline.since(0, identity.role),
  }),

  time: define.query({
    ...open,
    summary: "Returns the cluster time, the group's monotonic clock, for the header Quorate-Deadline",
    names: 'scoped',
    admitsAllUsers: true,
    result: z.object({ nowMs: z.int().describe('Milliseconds of cluster time') }),
    async run(_, { node }) {
      // The estimate of a replica without a majority may be far from the group's time.
      await node.probe()
      return { nowMs: Math.floor(node.replica.status.nowMs) }
    },
  }),
}

export const statusWatches = {
  status: define.watch({
    ...open,
    summary: 'Reports the status immediately, and then each second',
    names: 'scoped',
    worksWithoutMajority: true,
    result: status,
    open: (_, call) => call.context.status.follow(call),
  }),

  timeline: define.watch({
    ...open,
    summary: 'Reports the events that this node has kept, and then new ones',
    worksWithoutMajority: true,
    result: z
      .object({
        isFirst: z
          .boolean()
          .describe('True if these are all kept events, which replace those of an earlier stream'),
        events: z.array(groupEvent),
      })
      .meta({ title: 'TimelineUpdate', description: 'Events of one node, oldest first' }),
    open: (_, call) => call.context.timeline.follow(call),
  }),
}
