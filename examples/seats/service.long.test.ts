import { connect } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { MachineStage } from '@quorate/testkit'
import { SignJWT } from 'jose'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { machine, seatService } from './service.ts'

const secret = Buffer.from('a secret of at least thirty-two bytes')

const sign = (name: string, key = secret): Promise<string> =>
  new SignJWT({ sub: name, aud: 'seats' })
    .setProtectedHeader({ alg: 'HS256' })
    .setExpirationTime('1h')
    .sign(key)

const toOutcome = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'done',
    ({ code }) => code,
  )

test('a hold expires unless a payment is in progress', () => {
  const stage = new MachineStage(machine)
  const ann = stage.as({ name: 'user:ann', role: 'client' })

  for (const seat of ['A1', 'A2']) ann.hold(seat)
  ann.buy('A2')
  stage.advance(600_000)
  const listTaken = () => [...stage.state.seats].filter(([, { status }]) => status !== 'free')
  equal(listTaken(), [['A2', { holder: 'user:ann', status: 'paying' }]])

  // The payment is declined, which frees the seat.
  stage.endEffect('A2', { status: 'done', result: false })
  equal(listTaken(), [])
})

test("users buy seats with their JWTs, and cannot buy each other's", async () => {
  const charged: string[] = []
  const service = seatService({ secret, charge: async ({ holder }) => charged.push(holder) > 0 })
  await using group = await DevGroup.open(service, {
    log: null,
    insecure: false,
    limits: { deadlineMs: 60_000 },
  })

  const connectWith = (token: string) =>
    connect<typeof service>(group.url(1), { token, responseTimeoutMs: 60_000 })
  await using ann = connectWith(await sign('ann'))
  await using bob = connectWith(await sign('bob'))
  await using forger = connectWith(await sign('ann', Buffer.from('another secret')))

  await ann.submit.hold('A1')
  await bob.submit.hold('B1')

  const attempts = [
    bob.submit.hold('A1'),
    bob.submit.buy('A1'),
    forger.submit.buy('A1'),
    ann.submit.buy('A1'),
  ]
  equal(await Promise.all(attempts.map(toOutcome)), ['taken', 'not-held', 'unauthorized', 'done'])

  for await (const seats of ann.watch.mine()) {
    if (seats[0]?.after?.status !== 'sold') continue
    equal(seats, [{ key: 'A1', after: { holder: 'user:ann', status: 'sold' } }])
    break
  }

  equal([charged, await bob.query.isFree('A1')], [['user:ann'], false])
})

test.run()
