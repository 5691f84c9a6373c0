// A simulation whose caller loads the module at the path LATE_MODULE after the run has started. It requires a
// `.cts` file, and imports any other.

import { createRequire } from 'node:module'
import { defineMachine } from '@quorate/core'
import { defineService } from '@quorate/server'
import { z } from 'zod'
import { simulateService } from './simulate-service.ts'

const path = `${process.env['LATE_MODULE']}`
const load = () => (path.endsWith('.cts') ? createRequire(import.meta.url)(path) : import(path))

const service = defineService({
  machine: defineMachine({
    name: 'sum',
    version: 1,
    initial: () => ({ sum: 0 }),
    inputs: { add: z.int() },
    reducers: { add: (state, amount) => (state.sum += amount) },
  }),
  commands: { add: 'client' },
})

export default ({ seed }: { readonly seed: number }) =>
  simulateService(service, {
    seed,
    durationMs: 5_000,
    faults: ['crash'],
    callers: {
      ann: {
        async act({ client }) {
          const { amount } = await load()
          await client.submit.add(amount)
        },
      },
    },
    // This shows whether loading the module has used up random numbers.
    check: (_, run) => run.count(`random ${Math.random()}`),
  })
