// Event types. Each `@ts-expect-error` marks code that the compiler must reject.

import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import * as z from 'zod'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { openReplica } from '../../replica/open/open-replica.ts'
import { errorOf, same } from '../machine.test-support.ts'
import type { PartEvent } from '../run/context.ts'
import { combine } from './combine.ts'
import { declareEvents } from './declare-events.ts'
import { defineMachine } from './define-machine.ts'
import type { EventOf } from './machine.ts'

const empty = { version: 1, initial: () => ({}), reducers: {} }

const bell = defineMachine({
  ...empty,
  name: 'bell',
  timers: {
    // @ts-expect-error not an event of this machine
    wrong: (_state, _, ctx) => ctx.emit({ rung: '1' }),
  },
  effects: {
    // @ts-expect-error not an event of this machine
    wrong: { done: (_state, _, _outcome, ctx) => ctx.emit({ rung: '1' }) },
  },
  reducers: {
    ring: (_state, times: number, { emit }) => emit({ rung: times }),
    // @ts-expect-error not an event of this machine
    wrong: (_state, _, { emit }) => emit({ rang: 1 }),
  },
  // @ts-expect-error not an event of this machine
  onMembership: (_state, { left }, ctx) => left.forEach(ctx.emit),
  events: z.object({ rung: z.number() }),
})

type Light = { readonly type: 'on'; readonly lux: number } | { readonly type: 'off' }
const lamp = defineMachine({
  ...empty,
  name: 'lamp',
  events: declareEvents<Light>(),
  reducers: { on: (_state, lux: number, ctx) => ctx.emit({ type: 'on', lux }) },
})
const house = combine({ name: 'house', version: 1, parts: { bell, lamp } })

type Rung = { readonly rung: number }

test('the events of a machine, of a combined machine and of a part have their declared types', async () => {
  same<EventOf<typeof lamp>, Light>(true)

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  await using replica = await openReplica({ machine: house, group: 'house', transport, voters: [1] })
  const allEvents = replica.events()
  const bellEvents = replica.part('bell').events()

  await replica.part('bell').submit.ring(2)
  const whole = (await allEvents.next()).value?.event
  const part = (await bellEvents.next()).value?.event

  same<typeof whole, PartEvent<'bell', Rung> | PartEvent<'lamp', Light> | undefined>(true)
  same<typeof part, Rung | undefined>(true)
  equal([whole, part], [{ part: 'bell', event: { rung: 2 } }, { rung: 2 }])
})

test('undeclared events have the type unknown, and an invalid declaration is rejected', () => {
  const plain = defineMachine({ ...empty, name: 'plain' })
  same<EventOf<typeof plain>, unknown>(true)

  // @ts-expect-error neither a schema nor the result of declareEvents
  is(errorOf(() => defineMachine({ ...empty, name: 'bad', events: ['on'] })).code, 'BadOption')
})

test.run()
