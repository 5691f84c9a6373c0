// A service after the edit that the variable EDIT names.

import { type Context, defineMachine, Table } from '@quorate/core'
import { defineService, serve } from '@quorate/server'
import { z } from 'zod'

const first = defineMachine({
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

const { initial, reducers } = first.definition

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
    previous: first,
    migrate: (old: { value: number }) => ({ ...old, value: 1000 }),
  },
  noPrevious: { version: 2 },
  otherType: { initial: () => ({ ...initial(), value: '' }) },
  lostTimer: { timers: {}, reducers: { add: (state: { value: number }) => ++state.value } },
  otherName: { name: 'tally' },
}

const machine = defineMachine({
  ...first.definition,
  name: 'counter',
  version: 1,
  ...edits[`${process.env['EDIT']}`],
})
await serve(defineService({ machine, commands: { add: 'client' } }))
