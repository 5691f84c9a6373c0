// Code that a user might write, and what the compiler must say about it. compiler.long.test.ts compiles each
// case.

/** Each case can use these names. */
export const prelude = `
import { type DraftState, declareEvents, defineMachine, isUser, type ReadonlyState, Table } from '@quorate/core'
import { defineService, operationsOf, query } from '@quorate/server'
import { z } from 'zod'

declare module '@quorate/core' { interface Claims { readonly org: string } }

type Note = { text: string }
const initial = () => ({ notes: new Table<Note>().indexedBy({ text: (note) => note.text }), count: 0 })
const machine = defineMachine({
  name: 'notes',
  version: 1,
  initial,
  rejections: ['empty', 'taken'],
  events: declareEvents<Note>(),
  inputs: { create: z.string(), take: z.string() },
  reducers: {
    create: ({ notes }, text) => notes.set(text, { text }).size,
    take: (_state, text, ctx) => ctx.id() + text,
  },
})
const next = { ...machine.definition, previous: machine }
const define = operationsOf<typeof machine>()
const long = define.query({ role: 'reader', input: z.void(), result: z.int(), run: () => 0 })
`

export interface Case {
  readonly name: string
  readonly code: string
  /** The first line of the only error contains this. `null` if the code must compile. */
  readonly says: string | null
  /** True if the message is the compiler's own comparison of two types, which may be long. */
  readonly isLong?: boolean
}

const collections: Readonly<Record<string, (row: string) => string>> = {
  'a table': (row) => `new Table<${row}>()`,
  'a Map': (row) => `new Map<string, ${row}>()`,
  'a Set': (row) => `new Set<${row}>()`,
  'an array': (row) => `[] as ${row}[]`,
  'a record': (row) => `{} as Record<string, ${row}>`,
  'a plain field': (row) => `null as ${row} | null`,
}

const writers = {
  reducers: 'reducers: { write(_state, _, _ctx) {} }',
  timers: 'timers: { write(_state, _, _ctx) {} }, reducers: {}',
  effects: 'effects: { write: { done(_state) {} } }, reducers: {}',
  onMembership: 'onMembership(_state) {}, reducers: {}',
}

const rows = {
  'a new column': '{ text: string; tags: string[] }',
  'a narrower column': "{ text: 'a' | 'b' }",
  'a wider column': '{ text: string | null }',
  'a renamed column': '{ title: string }',
}

const inherit = (writer: string, before: string, after: string): string => `
  const v1 = defineMachine({ name: 'm', version: 1, initial: () => ({ rows: ${before} }), ${writer} })
  const initial2 = () => ({ rows: ${after}, added: 0 })
  defineMachine({ ...v1.definition, version: 2, previous: v1, initial: initial2, migrate: () => initial2() })`

const inheritedWriters = Object.entries(writers).flatMap(([path, writer]) =>
  Object.entries(collections).flatMap(([kind, make]): Case[] => [
    ...Object.entries(rows).map(([change, row]) => ({
      name: `inherited ${path}, and ${kind} has ${change}`,
      code: inherit(writer, make('Note'), make(row)),
      says: `${path}: a function was written for another type of state.rows`,
    })),
    {
      name: `inherited ${path}, and ${kind} has a new optional column`,
      code: inherit(writer, make('Note'), make('{ text: string; tags?: string[] }')),
      says: null,
    },
  ]),
)

const readers = {
  'a query': 'queries: { all: ({ notes }) => notes.size }',
  'a query with an input': 'queries: { one: query(z.string(), ({ notes }, key) => notes.get(key)) }',
  'a watch': "watches: { some: ({ notes }) => notes.where('text', 'a') }",
  'retry.when':
    "commands: { take: { role: 'client', retry: { on: 'empty', when: ({ notes }) => notes.size > 0 } } }",
  'a long form': 'queries: { long }',
}

const tables = {
  'a new column': `new Table<${rows['a new column']}>().indexedBy({ text: (note) => note.text })`,
  'a wider column': `new Table<${rows['a wider column']}>().indexedBy({ text: (note) => note.text ?? '' })`,
  'a renamed column': `new Table<${rows['a renamed column']}>().indexedBy({ text: (note) => note.title })`,
  'no index': 'new Table<Note>()',
  'an index of another type': 'new Table<Note>().indexedBy({ text: (note) => note.text.length })',
}

const inheritedReaders = Object.entries(readers).flatMap(([reader, entries]) =>
  Object.entries(tables).map(
    ([change, table]): Case => ({
      name: `${reader} is inherited, and its table has ${change}`,
      code: `
        const v1 = defineService({ machine, ${entries} })
        const initial2 = () => ({ notes: ${table}, count: 0 })
        const reducers = { create: () => 0, take: () => '' }
        const machine2 = defineMachine({ ...next, version: 2, initial: initial2, migrate: () => initial2(), reducers })
        defineService({ ...v1.definition, machine: machine2, previous: v1 })`,
      says: change === 'a new column' ? null : 'is not assignable',
      isLong: true,
    }),
  ),
)

const otherInheritance: Case[] = [
  ...(['no index', 'an index of another type'] as const).map((change) => ({
    name: `a reducer is inherited, and its table has ${change}`,
    code: `const initial2 = () => ({ notes: ${tables[change]}, count: 0 })
      defineMachine({ ...next, version: 2, initial: initial2, migrate: () => initial2() })`,
    says: 'was written for another type of state.notes',
  })),
  {
    name: 'a reducer is inherited, and its table has one more index',
    code: `const notes = new Table<Note>().indexedBy({ text: (note) => note.text, length: (note) => note.text.length })
      defineMachine({ ...next, version: 2, initial: () => ({ notes, count: 0 }), migrate: (old) => old })`,
    says: null,
  },
  {
    name: 'a table has one more index, and there is no migrate',
    code: `const notes = new Table<Note>().indexedBy({ text: (note) => note.text, length: (note) => note.text.length })
      defineMachine({ ...next, version: 2, initial: () => ({ notes, count: 0 }) })`,
    says: 'is not assignable',
    isLong: true,
  },
  {
    name: 'a reducer is inherited, and a field is gone',
    code: 'defineMachine({ ...next, version: 2, initial: () => ({ notes: initial().notes }) })',
    says: 'was written for another type of state.count',
  },
  {
    name: 'a reducer is inherited, and the events have a new field',
    code: 'defineMachine({ ...next, version: 2, events: declareEvents<Note & { at: number }>(), migrate: (old) => old })',
    says: 'was written for another type of events',
  },
  {
    name: 'a reducer is inherited, and there is one more kind of event and rejection',
    code: `const rejections = [...machine.definition.rejections, 'full'] as const
      defineMachine({ ...next, version: 2, rejections, events: declareEvents<Note | number>() })`,
    says: null,
  },
  {
    name: 'a reducer is inherited, and its rejections are not',
    code: "defineMachine({ ...next, version: 2, rejections: ['empty', 'full'] })",
    says: "may reject with 'taken'",
  },
  {
    name: 'a reducer is inherited, and its input has another type',
    code: 'defineMachine({ ...next, version: 2, inputs: { create: z.number(), take: z.string() } })',
    says: 'is not assignable',
    isLong: true,
  },
  {
    name: 'an index function is reused for rows without its column',
    code: `const indexes = { text: (note: Note) => note.text }
      new Table<{ title: string }>().indexedBy(indexes)`,
    says: 'is not assignable',
    isLong: true,
  },
  {
    name: 'migrate passes on rows that lack a new column',
    code: `const initial2 = () => ({ notes: ${tables['a new column']}, count: 0 })
      defineMachine({ ...next, version: 2, initial: initial2, migrate: (old) => old, reducers: {} })`,
    says: 'is not assignable',
    isLong: true,
  },
  {
    name: 'a helper for the old rows gets the new table',
    code: `const add = (notes: Table<Note>) => notes.set('a', { text: 'a' })
      add(new Table<${rows['a new column']}>())`,
    says: 'tags',
    isLong: true,
  },
]

const when = 'when: ({ notes }, text) => notes.has(text)'

/** The options of a service, and what the compiler says. */
const wiring = {
  "commands: { craete: 'client' }": "no command 'craete'",
  "commands: { craete: { role: 'client', result: z.int() } }": "no command 'craete'",
  [`commands: { craete: 'client', take: { role: 'client', retry: { on: 'empty', ${when} } } }`]:
    "no command 'craete'",
  "commands: { create: 'clinet' }": "no role 'clinet'",
  "commands: { create: { role: 'admin' } }": "no role 'admin'",
  'commands: { create: { result: z.int() } }': 'commands.create: role is missing',
  "commands: { create: { role: 'client', reslut: z.int() } }": "no option 'reslut'",
  "commands: { create: { role: 'client', result: z.string() } }": 'commands.create: the schema result',
  [`commands: { take: { role: 'client', retry: { on: 'emtpy', ${when} } } }`]: "no rejection 'emtpy'",
  "commands: { create: { role: 'client', names: (text) => ({ ntoes: text }) } }, prefixKinds: ['notes']":
    "prefixKinds lacks 'ntoes'",
  'commands: { long }': 'commands.long: it belongs in queries',
  'queries: { size: query(z.void(), ({ count }) => count, { result: z.string() }) }':
    'queries.size: the schema result',
  "queries: { some: ({ notes }) => notes.prefix('a') }": 'queries.some: return an array',
  'queries: { size: async ({ count }) => count }': 'queries.size: the function must be synchronous',
  'queries: { size: (state) => state.cuont }': 'cuont',
  "watches: { few: ({ notes }) => notes.prefix('a', { limit: 3 }) }":
    'watches.few: return rows without a limit',
  "commands: { take: { role: 'client', retry: { on: 'emtpy', when: () => true } } }": "no rejection 'emtpy'",
  'statuses: { emtpy: 404 }': 'emtpy',
}

const mistakes: Case[] = [
  ...Object.entries(wiring).map(([options, says]) => ({
    name: options,
    code: `defineService({ machine, ${options}, setup: (node) => node.nodeid })`,
    says,
  })),
  ...Object.entries({ "ctx.rejection('emtpy')": 'emtpy', "ctx.cancle('a')": 'cancle' }).map(
    ([call, says]) => ({
      name: call,
      code: `defineMachine({ ...next, version: 2, reducers: { act(_state, _, ctx) { ${call} } } })`,
      says,
    }),
  ),
]

const helpers: Case[] = [
  {
    name: 'reducers take the plain type of the state, or a view of it',
    code: `type State = { lists: Record<string, readonly number[]>; config: { limit: number; name: string } }
      const plain = (state: State) => state.config.limit
      const view = (state: { readonly config: { limit: number } }) => state.config.limit
      const first = (): State => ({ lists: {}, config: { limit: 1, name: '' } })
      defineMachine({ name: 'm', version: 1, initial: first, reducers: { plain, view } })`,
    says: null,
  },
  {
    name: 'helpers take the state of a reducer, and of a query',
    code: `type State = ReturnType<typeof initial>
      const add = (state: DraftState<State>) => (state.count += state.notes.set('a', { text: 'a' }).size)
      const size = (state: ReadonlyState<State>) => state.notes.size
      const helped = defineMachine({ ...next, version: 2, reducers: { add, both: (state) => add(state) + size(state), size } })
      defineService({ machine: helped, queries: { size } })`,
    says: null,
  },
  {
    name: 'one declaration gives the claims their type everywhere',
    code: `const org = (name: string | undefined) => name
      defineMachine({ ...next, version: 2, reducers: { org: (_state, _, { caller }) => isUser(caller) && org(caller.claims?.org) } })
      defineService({ machine, queries: { org: (_state, _, caller) => org(caller.claims?.org) } })
      define.query({ role: 'client', input: z.void(), result: z.any(), run: (_, call) => org(call.caller.claims?.org) })`,
    says: null,
  },
  {
    name: 'effects stand above timers, and one of them takes ctx',
    code: `defineMachine({ name: 'm', version: 1, initial,
        effects: { pay: { done(_state, _input, _outcome, _ctx) {} } },
        timers: { expire(_state) {} },
        reducers: { hold: (_state, _, ctx) => ctx.schedule('key', { afterMs: 1 }, 'expire') } })`,
    says: 'define timers first, above effects and reducers',
  },
  {
    name: 'a claim is misspelt',
    code: `defineService({ machine, queries: { org: (_state, _, caller) => caller.claims?.ogr } })`,
    says: 'ogr',
  },
  {
    name: 'authenticate returns other claims',
    code: `defineService({ machine, authenticate: (name) => ({ name, claims: { org: 7 } }) })`,
    says: 'org',
    isLong: true,
  },
]

export const cases = [...inheritedWriters, ...inheritedReaders, ...otherInheritance, ...mistakes, ...helpers]
