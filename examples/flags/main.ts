// Feature flags, as an example of a complete service: a replicated machine, its HTTP interface, and a program.
// node --import tsx --conditions=@quorate/source examples/flags/main.ts --dev

import { createHash } from 'node:crypto'
import { defineMachine, Table } from '@quorate/core'
import { defineService, query, serve } from '@quorate/server'
import { z } from 'zod'

const name = z.string().min(1).max(100)

const flags = defineMachine({
  name: 'flags',
  version: 1,
  /** For each feature, the percentage of the users who see it. */
  initial: () => ({ percents: new Table<number>() }),
  inputs: { set: z.object({ name, percent: z.int().min(0).max(100) }), remove: name },
  rejections: ['not-found'],
  reducers: {
    set({ percents }, { name, percent }) {
      percents.set(name, percent)
    },
    remove({ percents }, name, ctx) {
      if (!percents.delete(name)) throw ctx.rejection('not-found', `There is no flag '${name}'`)
    },
  },
})

/** Returns a number from 0 to 99, which is the same on every node. */
const draw = (text: string): number => createHash('sha256').update(text).digest().readUInt16LE() % 100

export const service = defineService({
  machine: flags,
  commands: { set: 'client', remove: 'client' },
  queries: {
    featuresOf: query(z.string(), ({ percents }, user) =>
      [...percents].filter(([name, percent]) => draw(`${name} ${user}`) < percent).map(([name]) => name),
    ),
  },
  watches: { percents: (state) => state.percents },
})

await serve(service, { description: 'Turns features on for a part of the users.', port: 8085 })
