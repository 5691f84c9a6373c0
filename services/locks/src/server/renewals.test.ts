import type { Rejection } from '@quorate/core'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { Renewals } from './renewals.ts'

test('renewals are batched into one command, and each gets its own result', async () => {
  const commands: (readonly string[])[] = []

  // The stub returns a session's name as its expiry time, which shows who got which result.
  const renewals = new Renewals(50, async (sessions) => {
    commands.push(sessions)
    return sessions.map((session) =>
      session === 'ended' ? null : { ttlMs: 1_000, expiresAtMs: Number(session) },
    )
  })

  const renewed = ['1', 'ended', '3'].map((session) =>
    renewals.renew(session).then(
      ({ expiresAtMs }) => expiresAtMs,
      (error: Rejection) => error.code,
    ),
  )

  equal(await Promise.all(renewed), [1, 'session-ended', 3])
  equal(commands, [['1', 'ended', '3']])

  is((await renewals.renew('4')).expiresAtMs, 4)
  is(commands.length, 2)
})

test('a large batch is split into several commands', async () => {
  const sizes: number[] = []
  const renewals = new Renewals(50, async (sessions) => {
    sizes.push(sessions.length)
    return sessions.map((session) => ({ ttlMs: 1_000, expiresAtMs: Number(session) }))
  })
  const indexes = Array.from({ length: 1_200 }, (_, index) => index)

  const leases = await Promise.all(indexes.map((index) => renewals.renew(`${index}`)))

  equal(
    leases.map(({ expiresAtMs }) => expiresAtMs),
    indexes,
  )
  equal(sizes, [500, 500, 200])
})

test('a session is not renewed if its client disconnects', async () => {
  const commands: (readonly string[])[] = []
  const renewals = new Renewals(50, async (sessions) => {
    commands.push(sessions)
    return sessions.map((session) => ({ ttlMs: 1_000, expiresAtMs: Number(session) }))
  })
  const response = { isClosed: false }
  const abandoned = renewals.renew('1', response)
  const awaited = renewals.renew('2')

  response.isClosed = true

  is((await awaited).expiresAtMs, 2)
  equal(commands, [['2']])
  is((await abandoned.catch((error) => error)).code, 'session-ended')
})

test.run()
