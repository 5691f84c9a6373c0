import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { QuorateError, Rejection } from '@quorate/core'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { defaultHttpLimits } from '../overload/limits.ts'
import { Polls } from './polls.ts'

const identity = { name: 'ann', role: 'client', prefixes: null, isProven: true } as const
const peer = { identity, isClosed: false, onClose: () => () => {} }

test('if the majority is lost while the answer to a command is delayed, the outcome of the request is unknown', async () => {
  const polls = new Polls(
    () => defaultHttpLimits,
    () => true,
  )
  const outcomes = [false, true].map((isCommand) =>
    polls
      .hold(peer, isCommand, 60_000, (signal) => once(signal, 'abort'))
      .catch(({ outcome }: QuorateError) => outcome),
  )
  polls.fail(new QuorateError('NoQuorum', 'No majority', { outcome: 'unapplied' }))
  equal(await Promise.all(outcomes), ['unapplied', 'unknown'])
})

test('an answer that is due while the majority is missing waits until the majority is back', async () => {
  let hasMajority = false
  const polls = new Polls(
    () => defaultHttpLimits,
    () => hasMajority,
  )
  const response = polls.hold(peer, true, 1, async (signal) => {
    await once(signal, 'abort')
    return 'waiting'
  })
  await sleep(20)
  hasMajority = true
  equal(await response, 'waiting')
})

test('an answer that is due fails if the majority stays away', async () => {
  const polls = new Polls(
    () => ({ ...defaultHttpLimits, deadlineMs: 60 }),
    () => false,
  )
  const response = polls.hold(peer, false, 1, (signal) => once(signal, 'abort'))
  equal(await response.catch(({ code }) => code), 'NoQuorum')
})

test('a delayed answer is not taken from the empty state of a replica that starts over', async () => {
  const acts = [async () => 'free', () => Promise.reject(new Rejection('session-ended'))]
  for (const act of acts) {
    const polls = new Polls(
      () => defaultHttpLimits,
      () => false,
    )
    const response = polls.hold(peer, false, 60_000, async (signal) => {
      await once(signal, 'abort')
      return act()
    })
    polls.end()
    equal(await response.catch(({ code }) => code), 'NoQuorum')
  }
})

test.run()
