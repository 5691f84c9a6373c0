// A small service with one bug at a time. The environment variable BUG selects the bug, and EXPECTED tells
// the simulation to expect its error.

import { connect } from '@quorate/client'
import { defineMachine, Table } from '@quorate/core'
import { defineService } from '@quorate/server'
import { z } from 'zod'
import type { SimulatedCaller } from './options.ts'
import type { ServiceFault } from './plan.ts'
import { simulateService } from './simulate-service.ts'

const { BUG: bug, EXPECTED: expected } = process.env

function breakIn(location: string): void {
  if (bug === location) throw new TypeError(`a bug in ${location}`)
}

let lastId = 0
let mailCount = 0

const first = defineMachine({
  name: 'seats',
  version: 1,
  initial: () => ({ seats: new Table<{ id: number; status: 'held' | 'sold' }>(), sold: 0 }),
  settings: z.object({ price: z.int().default(10) }),
  onSettings: () => breakIn('onSettings'),
  inputs: { hold: z.string(), buy: z.string() },
  timers: {
    expire: ({ seats }, seat: string) => seats.delete(seat),
    remind: () => breakIn('timers'),
    daily(_state, day: number, ctx) {
      if (day === 7) breakIn('the seventh day')
      else ctx.schedule('daily', { afterMs: 86_400_000 }, 'daily', day + 1)
    },
    unused() {},
  },
  effects: {
    mail: {
      done: (_state, _seat: string) => breakIn('effects'),
      retry: { backoffMs: bug === 'mails twice' ? 600_000 : 1_000 },
    },
    unused: { done() {} },
  },
  reducers: {
    hold({ seats }, seat, ctx) {
      if (seats.has(seat)) throw ctx.rejection('taken')
      seats.set(seat, { id: bug === 'module variable' ? ++lastId : seats.size, status: 'held' })

      ctx.schedule(
        seat,
        bug === 'forgotten lease' ? { ttlMs: 86_400_000 } : { afterMs: 600_000 },
        'expire',
        seat,
      )

      ctx.schedule('daily', { afterMs: 86_400_000 }, 'daily', 1)
      ctx.schedule('reminder', { cron: '* * * * * *' }, 'remind')
    },
    buy(state, seat, ctx) {
      breakIn('reducers')
      state.seats.set(seat, { id: state.seats.get(seat)?.id ?? 0, status: 'sold' })
      state.sold += 1
      if (!bug?.startsWith('forgotten')) ctx.cancel(seat)
      ctx.start(seat, 'mail', seat)
    },
  },
  onMembership(state, { left }) {
    breakIn('onMembership')
    if (bug === 'needs a crash' && left.length > 0) state.sold += 1_000
  },
})

const v1 = defineService({
  machine: first,
  commands: { hold: 'client', buy: 'client' },
  queries: { sold: ({ sold }) => breakIn('queries') ?? sold },
  watches: { sold: ({ sold }) => breakIn('watches') ?? sold },
  authenticate: (name) => breakIn('authenticate') ?? { name },
  perform: {
    async mail() {
      breakIn('perform')
      mailCount += 1
      const cause = await Promise.resolve('a cause')
        .then(breakIn)
        .catch((error) => error)
      throw new Error('The mail server is down, which is no bug', { cause })
    },
  },
  setup(node) {
    breakIn('setup')
    node.addProblems(() => breakIn('addProblems') ?? [])
    node.replica.whileLeading(() => breakIn('whileLeading'))
  },
})

const v2 = defineService({
  ...v1.definition,
  ...(bug !== 'migrate without a previous service' && { previous: v1 }),
  machine: defineMachine({
    ...first.definition,
    version: 2,
    previous: first,
    migrate: (old) => breakIn('migrate') ?? breakIn('migrate without a previous service') ?? old,
  }),
})

/**
 * Creates a caller that ignores failures, like a careless test. The simulation must still detect the bugs.
 */
const createCaller = (token: string): SimulatedCaller<typeof v1> => ({
  token,
  async act({ client, options, random }) {
    const seat = `A${random.below(1_000)}`
    const watch = async (): Promise<void> => {
      for await (const _ of client.watch.sold()) return
    }
    if (bug === 'a second client') await connect<typeof v1>(options.urls, options).submit.hold(`B${seat}`)

    await Promise.allSettled([
      client.submit.hold(seat).then(() => client.submit.buy(seat)),
      client.query.sold(),
      watch(),
    ])
  },
})

function chooseFaults(): ServiceFault[] {
  if (bug?.startsWith('migrate') || bug === 'nothing to upgrade') return ['upgrade']
  return bug === 'onSettings' ? ['settings'] : ['crash', 'burst']
}

export default ({ seed }: { readonly seed: number }) =>
  simulateService(bug?.startsWith('migrate') ? (v2 as unknown as typeof v1) : v1, {
    seed,
    durationMs: bug === 'needs a crash' ? 30_000 : 5_000,
    callers: { ann: createCaller('ann'), bob: createCaller('bob') },
    faults: chooseFaults(),
    invariant: ({ seats, sold }) => seats.size < sold && 'a sold seat is free again',
    check({ sold, seats }) {
      if (bug === 'mails twice' && mailCount > sold) {
        throw new Error(`${seats.first()?.[0]} has got two mails`)
      }
    },
    ...(expected !== undefined && { expectedErrors: [new RegExp(expected)] }),
  })
