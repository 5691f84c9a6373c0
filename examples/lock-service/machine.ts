// Fair locks with leases and fencing tokens. Each lock is a queue of requests: the first request holds the
// lock, and the others wait in the order of their arrival. Holders and waiters must both renew their
// requests, so a crashed client cannot block the queue for longer than its TTL.

import { defineMachine, type ReadonlyTable, Table } from '@quorate/core'
import { z } from 'zod'

export interface Request {
  readonly owner: string

  /** Higher than the token of every earlier holder, so a resource can reject the writes of those holders. */
  readonly token: number
}
type Queue = readonly Request[]

const name = z.string().min(1).max(100)
const ttlMs = z.int().min(1_000).max(3_600_000)

/** Identifies a request. */
export const ticket = z.object({ name, token: z.int() })
export type Ticket = z.infer<typeof ticket>

export function findStatus(locks: ReadonlyTable<Queue>, { name, token }: Ticket) {
  const queue = locks.get(name) ?? []
  if (queue[0]?.token === token) return 'held'
  return queue.some((request) => request.token === token) ? 'waiting' : 'lost'
}

function dequeue(locks: Table<Queue>, { name, token }: Ticket): void {
  const remaining = locks.get(name)?.filter((request) => request.token !== token) ?? []
  if (remaining.length === 0) locks.delete(name)
  else locks.set(name, remaining)
}

export const machine = defineMachine({
  name: 'lock-service',
  version: 1,
  settings: z.object({
    waitersMax: z.int().min(0).max(1000).default(100).describe('Maximum number of waiters for one lock'),
  }),
  initial: () => ({ locks: new Table<Queue>() }),
  rejections: ['queue-full', 'lost'],
  inputs: {
    acquire: z.strictObject({ name, owner: name, ttlMs: ttlMs.default(60_000) }),
    // A default here would silently shorten the lease of a caller who acquired with a longer TTL.
    renew: ticket.extend({ ttlMs }),
    release: ticket,
  },
  timers: {
    // Timers are replicated, so a request expires even if the node that received it has died.
    expire: ({ locks }, ticket: Ticket) => dequeue(locks, ticket),
  },
  reducers: {
    /** Joins the queue. The caller holds the lock only while its status is 'held'. */
    acquire({ locks, settings }, { name, owner, ttlMs }, ctx) {
      const queue = locks.get(name) ?? []
      if (queue.length > settings.waitersMax) {
        throw ctx.rejection('queue-full', `At most ${settings.waitersMax} callers may wait for '${name}'`)
      }

      const token = ctx.revision
      locks.set(name, [...queue, { owner, token }])
      ctx.schedule(`${token}`, { ttlMs }, 'expire', { name, token })
      return { token, status: findStatus(locks, { name, token }) }
    },

    renew({ locks }, { ttlMs, ...ticket }, ctx) {
      const status = findStatus(locks, ticket)
      if (status === 'lost') throw ctx.rejection('lost', 'The request expired or was released')

      ctx.schedule(`${ticket.token}`, { ttlMs }, 'expire', ticket)
      return status
    },

    /** Releases the lock, or stops waiting for it. */
    release({ locks }, ticket, ctx) {
      const status = findStatus(locks, ticket)
      if (status === 'lost') throw ctx.rejection('lost', 'The request expired or was released')

      dequeue(locks, ticket)
      ctx.cancel(`${ticket.token}`)
    },
  },
})
