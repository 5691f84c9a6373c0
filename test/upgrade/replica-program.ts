// A user's application with a bare replica. The same source runs on the packages of both builds.
//
// A reducer and the timers read `Date.now()` for a log line, which 0.1.0 allows in production. The value
// never reaches the state, so such a machine must survive an upgrade.

import { randomUUID } from 'node:crypto'
import { defineMachine, openReplica, type Replica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { report, serve } from '../support/remote.ts'
import { hangLimitMs } from '../support/wait-until.ts'
import { Load } from './load.ts'

export type ReplicaEvent =
  | { readonly type: 'confirmed'; readonly id: string }
  | { readonly type: 'digest'; readonly index: number; readonly digest: number }
  | { readonly type: 'problem'; readonly problem: unknown }

export interface Orders {
  orders: { id: string; receipt: string; atMs: number }[]

  /** The fencing token of the lock, or `null` if it is free. */
  lockToken: number | null

  /** How often each repeating timer has fired. */
  ticks: { cron: number; chain: number }
}

const lockTtlMs = 30_000
const chainIntervalMs = 200

/** Warnings that a slow host cannot cause. */
const seriousNotices = new Set(['machine-failed', 'diverged', 'states-differ', 'left-out', 'upgrade-blocked'])

const machine = defineMachine({
  name: 'orders',
  version: 1,
  initial: (): Orders => ({ orders: [], lockToken: null, ticks: { cron: 0, chain: 0 } }),
  timers: {
    cron(state) {
      console.error(`${Date.now()} cron`)
      state.ticks.cron += 1
    },
    chain(state, _, ctx): void {
      console.error(`${Date.now()} chain`)
      state.ticks.chain += 1
      ctx.schedule('chain', { afterMs: chainIntervalMs }, 'chain')
    },
    expire(state) {
      state.lockToken = null
    },
  },
  reducers: {
    /** Starts the timers, acquires the lock, and returns its token. */
    start(state, _, ctx) {
      ctx.schedule('cron', { cron: '* * * * * *' }, 'cron')
      ctx.schedule('chain', { afterMs: chainIntervalMs }, 'chain')
      ctx.schedule('lock', { ttlMs: lockTtlMs }, 'expire')
      state.lockToken = ctx.revision
      return state.lockToken
    },
    renew(state, _, ctx) {
      if (state.lockToken !== null) ctx.schedule('lock', { ttlMs: lockTtlMs }, 'expire')
    },
    order(state, id: string, ctx) {
      console.error(`${Date.now()} order`)
      state.orders.push({ id, receipt: ctx.id(), atMs: ctx.now })
    },
  },
})

const load = new Load()
const callOptions = { deadlineMs: hangLimitMs }
let replica: Replica<typeof machine>

function reportEvent(event: ReplicaEvent): void {
  report(event)
}

serve({
  /** Opens the replica, and starts the load. */
  async open(path: string) {
    const storage = await openStorage({ path })
    replica = await openReplica({ machine, group: 'orders', transport: cpgTransport(), storage })

    replica.on('stopped', ({ error }) => reportEvent({ type: 'problem', problem: error.message }))
    replica.on('warning', (warning) => {
      if (seriousNotices.has(warning.notice)) reportEvent({ type: 'problem', problem: warning })
    })
    replica.subscribe(
      (state) => state,
      () => {
        const { digest } = replica.admin.inspect(0)
        reportEvent({ type: 'digest', index: replica.status.applied, digest })
      },
    )

    const { submit } = replica.with(callOptions)
    load.repeat(1_000, () => submit.renew())
    load.repeat(20, async () => {
      const id = randomUUID()
      await submit.order(id)
      reportEvent({ type: 'confirmed', id })
    })
  },

  start: () => replica.with(callOptions).submit.start(),
  read: () => replica.read((state) => state, callOptions),
  status: () => replica.status,
  stopLoad: () => load.stop(),
  close: () => replica.close(),
})
