// A service after the edit that the variable EDIT names.

import { defineMachine } from '@quorate/core'
import { defineService, serve } from '@quorate/server'
import { z } from 'zod'

const first = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  inputs: { add: z.void() },
  reducers: { add: (state) => ++state.value },
})

const edits: Record<string, object> = {
  none: {},
  nextVersion: { version: 2, previous: first },
  noPrevious: { version: 2 },
  otherName: { name: 'tally' },
  otherResult: { reducers: { add: (state: { value: number }) => (state.value += 10) } },
  newCommand: { reducers: { ...first.definition.reducers, wait() {} } },
}

const machine = defineMachine({
  ...first.definition,
  name: 'counter',
  version: 1,
  ...edits[`${process.env['EDIT']}`],
})
await serve(defineService({ machine, commands: { add: 'client' } }))
