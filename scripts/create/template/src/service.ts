import { defineMachine } from '@quorate/core'
import { defineService } from '@quorate/server'
import { z } from 'zod'

/**
 * Every node runs the reducers in the same order. So they must not use I/O, the clock or randomness: `ctx`
 * has these.
 */
export const machine = defineMachine({
  name: 'my-service',
  version: 1,
  initial: () => ({ value: 0 }),
  rejections: ['negative'],
  inputs: { add: z.int() },
  reducers: {
    add(state, by, ctx) {
      if (state.value + by < 0) throw ctx.rejection('negative', `The value is only ${state.value}`)
      state.value += by
      return state.value
    },
  },
})

/** The parts of the machine that callers may use. */
export const service = defineService({
  machine,
  commands: { add: 'client' },
  queries: { value: (state) => state.value },
  watches: { value: (state) => state.value },
})
