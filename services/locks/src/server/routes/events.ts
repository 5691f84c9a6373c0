// GET /events: server-sent events about locks and sessions.

import { allow, type EventFeed, events, eventText, failures, type Routes, Scope } from '@quorate/server'
import type { z } from 'zod'
import type { LockEvent } from '../../machine/events.ts'
import { eventsQuery } from '../schemas.ts'
import type { LockNode, Waits } from '../waits.ts'

export function eventRoutes(app: Routes, node: LockNode, waits: Waits): void {
  app.get(
    '/events',
    {
      schema: {
        summary:
          'Server-sent events: changes of locks with a given name prefix, or what a session is granted and loses',
        querystring: eventsQuery,
        response: { 200: events, ...failures },
      },
      ...allow('reader', 'scoped'),
    },
    async (request, reply) =>
      node.streams.send(
        request,
        reply,
        (wake) =>
          new LockEvents(
            node,
            waits,
            { ...request.query, scope: new Scope(request.identity, 'locks') },
            wake,
          ),
      ),
  )
}

type Wanted = z.infer<typeof eventsQuery> & { readonly scope: Pick<Scope, 'has'> }

/** Events are dropped while a client has at least this many unread characters. */
export const unreadMax = 16 * 1024

/** Cache of the texts of events, because many clients may follow the same locks. */
const texts = new WeakMap<LockEvent, string>()

function textOf(event: LockEvent): string {
  const text = texts.get(event) ?? eventText(event.type, event)
  texts.set(event, text)
  return text
}

/**
 * The events for one client. The first one is `current`. If the client misses later events, it receives `missed`. That
 * happens if it reads too slowly, or if this node has missed events itself. After `current` and after `missed`, the
 * client must read the state.
 */
export class LockEvents implements EventFeed {
  readonly #node: LockNode
  readonly #ends: readonly (() => void)[]
  #unread = ''
  /** True if the client has received `current` since the node last gained a majority. */
  #isCurrent = false
  #hasMissed = false

  constructor(node: LockNode, waits: Waits, query: Wanted, wake: () => void) {
    this.#node = node
    const isWanted = filterOf(query)
    // `Waits` passes `null` if it has missed events.
    const take = (event: LockEvent | null): void => {
      if (event !== null && !isWanted(event)) return
      if (event === null || this.#unread.length >= unreadMax) this.#hasMissed = true
      else this.#unread += textOf(event)
      wake()
    }
    this.#ends = [
      waits.subscribe(take, query.session ?? query.losses),
      node.replica.on('primary', () => {
        this.#isCurrent = false
        wake()
      }),
    ]
  }

  next(): string {
    const current = this.#isCurrent
      ? ''
      : eventText('current', { applied: this.#node.replica.status.applied })
    const text = `${current}${this.#unread}${this.#hasMissed ? eventText('missed', {}) : ''}`
    this.#isCurrent = true
    this.#unread = ''
    this.#hasMissed = false
    return text
  }

  close(): void {
    for (const end of this.#ends) end()
  }
}

function filterOf({ lock, session, scope }: Wanted): (event: LockEvent) => boolean {
  if (lock !== undefined)
    return (event) => event.type === 'changed' && event.lock.startsWith(lock) && scope.has(event.lock)
  if (session !== undefined) return () => true
  return (event) => event.type === 'lost' || event.type === 'session-ended'
}
