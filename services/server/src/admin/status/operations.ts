// Queries and watches that show the group's members, health, load and recent events. All of them except
// `time` rely on this node's own knowledge, so they keep working without a majority.

import { z } from 'zod'
import { define } from '../define.ts'
import { groupEvent, sample, status } from './schemas.ts'

/** Every status operation is open to readers, and takes no input. */
const commonOptions = { role: 'reader', input: z.void() } as const

const timelineUpdate = z
  .object({
    isFirst: z
      .boolean()
      .describe('True if these are all retained events, which replace those of an earlier stream'),
    events: z.array(groupEvent),
  })
  .meta({ title: 'TimelineUpdate', description: 'Events of one node, oldest first' })

export const statusQueries = {
  status: define.query({
    ...commonOptions,
    summary: 'Describes the group as this node sees it, even without a majority',
    names: 'scoped',
    result: status,
    run: (_, { context, identity }) => context.status.showTo(identity),
  }),

  replica: define.query({
    ...commonOptions,
    summary: 'Returns `replica.status`: everything that the local replica knows about itself',
    result: z.record(z.string(), z.unknown()),
    // A result must not contain an Error such as `status.ended`, so reduce the status to plain JSON.
    run: (_, { node }) => JSON.parse(JSON.stringify(node.replica.status)),
  }),

  load: define.query({
    ...commonOptions,
    summary: 'Returns the load of this node in each second of the last ten minutes, oldest first',
    names: 'scoped',
    result: z.array(sample),
    run: (_, { context }) => context.status.load.samples,
  }),

  timeline: define.query({
    ...commonOptions,
    summary: 'Returns the most recent events that this node has seen since it started, oldest first',
    result: z.array(groupEvent),
    run: (_, { context, identity }) => context.timeline.since(0, identity.role),
  }),

  time: define.query({
    ...commonOptions,
    summary: "Returns the cluster time, the group's monotonic clock, for the header Quorate-Deadline",
    names: 'scoped',
    admitsAllUsers: true,
    result: z.object({ nowMs: z.int().describe('Milliseconds of cluster time') }),
    async run(_, { node }) {
      // Check for a majority first, because an isolated replica's estimate can be far off.
      await node.probe()
      return { nowMs: Math.floor(node.replica.status.nowMs) }
    },
  }),
}

export const statusWatches = {
  status: define.watch({
    ...commonOptions,
    summary: 'Reports the status immediately, and then each second',
    names: 'scoped',
    worksWithoutMajority: true,
    result: status,
    open: (_, call) => call.context.status.feed.follow(call),
  }),

  timeline: define.watch({
    ...commonOptions,
    summary: 'Reports the events that this node has kept, and then new ones',
    worksWithoutMajority: true,
    result: timelineUpdate,
    open: (_, call) => call.context.timeline.follow(call),
  }),
}
