// A booking service with planted bugs, which simulate-service.long.test.ts expects the simulator to find.
//
// The environment variable BUG enables one bug. Most of its values name a location that then throws (see
// `breakIn`), and the rest enable a logic error. EXPECTED is a pattern for errors that the simulation should
// tolerate, and NEVER_SUCCEEDS a name for the option `neverSucceeds`.

import { connect } from '@quorate/client'
import { defineMachine, Table } from '@quorate/core'
import { defineService, query } from '@quorate/server'
import { z } from 'zod'
import type { SimulatedCaller } from './options.ts'
import type { ServiceFault } from './plan.ts'
import { simulateService } from './simulate-service.ts'

const { BUG: bug, EXPECTED: expectedErrorPattern, NEVER_SUCCEEDS: exemptName } = process.env

const tenMinutesMs = 600_000
const dayMs = 86_400_000
const mailTimeoutMs = 1_000

const needsUpgrade = bug !== undefined && /^migrate|version 2/.test(bug)
const forgetsToCancelExpiry = bug?.startsWith('forgotten') ?? false

/** Throws if BUG names this location. Otherwise, `breakIn(location) ?? value` evaluates to `value`. */
function breakIn(location: string): void {
  if (bug === location) throw new TypeError(`a bug in ${location}`)
}

/** State outside the machine. A reducer that uses it makes the replicas diverge. */
let lastId = 0

let mailCount = 0

const machineV1 = defineMachine({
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
      if (day === 7) {
        breakIn('the seventh day')
      } else {
        ctx.schedule('daily', { afterMs: dayMs }, 'daily', day + 1)
      }
    },
    unused() {},
  },
  effects: {
    mail: {
      done: (_state, _seat: string) => breakIn('effects'),
      timeoutMs: mailTimeoutMs,
      retry: { backoffMs: bug === 'mails twice' ? tenMinutesMs : 1_000 },
    },
    unused: { done() {} },
  },
  reducers: {
    hold({ seats }, seat, ctx) {
      if (seats.has(seat)) throw ctx.rejection('taken')

      const id = bug === 'module variable' ? ++lastId : seats.size
      seats.set(seat, { id, status: 'held' })

      const expiry = bug === 'forgotten lease' ? { ttlMs: dayMs } : { afterMs: tenMinutesMs }
      ctx.schedule(seat, expiry, 'expire', seat)
      ctx.schedule('daily', { afterMs: dayMs }, 'daily', 1)
      ctx.schedule('reminder', { cron: '* * * * * *' }, 'remind')
    },
    buy(state, seat, ctx) {
      breakIn('reducers')
      state.seats.set(seat, { id: state.seats.get(seat)?.id ?? 0, status: 'sold' })
      state.sold += 1

      if (!forgetsToCancelExpiry) ctx.cancel(seat)
      ctx.start(seat, 'mail', seat)
    },
  },
  onMembership(state, { left }) {
    breakIn('onMembership')
    if (bug === 'needs a crash' && left.length > 0) state.sold += 1_000
  },
})

const serviceV1 = defineService({
  machine: machineV1,
  commands: { hold: 'client', buy: 'client' },
  queries: {
    sold: query(z.void(), ({ sold }) => breakIn('queries') ?? sold, { role: 'reader' }),
    unused: query(z.void(), () => 0, { role: 'reader' }),
  },
  watches: {
    sold: query(z.void(), ({ sold }) => breakIn('watches') ?? sold, { role: 'reader' }),
    unused: query(z.void(), () => 0, { role: 'reader' }),
  },
  authenticate: (name) => breakIn('authenticate') ?? { name },
  perform: {
    async mail(_seat, { attempt }) {
      breakIn('perform')
      mailCount += 1
      if (bug === 'mail hangs') await new Promise((resolve) => setTimeout(resolve, 2 * mailTimeoutMs))
      if (attempt === 3 && bug !== 'mail fails') return

      // An effect is allowed to fail, but the simulator must notice a bug that hides in the failure's cause.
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

const serviceV2 = defineService({
  ...serviceV1.definition,
  ...(bug !== 'migrate without a previous service' && { previous: serviceV1 }),
  ...(bug === 'mail fails in version 2' && {
    perform: { mail: () => Promise.reject(new Error('The password is wrong')) },
  }),
  machine: defineMachine({
    ...machineV1.definition,
    version: 2,
    previous: machineV1,
    migrate: (old) => breakIn('migrate') ?? breakIn('migrate without a previous service') ?? old,
  }),
})

/** Creates a caller that ignores failures, like a careless test. The simulation must still find the bugs. */
const createCaller = (token: string): SimulatedCaller<typeof serviceV1> => ({
  token,
  async act({ client, options, random }) {
    const seat = `A${random.below(1_000)}`
    const watchFirstValue = async (): Promise<void> => {
      for await (const _ of client.watch.sold()) return
    }

    if (bug === 'a second client') {
      await connect<typeof serviceV1>(options.urls, options).submit.hold(`B${seat}`)
    }

    await Promise.allSettled([
      client.submit.hold(seat).then(() => client.submit.buy(seat)),
      client.query.sold(),
      watchFirstValue(),
    ])
  },
})

function chooseFaults(): ServiceFault[] {
  if (needsUpgrade || bug === 'nothing to upgrade') return ['upgrade']
  return bug === 'onSettings' ? ['settings'] : ['crash', 'burst']
}

export default ({ seed }: { readonly seed: number }) =>
  simulateService(needsUpgrade ? (serviceV2 as unknown as typeof serviceV1) : serviceV1, {
    seed,
    durationMs: bug === 'needs a crash' || bug === 'mail fails in version 2' ? 30_000 : 5_000,
    callers: { ann: createCaller('ann'), bob: createCaller('bob') },
    faults: chooseFaults(),
    invariant: ({ seats, sold }) => seats.size < sold && 'a sold seat is free again',
    check({ sold, seats }) {
      if (bug === 'mails twice' && mailCount > sold) {
        throw new Error(`${seats.first()?.[0]} has got two mails`)
      }
    },
    ...(exemptName !== undefined && { neverSucceeds: [exemptName] }),
    ...(expectedErrorPattern !== undefined && { expectedErrors: [new RegExp(expectedErrorPattern)] }),
  })
