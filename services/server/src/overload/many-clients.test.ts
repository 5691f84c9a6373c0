// Per-client limits are not enough, because a service can have any number of users, and an outsider (an
// unauthenticated client) can have any number of addresses. These tests cover the limits on each class of
// clients.

import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { RequestError } from '../errors.ts'
import { Backpressure } from './backpressure.ts'
import { CallMemory } from './call-memory.ts'
import { FairScheduler } from './fair-scheduler.ts'
import { Quota } from './limits.ts'

test('users and group identities have separate totals', () => {
  const quota = new Quota(
    () => 2,
    () => new RequestError(429, 'too-many-streams', ''),
  )
  const releases: (() => void)[] = []

  /** Opens one stream each for new clients with this name prefix. Returns how many were admitted. */
  const fill = (prefix: string): number => {
    for (let count = 0; count < 1000; count++) {
      try {
        releases.push(quota.take(`${prefix}${count}`))
      } catch (error) {
        is((error as RequestError).code, 'too-many-streams')
        return count
      }
    }
    return Number.POSITIVE_INFINITY
  }

  // With 2 streams per client, users get 10 times as many in total, and identities 50 times as many.
  equal([fill('user:'), fill('token')], [20, 100])

  // Closing three streams of users makes room only for other users.
  for (const release of releases.splice(0, 3)) release()
  equal([fill('other'), fill('user:other')], [0, 3])
})

for (const [crowd, individual] of [
  ['identity user:', 'identity root'],
  ['identity token', 'identity user:ann'],
  ['address 10.0.0.', 'identity root'],
  ['address 10.0.0.', 'identity user:ann'],
  ['identity token', 'address 10.0.0.1'],
] as const) {
  test(`'${individual}' does not queue behind every '${crowd}…'`, async () => {
    const scheduler = new FairScheduler()
    const order: string[] = []
    const useTurn = (client: string) =>
      scheduler.call(client, 'handle', () => {
        order.push(client)
        while (scheduler.hasTime());
      })

    await Promise.all([...[...'0123456789'].map((name) => crowd + name), individual].map(useTurn))

    ok(order.indexOf(individual) <= 2, `${order}`)
  })
}

test('users who fill the call memory lose their own connections, even if an operator has the largest request', () => {
  const memory = new CallMemory(800_000)
  const lost: string[] = []
  const hold = (client: string, bytes: number): void =>
    memory.set({ client, disconnect: () => lost.push(client) }, bytes)

  for (let count = 0; count < 39; count++) hold(`identity user:${count}`, 20_000)
  hold('identity root', 100_000)

  // Eviction goes down from 880 kB to 7/8 of the limit, or 700 kB, which takes nine users' connections.
  equal([lost.length, lost.includes('identity root')], [9, false])
})

/** Fills a limit of 32 MiB with the unread responses of many addresses. */
function fillWithOutsiders() {
  const memory = new CallMemory(32 * 1024 * 1024)
  const lost: string[] = []
  const hold = (client: string, bytes: number): void =>
    memory.set({ client, disconnect: () => lost.push(client) }, bytes)
  for (let count = 0; count < 300; count++) hold(`address ${count}`, 100_000)
  return { memory, lost, hold }
}

test('outsiders lose their connections first, unless they hold little memory', () => {
  const { memory, lost, hold } = fillWithOutsiders()

  for (let count = 0; count < 25; count++) hold('identity root', 1_000_000)
  equal([lost.length > 200, lost.includes('identity root')], [true, false])

  for (let count = 0; count < 25; count++) hold('identity root', 1_000_000)
  const outsiders = 300 - lost.filter((client) => client !== 'identity root').length

  // Outsiders keep their sixteenth of the limit, which is about 21 of their responses.
  ok(outsiders >= 20 && outsiders <= 21 && memory.bytes <= memory.bytesMax, `${outsiders}`)
})

test('the unread responses of outsiders do not delay the long responses of an identity', async () => {
  const { memory, hold } = fillWithOutsiders()
  const call = { client: 'identity root', isOpen: true, stalledMs: 600_000, setResponseMemory() {} }
  const backpressure = new Backpressure(memory)
  let sent = 0
  const send = ({ length }: string): void => {
    hold(call.client, length)
    sent += 1
  }

  for (let count = 0; count < 5; count++) {
    void backpressure.respond(call, { requestBytes: 0, build: () => 'x'.repeat(100_000), send })
    await turn()
  }

  call.isOpen = false

  is(sent, 5)
})

test('all outsiders together can reserve only a sixteenth of the call memory', () => {
  const memory = new CallMemory(1_600_000)

  for (let count = 0; count < 10; count++) memory.reserve(`address ${count}`, 10_000)

  throws(() => memory.reserve('address 10', 10_000), /no memory left/)
})

test.run()
