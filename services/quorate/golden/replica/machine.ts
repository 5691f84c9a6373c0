// The machine of a bare replica's golden files. Their logs are replayed with these functions, so **never
// change what one of them does.** To record more, add a version that has this machine as its `previous`.
//
// A *crowd* is a timer that adds one *filler*, a timer or an effect that never ends, and then schedules
// itself again. It stops only when the group postpones it, so the number of fillers records the exact count at
// which that happens.

import { defineMachine, type EffectOutcome, Table } from '@quorate/core'
import { z } from 'zod'

export const dayMs = 86_400_000
const neverMs = 3650 * dayMs

export type Resource = 'timers' | 'effects'

interface Parcel {
  readonly shelf: string
  readonly due: Date
  readonly seal: Uint8Array
}

interface Crowd {
  readonly key: string
  readonly resource: Resource
}

/** The last run of a timer or of an effect's `done`. */
interface Run {
  readonly count: number
  readonly timeOfDay: number
  readonly detail: unknown
}

function recordRun(runs: Table<Run>, key: string, timeOfDay: number, detail: unknown): void {
  runs.set(key, { count: (runs.get(key)?.count ?? 0) + 1, timeOfDay, detail })
}

export const depot = defineMachine({
  name: 'depot',
  version: 1,
  limits: { timersMax: 40, effectsMax: 15, idempotencyKeyMs: neverMs },
  settings: z.object({
    fee: z.number().int().default(1).describe('The price of a receipt.'),
    keeper: z.string().default('nobody').describe('Who runs the depot.'),
  }),
  rejections: ['refused'],

  initial: () => ({
    parcels: new Table<Parcel>().indexedBy({ shelf: (parcel) => parcel.shelf }),
    runs: new Table<Run>(),
    crowds: new Set<string>(),
    fillers: new Map<string, Resource>(),
    income: 0,
    lastReceipt: null as unknown,
    departures: 0,
    inspection: new Date(0),
    inspectionMoves: 0,
  }),

  timers: {
    ring(state, key: string, { timeOfDay, dueAt, random }) {
      recordRun(state.runs, key, timeOfDay, [dueAt, random()])
    },

    repeat(state, key: string, { timeOfDay, dueAt, schedule }) {
      recordRun(state.runs, key, timeOfDay, dueAt)
      schedule(key, { afterMs: dayMs }, 'repeat', key)
    },

    crowd(state, { key, resource }: Crowd, ctx) {
      if (!state.crowds.has(key)) {
        recordRun(state.runs, key, ctx.timeOfDay, ctx.dueAt)
        return
      }

      const filler = `filler/${state.fillers.size}/${key}`
      state.fillers.set(filler, resource)
      if (resource === 'timers') {
        ctx.schedule(filler, { afterMs: neverMs }, 'ring', filler)
      } else {
        ctx.start(filler, 'idle')
      }
      ctx.schedule(key, { afterMs: 0 }, 'crowd', { key, resource })
    },
  },

  effects: {
    idle: { done() {} },

    mail: {
      done(state, key: string, outcome: EffectOutcome<string>, { timeOfDay }) {
        recordRun(state.runs, key, timeOfDay, outcome)
      },
    },

    call: {
      retry: { attempts: 2, backoffMs: dayMs },
      done(state, key: string, outcome: EffectOutcome<string>, { timeOfDay }) {
        recordRun(state.runs, key, timeOfDay, outcome)
      },
    },
  },

  reducers: {
    store(state, { key, parcel }: { key: string; parcel: Parcel }) {
      state.parcels.set(key, parcel)
    },

    reshelve(state, { from, to }: { from: string; to: string }) {
      for (const [key, parcel] of state.parcels.where('shelf', from)) {
        state.parcels.set(key, { ...parcel, shelf: to })
      }
    },

    remove(state, key: string) {
      state.parcels.delete(key)
    },

    charge(state, _, { id, random, revision, firstRevision, now, timeOfDay, caller }) {
      const receipt = { id: id(), random: random(), revision, firstRevision, now, timeOfDay, caller }
      state.income += state.settings.fee
      state.lastReceipt = receipt
      return receipt
    },

    /** Changes everything that a rejection or a failure has to undo. */
    abandon(state, how: 'reject' | 'fail', ctx) {
      state.income += 1000
      state.parcels.set('abandoned', { shelf: ctx.id(), due: new Date(0), seal: Uint8Array.of() })
      ctx.schedule('abandoned', { afterMs: 0 }, 'ring', 'abandoned')
      ctx.start('abandoned', 'mail', 'abandoned')

      if (how === 'fail') throw new Error('as planned')
      throw ctx.rejection('refused', 'As planned', { random: ctx.random() })
    },

    /** Writes into a Date of the state, which protocol version 1 allows while the guard is off. */
    moveInspection(state, how: 'succeed' | 'reject', ctx) {
      state.inspection.setTime(state.inspection.getTime() + dayMs)
      state.inspectionMoves += 1
      if (how === 'reject') throw ctx.rejection('refused')
    },

    plan(_state, round: string, { schedule, timeOfDay }) {
      const whens = {
        soon: { afterMs: 1 },
        expired: { ttlMs: 1 },
        plain: { afterMs: dayMs },
        dated: { at: new Date(timeOfDay + dayMs) },
        lease: { ttlMs: neverMs },
        cron: { cron: '0 2 * * *', timeZone: 'Europe/Berlin', after: timeOfDay - 2 * dayMs },
      }

      for (const [name, when] of Object.entries(whens)) {
        schedule(`${round}/${name}`, when, 'ring', `${round}/${name}`)
      }
      schedule(`${round}/repeating`, { afterMs: 0 }, 'repeat', `${round}/repeating`)
    },

    send(_state, { key, effect }: { key: string; effect: 'mail' | 'call' }, { start }) {
      start(key, effect, key)
    },

    startCrowd(state, crowd: Crowd, { schedule }) {
      state.crowds.add(crowd.key)
      schedule(crowd.key, { afterMs: 0 }, 'crowd', crowd)
    },

    /** Removes all fillers. Each postponed crowd then runs once more, and ends. */
    makeRoom(state, _, { cancel, stop }) {
      for (const [key, resource] of state.fillers) {
        if (resource === 'timers') {
          cancel(key)
        } else {
          stop(key)
        }
      }
      state.fillers.clear()
      state.crowds.clear()
    },
  },

  onMembership(state, { left }) {
    state.departures += left.length
  },
})
