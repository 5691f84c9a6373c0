// A counter service for testing what happens when a developer edits a machine and restarts it. The
// environment variable EDIT selects one of the `edits` below, some of which are deliberate mistakes.

import { type Context, defineMachine, Table } from '@quorate/core'
import { defineService, serve } from '@quorate/server'
import { z } from 'zod'

const original = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0, rows: new Table<number>() }),
  inputs: { add: z.void() },
  timers: { remind() {} },
  effects: { mail: { done() {} } },
  reducers: {
    add(state, _, ctx) {
      state.rows.set(`${state.value}`, 1)
      ctx.schedule(`timer ${state.rows.size}`, { afterMs: 3_600_000 }, 'remind')
      ctx.start(`effect ${state.rows.size}`, 'mail')
      return ++state.value
    },
  },
})

const { initial, reducers } = original.definition

/** Each edit overrides parts of the original definition. */
const edits: Record<string, object> = {
  none: {},
  otherResult: { reducers: { add: (state: { value: number }) => (state.value += 10) } },
  newCommand: { reducers: { ...reducers, wait() {} } },
  newField: {
    initial: () => ({ ...initial(), step: 100, more: new Table() }),
    reducers: { add: (state: { value: number; step: number }) => (state.value += state.step) },
  },
  newIndex: { initial: () => ({ value: 0, rows: new Table<number>().indexedBy({ all: (row) => row }) }) },
  lostField: {
    initial: () => ({ value: 0 }),
    reducers: { add: (state: { value: number }) => ++state.value },
  },
  typo: { reducers: { add: (_: unknown, __: unknown, ctx: Context) => Reflect.get(ctx, 'cancle')('x') } },
  badIndex: {
    initial: () => ({ value: 0, rows: new Table<number>().indexedBy({ all: () => Object(null).a.b }) }),
  },
  nextVersion: {
    version: 2,
    previous: original,
    migrate: (old: { value: number }) => ({ ...old, value: 1000 }),
  },
  noPrevious: { version: 2 },
  otherType: { initial: () => ({ ...initial(), value: '' }) },
  lostTimer: { timers: {}, reducers: { add: (state: { value: number }) => ++state.value } },
  otherName: { name: 'tally' },
}

const edit = edits[`${process.env['EDIT']}`]
const machine = defineMachine({
  ...original.definition,
  name: 'counter',
  version: 1,
  ...edit,
})

await serve(defineService({ machine, commands: { add: 'client' }, setup() {} }))
