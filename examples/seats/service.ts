// A service that sells seats. A user first *holds* a seat, and then has ten minutes to buy it. Buying starts
// an effect that charges the user through a payment provider, and the seat is sold if the payment succeeds.
// Users authenticate with a JWT from a separate login service, so they need none of the group's own tokens.

import { type Caller, defineMachine, type EffectOutcome, Rejection, Table } from '@quorate/core'
import { defineService, query, type User } from '@quorate/server'
import { errors, jwtVerify } from 'jose'
import { z } from 'zod'

const holdMs = 600_000
const seatsPerUserMax = 8

const seatNames = [...'ABCDE'].flatMap((row) => [...'12345678'].map((number) => row + number))
const seatName = z.enum(seatNames)

export interface Seat {
  /** Missing while the seat is free. */
  readonly holder?: string

  readonly status: 'free' | 'held' | 'paying' | 'sold'
}

const free: Seat = { status: 'free' }

export interface Order {
  readonly seat: string
  readonly holder: string

  /** The same for all attempts, so that the payment provider charges only once. */
  readonly paymentId: string
}

function requireCallerName(caller: Caller | null): string {
  if (caller === null) throw new Rejection('no-caller', 'Only a client of the service can do this')
  return caller.name
}

export const machine = defineMachine({
  name: 'seats',
  version: 1,
  initial: () => ({
    seats: new Table<Seat>(seatNames.map((name) => [name, free])).indexedBy({
      holder: (seat) => seat.holder,
      status: (seat) => seat.status,
    }),
  }),
  rejections: ['no-caller', 'taken', 'too-many', 'not-held'],
  timers: {
    expire({ seats }, seat: string) {
      seats.set(seat, free)
    },
  },
  effects: {
    charge: {
      done({ seats }, { seat, holder }: Order, outcome: EffectOutcome<boolean>) {
        // If the provider never responded, the user may still have paid, so the seat stays reserved until
        // somebody has checked.
        if (outcome.status !== 'done') return

        const isPaid = outcome.result
        seats.set(seat, isPaid ? { holder, status: 'sold' } : free)
      },
    },
  },
  inputs: { hold: seatName, buy: seatName },
  reducers: {
    /** Returns the time at which the hold expires. */
    hold({ seats }, seat, ctx) {
      const holder = requireCallerName(ctx.caller)
      if (seats.get(seat)?.status !== 'free') throw ctx.rejection('taken', `${seat} is taken`)

      const seatsOfUser = [...seats.where('holder', holder)]
      if (seatsOfUser.length >= seatsPerUserMax) {
        throw ctx.rejection('too-many', `You can have ${seatsPerUserMax} seats`)
      }

      seats.set(seat, { holder, status: 'held' })
      ctx.schedule(seat, { ttlMs: holdMs }, 'expire', seat)
      return new Date(ctx.timeOfDay + holdMs)
    },

    /** Starts the payment. The caller learns its result by watching the seat's status. */
    buy({ seats }, seat, ctx) {
      const holder = requireCallerName(ctx.caller)
      const current = seats.get(seat)
      if (current?.holder !== holder || current.status !== 'held') {
        throw ctx.rejection('not-held', `You do not hold ${seat}`)
      }

      seats.set(seat, { holder, status: 'paying' })
      ctx.cancel(seat)
      ctx.start(seat, 'charge', { seat, holder, paymentId: ctx.id() })
    },
  },
})

export interface Environment {
  /** The secret with which the login service signs its JWTs. */
  readonly secret: Uint8Array

  /** Returns whether the payment succeeded. If it throws, the group tries again. */
  charge(order: Order, signal: AbortSignal): Promise<boolean>
}

/** A signature proves who issued the claims, but not that they have the expected types. */
const loginClaims = z.object({ sub: z.string().min(1).max(200), exp: z.number() })

/** Returns the user that a JWT identifies, or `null` if the token is invalid. */
async function authenticate(token: string, secret: Uint8Array): Promise<User | null> {
  try {
    const { payload } = await jwtVerify(token, secret, { algorithms: ['HS256'], audience: 'seats' })
    const { sub, exp } = loginClaims.parse(payload)
    return { name: sub, expiresAtMs: exp * 1000 }
  } catch (error) {
    if (error instanceof errors.JOSEError || error instanceof z.ZodError) return null
    throw error
  }
}

export const seatService = ({ secret, charge }: Environment) =>
  defineService({
    machine,
    authenticate: (token) => authenticate(token, secret),
    commands: {
      hold: { role: 'client', result: z.date().describe('When the hold expires') },
      buy: { role: 'client', result: z.void() },
    },
    queries: {
      isFree: query(seatName, ({ seats }, seat) => seats.get(seat)?.status === 'free', {
        role: 'reader',
        result: z.boolean(),
      }),
    },
    watches: {
      free: query(z.void(), ({ seats }) => seats.where('status', 'free'), { role: 'reader' }),
      mine: ({ seats }, _, caller) => seats.where('holder', caller.name),
    },
    perform: { charge: (order, { signal }) => charge(order, signal) },
    concurrency: { charge: 4 },
  })

export type SeatService = ReturnType<typeof seatService>
