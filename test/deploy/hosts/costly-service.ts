// A user's service whose command takes as long as the client requests. bursts.all.test.ts bundles it.

import { defineMachine } from '@quorate/core'
import { defineService, serve } from '@quorate/server'
import { z } from 'zod'

const neverNotified = new Int32Array(new SharedArrayBuffer(4))

/** Slows down every command, including those that were quick when they were first applied. */
const extraCostMs = Number(process.env['EXTRA_COST_MS'] ?? 0)

const machine = defineMachine({
  name: 'costly',
  version: 1,
  initial: () => ({ done: 0 }),
  inputs: { work: z.number() },
  reducers: {
    work(state, costMs) {
      // Blocks like a computation, but leaves the CPU to the other test hosts.
      Atomics.wait(neverNotified, 0, 0, costMs + extraCostMs)
      state.done += 1
    },
  },
})

await serve(defineService({ machine, commands: { work: 'client' }, queries: { done: ({ done }) => done } }))
