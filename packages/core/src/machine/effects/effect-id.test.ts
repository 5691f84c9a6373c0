import { test } from 'uvu'
import { is, match, not } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { process, view } from '../machine.test-support.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { deriveEffectId } from './effect-id.ts'
import type { Effect } from './model.ts'

const machine = defineMachine({
  name: 'mail',
  version: 1,
  initial: () => ({}),
  effects: { send: { done() {} } },
  reducers: {
    send: (_state, key: string, { start }) => start(key, 'send'),
    stop: (_state, key: string, { stop }) => stop(key),
  },
})

function startGroup(protocol: number): TestGroup<object> {
  const group = new TestGroup<object>(machine)
  group.apply(view({ participants: [process(1)], protocol }))
  return group
}

function send(group: TestGroup<object>, key: string, timeMs: number): Effect {
  group.applyCommands([['send', key]], { timeMs })
  group.checkSnapshot()
  return group.replicated.effects.get(key) as Effect
}

test('the ids of effects with and without a start time never change', () => {
  is(deriveEffectId(send(startGroup(3), 'letter', 5000)), '0c2772c1-bce8-85c3-8ae5-a5febc99f0e2')
  is(deriveEffectId(send(startGroup(2), 'letter', 5000)), '600ece94-96b9-82b2-81b2-751265585fc3')
})

test('an effect stores its start time only from protocol version 3 on', () => {
  is(send(startGroup(3), 'letter', 5000).startedMs, 5000)
  not.ok('startedMs' in send(startGroup(2), 'letter', 5000))
})

test('an effect that reuses a key in the same millisecond has another id', () => {
  const group = startGroup(3)
  const first = send(group, 'letter', 5000)
  group.applyCommands([['stop', 'letter']], { timeMs: 5000 })

  is.not(deriveEffectId(send(group, 'letter', 5000)), deriveEffectId(first))
})

test('a group that repeats its history later, as after a restore, has other ids', () => {
  const original = send(startGroup(3), 'letter', 5000)
  const repeated = send(startGroup(3), 'letter', 5001)

  is(repeated.sequence, original.sequence)
  is.not(deriveEffectId(repeated), deriveEffectId(original))
})

test('an id is a UUID, whatever the key contains', () => {
  const id = deriveEffectId(send(startGroup(3), 'größe\r\nx: y', 5000))

  match(id, /^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}$/)
})

test.run()
