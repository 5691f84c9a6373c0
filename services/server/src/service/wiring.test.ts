// Tests mistakes in a service definition. `npm run check` fails if any mistake marked here compiles.

import { connect } from '@quorate/client'
import { defineMachine, Table } from '@quorate/core'
import { test } from 'uvu'
import { not, throws } from 'uvu/assert'
import { z } from 'zod'
import { combineServices, defineService, operationsOf, query } from '../index.ts'

const machine = defineMachine({
  name: 'pools',
  version: 1,
  initial: () => ({ pools: new Table<number>() }),
  rejections: ['full'],
  inputs: { grow: z.string() },
  reducers: { grow: ({ pools }, name) => pools.set(name, 1).size },
})

const other = defineMachine({ name: 'other', version: 1, initial: () => ({ count: 0 }), reducers: {} })

const define = operationsOf<typeof machine, { readonly limit: number }>()
const shape = { role: 'reader', input: z.string(), result: z.int() } as const
const limit = define.query({ ...shape, run: (_, call) => call.context.limit })
const setup = () => ({ limit: 5 })

const service = defineService({
  machine,
  prefixKinds: ['pools'],
  commands: {
    grow: { role: 'client', names: (name) => ({ pools: name }), result: z.int().transform(String) },
  },
  queries: {
    limit,
    size: query(z.string(), ({ pools }) => pools.size, {
      names: (name) => ({ pools: name }),
      result: z.int(),
    }),
  },
  watches: { pools: ({ pools }) => pools },
  setup: async (node) => ({ limit: node.state.pools.size }),
})

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false

/** Type-checked, but never called. */
export async function compileOnly(): Promise<void> {
  // @ts-expect-error The operation belongs to another machine.
  defineService({ machine: other, queries: { limit }, setup })
  // @ts-expect-error The context has another type.
  defineService({ machine, queries: { limit }, setup: (node) => ({ limit: `${node.nodeid}` }) })
  // @ts-expect-error There is no context.
  defineService({ machine, queries: { limit, size: ({ pools }) => pools.size } })

  // @ts-expect-error The reducer returns a number.
  defineService({ machine, commands: { grow: { role: 'client', result: z.string() } } })
  defineService({
    machine,
    // @ts-expect-error The query returns a number.
    queries: { size: query(z.void(), ({ pools }) => pools.size, { result: z.string() }) },
  })
  // @ts-expect-error The reducer returns a number.
  define.command({ ...shape, result: z.string(), run: (name, call) => call.submit.grow(name) })

  // @ts-expect-error Rows with a limit cannot be watched.
  defineService({ machine, watches: { few: ({ pools }) => pools.prefix('a', { limit: 3 }) } })
  // @ts-expect-error A query must return data.
  defineService({ machine, queries: { some: ({ pools }) => pools.prefix('a') } })
  // @ts-expect-error A watch returns rows always, or never.
  defineService({ machine, watches: { some: ({ pools }) => (pools.has('a') ? pools.prefix('a') : null) } })
  // @ts-expect-error The same holds for a whole table.
  defineService({ machine, watches: { some: ({ pools }) => (pools.has('a') ? pools : []) } })

  defineService({ machine, queries: { untyped: () => JSON.parse('1') } })
  const form = defineService({ machine, watches: { fields: () => ({ selects: 1 }) } })
  for await (const { selects } of connect<typeof form>('').watch.fields()) selects satisfies number

  // @ts-expect-error A query cannot submit.
  define.query({ ...shape, run: (name, call) => call.submit.grow(name) })
  // @ts-expect-error The kind is not declared.
  define.query({ ...shape, run: (_, call) => call.scope('pool').prefixes.length })

  const names = (name: string) => ({ pools: name, pool: name })
  const scoped = { machine, setup, prefixKinds: ['pools'] } as const
  // @ts-expect-error A kind is misspelt.
  defineService({ ...scoped, commands: { grow: { role: 'client', names: (name) => ({ pool: name }) } } })
  // @ts-expect-error A kind is misspelt.
  defineService({ ...scoped, queries: { size: query(z.string(), () => 0, { names }) } })
  // @ts-expect-error A kind is misspelt.
  defineService({ ...scoped, queries: { size: define.query({ ...shape, names, run: () => 0 }) } })
  const misspelt = operationsOf<typeof machine, unknown, 'pool'>().query({ ...shape, run: () => 0 })
  // @ts-expect-error A kind is misspelt.
  defineService({ ...scoped, queries: { misspelt } })

  const previous = { version: 2, previous: machine } as const
  const { reducers } = machine.definition
  const grown = defineMachine({ ...machine.definition, ...previous, reducers: { ...reducers, reset() {} } })
  const next = defineService({ ...service.definition, machine: grown, previous: service })
  const reshaped = defineMachine({ ...other.definition, ...previous, migrate: () => ({ count: 0 }) })
  // @ts-expect-error The state of version 2 has no pools.
  defineService({ machine: reshaped, previous: service, watches: service.definition.watches })

  const all = combineServices({ name: 'all', version: 1, parts: { pools: next } })
  const client = connect<typeof all>('http://localhost')
  const results = [
    await client.part('pools').submit.grow('a'),
    await client.part('pools').query.limit('a'),
  ] as const
  true satisfies Same<typeof results, readonly [string, number]>
  // @ts-expect-error There is no such part.
  client.part('pool')
}

test('a mistake that escapes the compiler is reported with its path', () => {
  const when = () => true

  for (const [path, options] of [
    ['commands.limit', { commands: { limit } }],
    ['commands.grow', { commands: { grow: { role: 'client', name: 'scoped' } } }],
    ['commands.grow', { commands: { grow: { role: 'client', run: when } } }],
    ['commands.grow.retry', { commands: { grow: { role: 'client', retry: { on: 'ful', when } } } }],
    ['queries.size.role', { queries: { size: { ...limit, role: undefined } } }],
    ['namespace', { namespace: 'admin' }],
    ['operations', { operations: { limit } }],
  ] as const) {
    throws(
      () => defineService({ machine, ...options } as never),
      ({ message }: Error) => message.includes(path),
    )
  }

  for (const parts of [
    { admin: service },
    { pools: machine },
    { a: defineService({ machine, namespace: 'b' }) },
  ]) {
    throws(() => combineServices({ name: 'all', version: 1, parts: parts as never }), /^combineServices/)
  }
})

test('each effect needs a handler of its own version, unless the service has a setup', () => {
  // Every object inherits `toString`, which must not count as a handler.
  const effects = { send: { done() {} }, toString: { done() {} } }
  const first = defineMachine({ ...other.definition, name: 'mail', version: 1, effects })
  const second = defineMachine({ ...first.definition, version: 2, previous: first })
  const perform = { send() {}, toString() {} }
  const v1 = defineService({ machine: first, perform })

  for (const [missing, options] of [
    ["'send', 'toString'", {}],
    ["'toString'", { perform: { send() {} } }],
    ["'send'", { perform: { ...perform, send: undefined } }],
    ["'send', 'toString'", { previous: v1 }],
  ] as const) {
    throws(
      () => defineService({ machine: second, ...options } as never),
      new RegExp(`no handler for ${missing}\\..*setup`),
    )
  }

  not.throws(() => defineService({ ...v1.definition, machine: second, previous: v1 }))
  not.throws(() => defineService({ machine: second, setup() {} }))
})

test.run()
