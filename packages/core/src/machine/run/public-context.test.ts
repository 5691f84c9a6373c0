import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { z } from 'zod'
import { combine } from '../define/combine.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { Machine } from '../define/machine.ts'
import type { Context } from '../define/reducer-context.ts'
import { commands, incarnation, process, tick, view } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'

const publicNames = Object.keys({
  allowGrowth: true,
  caller: true,
  cancel: true,
  dueAt: true,
  emit: true,
  firstRevision: true,
  id: true,
  index: true,
  isDraining: true,
  isMemoryFull: true,
  leaseMs: true,
  now: true,
  origin: true,
  random: true,
  rejection: true,
  revision: true,
  schedule: true,
  start: true,
  stateBytesMax: true,
  stop: true,
  timeOfDay: true,
  timesOf: true,
} satisfies Record<keyof Context, true>)

/** Returns the names of an object's own and inherited members, except those that every object has. */
function listMembers(object: object): string[] {
  if (object === Object.prototype) return []

  const own = Reflect.ownKeys(object).filter((name) => name !== 'constructor')
  return [...own.map(String), ...listMembers(Object.getPrototypeOf(object))].sort()
}

/** Runs each kind of function that a machine can have, and returns the `ctx` that each received. */
function collectContexts({ isCombined }: { readonly isCombined: boolean }): Map<string, object> {
  const contexts = new Map<string, object>()

  const v1 = defineMachine({
    name: 'spy',
    version: 1,
    settings: z.object({ step: z.number().default(1) }),
    initial: () => ({}),
    timers: { fire: (_state, _input: undefined, ctx) => void contexts.set('timer', ctx) },
    effects: { work: { done: (_state, _input: undefined, _outcome, ctx) => void contexts.set('done', ctx) } },
    onMembership: (_state, _change, ctx) => void contexts.set('onMembership', ctx),
    onSettings: (_state, _before, ctx) => void contexts.set('onSettings', ctx),
    reducers: {
      prepare(_state, _input: undefined, ctx) {
        contexts.set('reducer', ctx)

        const { schedule, start, stop } = ctx
        schedule('timer', { afterMs: 0 }, 'fire', undefined)
        start('effect', 'work', undefined)
        stop('effect')
      },
    },
  })
  const v2 = defineMachine({
    ...v1.definition,
    version: 2,
    previous: v1,
    migrate(_state, ctx) {
      contexts.set('migrate', ctx)
      return {}
    },
  })

  const previous = combine({ name: 'all', version: 1, parts: { spy: v1 } })
  const combined = combine({ name: 'all', version: 2, previous, parts: { spy: v2 } })
  const machine: Machine = isCombined ? combined : v2
  const replicated = new ReplicatedState(machine)

  const prefix = isCombined ? 'spy/' : ''
  const batch = commands([[`${prefix}prepare`], [`${prefix}$settings`, { step: 2 }]])
  for (const body of [view({ participants: [process(1)] }), batch, tick(1000)]) {
    replicated.apply(replicated.index + 1, body, incarnation(1))
  }
  replicated.tryMigration()

  return contexts
}

for (const isCombined of [false, true]) {
  test(`the functions of a ${isCombined ? 'part' : 'machine'} reach only the public members of ctx`, () => {
    const contexts = collectContexts({ isCombined })

    const kinds = ['done', 'migrate', 'onMembership', 'onSettings', 'reducer', 'timer']
    assert.equal([...contexts.keys()].sort(), kinds)
    for (const [kind, ctx] of contexts) {
      assert.equal(listMembers(ctx), publicNames, `the ctx of ${kind}`)
      assert.ok(Object.isFrozen(ctx))
    }
  })
}

test('all calls of an entry share one ctx', () => {
  const contexts = collectContexts({ isCombined: false })

  assert.is(contexts.get('reducer'), contexts.get('onSettings'))
  assert.is.not(contexts.get('reducer'), contexts.get('timer'))
})

test.run()
