// A service for testing the routes that the server derives from a service definition. It stores notes with
// values of any type, and has several operations that exist only to exercise an edge case.

import { declareEvents, defineMachine, Table } from '@quorate/core'
import { z } from 'zod'
import { allow } from '../adapters/http/access.ts'
import { defineService } from '../service/define-service.ts'
import { query } from '../service/shorthand.ts'

/** Types that JSON cannot represent directly. */
const nonJsonValues = z.object({
  date: z.date(),
  bigint: z.bigint(),
  bytes: z.instanceof(Uint8Array),
  map: z.map(z.string(), z.array(z.date())),
  set: z.set(z.string()),
  either: z.union([
    z.object({ kind: z.literal('a'), day: z.date() }),
    z.object({ day: z.string(), at: z.date() }),
  ]),
})

/** Arrays that can be nested to any depth. */
type Tree = Tree[]
const tree: z.ZodType<Tree> = z.lazy(() => z.array(tree))

const machine = defineMachine({
  name: 'notes',
  version: 1,
  initial: () => ({ notes: new Table<unknown>(), count: 0 }),
  events: declareEvents<{ put: string }>(),
  rejections: ['not-found'],
  inputs: {
    put: z.object({ key: z.string(), value: z.unknown() }),
    remove: z.string(),
    count: z.void(),
    echo: nonJsonValues,
    climb: tree,
    clear: z.void(),
    hidden: z.void(),
  },
  reducers: {
    put({ notes }, { key, value }, ctx) {
      notes.set(key, value)
      ctx.emit({ put: key })
    },
    remove({ notes }, key, ctx) {
      if (!notes.delete(key)) {
        throw ctx.rejection('not-found', `There is no note '${key}'`, { at: new Date(7) })
      }
    },
    count: (state) => ++state.count,
    echo: (_, input) => input,
    climb: (_, input) => input.length,
    clear: ({ notes }) => notes.clear(),

    // The service exposes neither of these, and `unchecked` also lacks an input schema.
    hidden() {},
    unchecked: (_, input: string) => input,
  },
})

export const notes = defineService({
  machine,
  commands: {
    put: 'client',
    remove: 'client',
    count: 'client',
    echo: { role: 'client', result: nonJsonValues },
    climb: 'client',
    clear: 'operator',
  },
  queries: {
    // The schema's transform throws if the input is not a URL.
    host: query(
      z.string().transform((text) => new URL(text).host),
      (_, host) => host,
    ),
    note: query(z.string(), (state, key) => state.notes.get(key)),
    size: query(z.void(), (state) => state.notes.size, { result: z.int() }),
    firstKey: query(z.void(), (state) => state.notes.first()?.[0], { result: z.string().optional() }),
    table: (state): unknown => state.notes,
  },
  watches: {
    notes: (state) => state.notes,
    keys: query(z.string(), (state, prefix) => [...state.notes.prefix(prefix)].map(([key]) => key)),

    // These two watches have bugs, whose error message must not reach the client.
    eventual: (): unknown => Promise.reject(new Error('secret')),
    fragile({ notes }) {
      if (notes.has('poison')) throw new Error('secret')
      return notes.size
    },
  },
  events: 'client',
  routes(app, { node }) {
    app.get('/count', allow('reader'), () => node.read(({ count }) => ({ count })))
  },
})
