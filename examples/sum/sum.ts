// sum.ts
import { defineMachine } from '@quorate/core'
import { z } from 'zod'

export const machine = defineMachine({
  name: 'sum',
  version: 1,
  settings: z.object({ step: z.int().default(1) }),
  initial: () => ({ value: 0 }),
  reducers: { add: (state) => (state.value += state.settings.step) },
})
