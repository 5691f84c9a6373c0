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

const withMajority = true
const withoutMajority = false

function createNode(hasMajority: boolean, deadlineMs = defaultHttpLimits.deadlineMs) {
  const limits = () => ({ ...defaultHttpLimits, deadlineMs })
  return { limits, openCalls: new OpenCalls(limits), majority: { isPresent: hasMajority } }
}

test("a command's outcome is unknown if the majority is lost during its long poll", async () => {
  const node = createNode(withMajority)
  const outcomes = (['queries', 'commands'] as const).map((kind) =>
    holdPoll(node, peer, kind, 60_000, (signal) => once(signal, 'abort')).catch(
      ({ outcome }: QuorateError) => outcome,
    ),
  )

  node.openCalls.fail(new QuorateError('NoQuorum', 'No majority', { outcome: 'unapplied' }))

  equal(await Promise.all(outcomes), ['unapplied', 'unknown'])
})

test('a long poll that expires without a majority responds when the majority is back', async () => {
  const node = createNode(withoutMajority)
  const response = holdPoll(node, peer, 'commands', 1, async (signal) => {
    await once(signal, 'abort')
    return 'waiting'
  })

  await sleep(20)
  node.majority.isPresent = true

  equal(await response, 'waiting')
})

test('an expired long poll fails if the majority does not return', async () => {
  const node = createNode(withoutMajority, 60)

  const response = holdPoll(node, peer, 'queries', 1, (signal) => once(signal, 'abort'))

  equal(await response.catch(({ code }) => code), 'NoQuorum')
})

test('a long poll does not respond from the empty state of a replica that starts over', async () => {
  const handlers = [async () => 'free', () => Promise.reject(new Rejection('session-ended'))]
  for (const handle of handlers) {
    const node = createNode(withoutMajority)
    const response = holdPoll(node, peer, 'queries', 60_000, async (signal) => {
      await once(signal, 'abort')
      return handle()
    })

    node.openCalls.end()

    equal(await response.catch(({ code }) => code), 'NoQuorum')
  }
})

test.run()
