// Simulates two users who compete for seats while nodes crash, and checks that every purchase ends with the
// seat sold to its buyer. simulation.slow.test.ts runs this file.

import { strict as assert } from 'node:assert'
import { type SimulatedCaller, simulateService } from '@quorate/testkit/service'
import { SignJWT } from 'jose'
import { seatService } from './service.ts'

const seatsPerRow = 8
const seatsPerUserMax = 8

const secret = new TextEncoder().encode('the secret of the login service')
const service = seatService({ secret, charge: async () => true })

export default function play({ seed }: { seed: number }) {
  const buyerBySeat = new Map<string, string>()

  const user = (sub: string): SimulatedCaller<typeof service> => ({
    token: () =>
      new SignJWT({ sub, aud: 'seats' })
        .setProtectedHeader({ alg: 'HS256' })
        .setExpirationTime('20s')
        .sign(secret),
    async act({ client, random }) {
      const seat = `${random.pick(['A', 'B', 'C'])}${1 + random.below(seatsPerRow)}`
      await client.submit.hold(seat)
      await client.submit.buy(seat)
      buyerBySeat.set(seat, `user:${sub}`)
    },
  })

  return simulateService(service, {
    seed,
    callers: { ann: user('ann'), bob: user('bob') },
    faults: ['crash'],
    // An invariant returns a message if it is violated, and `false` otherwise.
    invariant({ seats }) {
      const annsSeats = [...seats.where('holder', 'user:ann')]
      return annsSeats.length > seatsPerUserMax && 'a user has more than eight seats'
    },
    check({ seats }) {
      for (const [seat, holder] of buyerBySeat) assert.deepEqual(seats.get(seat), { holder, status: 'sold' })
    },
  })
}
