import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { QuorateError, Rejection } from '@quorate/core'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { defaultHttpLimits } from '../../overload/limits.ts'
import { OpenCalls } from './open-calls.ts'
import { holdPoll } from './polls.ts'

const identity = { name: 'ann', role: 'client', prefixes: null, isProven: true } as const
const peer = { identity, isClosed: false, onClose: () => () => {} }

function createNode(hasMajority: boolean, deadlineMs = defaultHttpLimits.deadlineMs) {
  const limits = () => ({ ...defaultHttpLimits, deadlineMs })
  return { limits, openCalls: new OpenCalls(limits), majority: { isPresent: hasMajority } }
}

test('if the majority is lost while the answer to a command is delayed, the outcome of the request is unknown', async () => {
  const node = createNode(true)
  const outcomes = (['queries', 'commands'] as const).map((kind) =>
    holdPoll(node, peer, kind, 60_000, (signal) => once(signal, 'abort')).catch(
      ({ outcome }: QuorateError) => outcome,
    ),
  )

  node.openCalls.fail(new QuorateError('NoQuorum', 'No majority', { outcome: 'unapplied' }))

  equal(await Promise.all(outcomes), ['unapplied', 'unknown'])
})

test('an answer that is due while the majority is missing waits until the majority is back', async () => {
  const node = createNode(false)
  const response = holdPoll(node, peer, 'commands', 1, async (signal) => {
    await once(signal, 'abort')
    return 'waiting'
  })

  await sleep(20)
  node.majority.isPresent = true

  equal(await response, 'waiting')
})

test('an answer that is due fails if the majority stays away', async () => {
  const node = createNode(false, 60)

  const response = holdPoll(node, peer, 'queries', 1, (signal) => once(signal, 'abort'))

  equal(await response.catch(({ code }) => code), 'NoQuorum')
})

test('a delayed answer is not taken from the empty state of a replica that starts over', async () => {
  const acts = [async () => 'free', () => Promise.reject(new Rejection('session-ended'))]
  for (const act of acts) {
    const node = createNode(false)
    const response = holdPoll(node, peer, 'queries', 60_000, async (signal) => {
      await once(signal, 'abort')
      return act()
    })

    node.openCalls.end()

    equal(await response.catch(({ code }) => code), 'NoQuorum')
  }
})

test.run()
