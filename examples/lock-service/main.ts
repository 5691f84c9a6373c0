// A lock service: locks are leases with fencing tokens, and callers can wait for them. ../README.md shows how to use it.
// npm run example -- lock-service --dev

import { defineMachine, Table } from '@quorate/core'
import { defineService, query, serve } from '@quorate/server'
import { z } from 'zod'

interface Lock {
  readonly holder: string
  /** Higher than the token of every earlier holder. A resource that remembers the highest can reject their requests. */
  readonly token: number
}

const name = z.string().min(1).max(100)
const ttlMs = z.int().min(1_000).max(3_600_000).default(60_000)
const held = z.object({ name, token: z.int() })

const machine = defineMachine({
  name: 'lock-service',
  version: 1,
  initial: () => ({ locks: new Table<Lock>() }),
  rejections: ['taken', 'lost'],
  inputs: { acquire: z.object({ name, holder: name, ttlMs }), renew: held.extend({ ttlMs }), release: held },
  timers: {
    // Timers are replicated, so a lock expires even if the node that granted it has died.
    expire({ locks }, name: string) {
      locks.delete(name)
    },
  },
  reducers: {
    /** Returns the fencing token. The holder must count the TTL from the moment when it sent the command. */
    acquire({ locks }, { name, holder, ttlMs }, ctx) {
      const lock = locks.get(name)
      if (lock !== undefined) throw ctx.rejection('taken', `${lock.holder} holds '${name}'`)
      const token = ctx.revision
      locks.set(name, { holder, token })
      ctx.schedule(name, { ttlMs }, 'expire', name)
      return token
    },
    renew({ locks }, { name, token, ttlMs }, ctx) {
      if (locks.get(name)?.token !== token) throw ctx.rejection('lost', `You no longer hold '${name}'`)
      ctx.schedule(name, { ttlMs }, 'expire', name)
    },
    release({ locks }, { name, token }, ctx) {
      if (locks.get(name)?.token !== token) throw ctx.rejection('lost', `You no longer hold '${name}'`)
      locks.delete(name)
      ctx.cancel(name)
    },
  },
})

export const service = defineService({
  machine,
  commands: {
    // With `?holdMs=`, the call waits until the lock is free. Waiting callers get it in any order.
    acquire: { role: 'client', retry: { on: 'taken', when: ({ locks }, { name }) => !locks.has(name) } },
    renew: 'client',
    release: 'client',
  },
  queries: { holder: query(name, ({ locks }, name) => locks.get(name)?.holder ?? null) },
  watches: { locks: (state) => state.locks },
})

await serve(service, { description: 'Grants locks with fencing tokens.' })
