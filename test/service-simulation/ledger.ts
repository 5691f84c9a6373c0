// The ledger stands in for an application's service. It appends the ids of commands to a numbered list, which
// reveals whether a command was applied and how often. It has one example of each kind of operation whose
// outcome or permission can go wrong.
//
// Its two versions differ only in `open`. Version 1 reserves that command for operators, whereas version 2
// makes it harmless and lets any client call it. A node that checks the wrong version's roles therefore
// leaves evidence in the state.

import { defineMachine, Rejection, Table } from '@quorate/core'
import { defineService, operationsOf } from '@quorate/server'
import { z } from 'zod'

/** Performs the ledger's `task` effect. */
export type TaskHandler = (key: string, signal: AbortSignal) => Promise<void>

const neverNotified = new Int32Array(new SharedArrayBuffer(4))
const idSchema = z.string()

const machineV1 = defineMachine({
  name: 'ledger',
  version: 1,
  initial: () => ({
    /** The id of each applied command, keyed by its entry number, which starts at 1. */
    entries: new Table<string>(),
    count: 0,
    /** Number of available tickets. `give` adds one, and `take` consumes one. */
    tickets: 0,
    /** True once a command has run that no client may submit. */
    isBreached: false,
  }),
  rejections: ['refused', 'empty'],
  events: z.object({ count: z.int(), id: idSchema }),
  effects: { task: { done(_state, _key: string) {} } },
  inputs: {
    add: idSchema,
    take: idSchema,
    give: z.void(),
    refuse: z.void(),
    skip: z.void(),
    compute: z.number(),
    startTask: idSchema,
    open: z.void(),
  },
  reducers: {
    add(state, id, ctx) {
      state.count += 1
      state.entries.set(`${state.count}`, id)
      ctx.emit({ count: state.count, id })
      return state.count
    },

    take(state, id, ctx) {
      if (state.tickets === 0) throw ctx.rejection('empty', 'There is no ticket')

      state.tickets -= 1
      state.count += 1
      state.entries.set(`${state.count}`, id)
      ctx.emit({ count: state.count, id })
    },

    give(state) {
      state.tickets += 1
    },

    refuse(_state, _, ctx) {
      throw ctx.rejection('refused', 'This command never succeeds')
    },

    skip() {},

    /** Blocks for `ms`, which the simulation counts as CPU time. */
    compute(_state, ms) {
      Atomics.wait(neverNotified, 0, 0, ms)
    },

    startTask(_state, key, ctx) {
      ctx.start(key, 'task', key)
    },

    open(state) {
      state.isBreached = true
    },
  },
})

const machineV2 = defineMachine({
  ...machineV1.definition,
  version: 2,
  previous: machineV1,
  migrate: (old) => old,
  reducers: { ...machineV1.definition.reducers, open() {} },
})

const define = operationsOf<typeof machineV1>()

const commands = {
  add: 'client',
  give: 'client',
  refuse: 'client',
  skip: 'client',
  compute: 'client',
  startTask: 'client',
  take: { role: 'client', retry: { on: 'empty', when: ({ tickets }: { tickets: number }) => tickets > 0 } },

  addPolitely: define.command({
    summary: 'Turns each error of its command into a rejection',
    role: 'client',
    input: idSchema,
    result: z.number(),
    run: (id, { submit }) =>
      submit.add(id).catch((error: Error) => Promise.reject(new Rejection('sorry', error.message))),
  }),

  addAndGive: define.command({
    summary: 'Tries a second command, which a retry could not repeat safely',
    role: 'client',
    input: idSchema,
    result: z.void(),
    async run(id, { submit }) {
      await submit.add(id)
      await submit.give()
    },
  }),
} as const

/** Creates both versions of the service. */
export function createLedgers(performTask: TaskHandler) {
  const v1 = defineService({
    machine: machineV1,
    commands: { ...commands, open: 'operator' },
    queries: { count: ({ count }) => count },
    watches: { entries: ({ entries }) => entries, count: ({ count }) => count },
    events: 'client',
    perform: { task: (key, { signal }) => performTask(key, signal) },
    concurrency: { task: 4 },
  })

  const v2 = defineService({
    ...v1.definition,
    machine: machineV2,
    previous: v1,
    commands: { ...commands, open: 'client' },
  })

  return { v1, v2 }
}
