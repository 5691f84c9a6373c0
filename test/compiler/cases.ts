// Snippets that a user might write, each with the error that TypeScript must report for it, if any.
// compiler.long.test.ts compiles them.
//
// Most cases are about inheritance, where a new version of a machine or service reuses the old version's
// functions although the state has a different type. A writer is a function that can change the state, and a
// reader only looks at it.

/** Declarations that every case can use. */
export const prelude = `
import { connect } from '@quorate/client'
import { type DraftState, declareData, declareEvents, defineMachine, type EffectOutcome, isRejection, isUser, type ReadonlyState, type Replica, Table, withoutFields } from '@quorate/core'
import { combineServices, defineService, operationsOf, query } from '@quorate/server'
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

  /** A string that the first line of each error must contain, or `null` if the code must compile. */
  readonly expectedError: string | readonly string[] | null

  /** True if the message is the compiler's own comparison of two types, which may be long. */
  readonly mayBeLong?: boolean
}

// ---- Inherited writers

/** Each function returns the source of an empty collection with the given row type. */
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

/** Row types that a writer for `Note` cannot safely handle. */
const incompatibleRows = {
  'a new column': '{ text: string; tags: string[] }',
  'a narrower column': "{ text: 'a' | 'b' }",
  'a wider column': '{ text: string | null }',
  'a renamed column': '{ title: string }',
}

const compatibleRow = '{ text: string; tags?: string[] }'

/** Returns the source of a machine whose second version changes `state.rows` but inherits `writer`. */
function inheritWriter(writer: string, oldRows: string, newRows: string): string {
  return `
  const v1 = defineMachine({ name: 'm', version: 1, initial: () => ({ rows: ${oldRows} }), ${writer} })
  const initial2 = () => ({ rows: ${newRows}, added: 0 })
  defineMachine({ ...v1.definition, version: 2, previous: v1, initial: initial2, migrate: () => initial2() })`
}

function* inheritedWriterCases(): Iterable<Case> {
  for (const [section, writer] of Object.entries(writers)) {
    for (const [kind, collectionOf] of Object.entries(collections)) {
      const oldRows = collectionOf('Note')

      for (const [change, row] of Object.entries(incompatibleRows)) {
        yield {
          name: `inherited ${section}, and ${kind} has ${change}`,
          code: inheritWriter(writer, oldRows, collectionOf(row)),
          expectedError: `type of state.rows, so rewrite them or use withoutFields: ${section}`,
        }
      }

      yield {
        name: `inherited ${section}, and ${kind} has a new optional column`,
        code: inheritWriter(writer, oldRows, collectionOf(compatibleRow)),
        expectedError: null,
      }
    }
  }
}

// ---- Inherited readers

const readers = {
  'a query': 'queries: { all: ({ notes }) => notes.size }',
  'a query with an input': 'queries: { one: query(z.string(), ({ notes }, key) => notes.get(key)) }',
  'a watch': "watches: { some: ({ notes }) => notes.where('text', 'a') }",
  'retry.when':
    "commands: { take: { role: 'client', retry: { on: 'empty', when: ({ notes }) => notes.size > 0 } } }",
  'a long form': 'queries: { long }',
}

const changedTables = {
  'a new column': `new Table<${incompatibleRows['a new column']}>().indexedBy({ text: (note) => note.text })`,
  'a wider column': `new Table<${incompatibleRows['a wider column']}>().indexedBy({ text: (note) => note.text ?? '' })`,
  'a renamed column': `new Table<${incompatibleRows['a renamed column']}>().indexedBy({ text: (note) => note.title })`,
  'no index': 'new Table<Note>()',
  'an index of another type': 'new Table<Note>().indexedBy({ text: (note) => note.text.length })',
}

/** Returns the source of a service whose second version changes `state.notes` but inherits `reader`. */
function inheritReader(reader: string, newTable: string): string {
  return `
  const v1 = defineService({ machine, ${reader} })
  const initial2 = () => ({ notes: ${newTable}, count: 0 })
  const reducers = { create: () => 0, take: () => '' }
  const machine2 = defineMachine({ ...next, version: 2, initial: initial2, migrate: () => initial2(), reducers })
  defineService({ ...v1.definition, machine: machine2, previous: v1 })`
}

function* inheritedReaderCases(): Iterable<Case> {
  for (const [kind, reader] of Object.entries(readers)) {
    for (const [change, table] of Object.entries(changedTables)) {
      // Unlike a writer, a reader can safely ignore a column that it does not know.
      const isCompatible = change === 'a new column'

      yield {
        name: `${kind} is inherited, and its table has ${change}`,
        code: inheritReader(reader, table),
        expectedError: isCompatible ? null : 'so rewrite them',
      }
    }
  }
}

// ---- Other changes between versions

/** Returns the source of a machine with settings, whose second version changes one of its two tables. */
const changeOneTable = (functions: string): string => `
  const v1 = defineMachine({
    name: 'm',
    version: 1,
    settings: z.object({ step: z.int().default(1) }),
    initial: () => ({ notes: new Table<Note>(), counts: new Table<number>() }),
    inputs: { count: z.string() },
    timers: { forget: ({ counts }, key: string) => void counts.delete(key) },
    effects: { report: { done: ({ counts }, key: string) => void counts.delete(key) } },
    reducers: {
      count: ({ counts, settings }, key) => counts.set(key, settings.step).size,
      size: ({ counts }) => counts.size,
    },
  })
  const { reducers, timers, effects } = v1.definition
  const initial2 = () => ({ notes: new Table<${incompatibleRows['a new column']}>(), counts: new Table<number>() })
  const v2 = defineMachine({ ...v1.definition, version: 2, previous: v1, initial: initial2, migrate: initial2, ${functions} })`

const hideNotes = `
  timers: withoutFields(['notes'], timers),
  effects: { report: { ...effects.report, ...withoutFields(['notes'], { done: effects.report.done }) } },
  reducers: {
    ...withoutFields(['notes'], reducers),
    tag({ notes }, text: string, ctx) {
      notes.set(text, { text, tags: [] })
      ctx.schedule(text, { afterMs: 1 }, 'forget', text)
    },
  }`

const versionChangeCases: Case[] = [
  ...['count', 'size', 'timers { forget }', 'effects { report }'].map((name) => ({
    name: `a table has changed, and the error names ${name}`,
    code: changeOneTable(''),
    expectedError: name,
  })),
  {
    name: 'a table has changed, and withoutFields hides it',
    code: `${changeOneTable(hideNotes)}
      const size: Promise<number> = (null as unknown as Replica<typeof v2>).submit.count('a')`,
    expectedError: null,
  },
  {
    name: 'a table has changed, and withoutFields hides another one',
    code: `const initial2 = () => ({ notes: ${changedTables['a new column']}, count: 0 })
      const reducers = withoutFields(['count'], next.reducers)
      defineMachine({ ...next, version: 2, initial: initial2, migrate: initial2, reducers })`,
    expectedError: 'Written for another type of state.notes',
  },
  ...(['no index', 'an index of another type'] as const).map((change) => ({
    name: `a reducer is inherited, and its table has ${change}`,
    code: `const initial2 = () => ({ notes: ${changedTables[change]}, count: 0 })
      defineMachine({ ...next, version: 2, initial: initial2, migrate: () => initial2() })`,
    expectedError: 'Written for another type of state.notes',
  })),
  {
    name: 'a reducer is inherited, and its table has one more index',
    code: `const notes = new Table<Note>().indexedBy({ text: (note) => note.text, length: (note) => note.text.length })
      defineMachine({ ...next, version: 2, initial: () => ({ notes, count: 0 }), migrate: (old) => old })`,
    expectedError: null,
  },
  {
    name: 'a table has one more index, and there is no migrate',
    code: `const notes = new Table<Note>().indexedBy({ text: (note) => note.text, length: (note) => note.text.length })
      defineMachine({ ...next, version: 2, initial: () => ({ notes, count: 0 }) })`,
    expectedError: 'so add migrate',
  },
  {
    name: 'a reducer is inherited, and a field is gone',
    code: 'defineMachine({ ...next, version: 2, initial: () => ({ notes: initial().notes }) })',
    expectedError: 'Written for another type of state.count',
  },
  {
    name: 'a reducer is inherited, and the events have a new field',
    code: 'defineMachine({ ...next, version: 2, events: declareEvents<Note & { at: number }>(), migrate: (old) => old })',
    expectedError: 'Written for another type of events',
  },
  {
    name: 'a reducer is inherited, and there is one more kind of event and rejection',
    code: `const rejections = [...machine.definition.rejections, 'full'] as const
      defineMachine({ ...next, version: 2, rejections, events: declareEvents<Note | number>() })`,
    expectedError: null,
  },
  {
    name: 'a reducer is inherited, and its rejections are not',
    code: "defineMachine({ ...next, version: 2, rejections: ['empty', 'full'] })",
    expectedError: "May reject with 'taken'",
  },
  {
    name: 'an input is not a schema',
    code: `defineMachine({ name: 'a', version: 1, initial, inputs: { a: z.string(), b: 5 }, reducers: { a() {}, b() {} } })`,
    expectedError: "Type 'number' is not assignable to type 'number & Schema'",
  },
  {
    name: "an input's schema is a type parameter",
    code: `const create = <S extends z.ZodType>(a: S) =>
      defineMachine({ name: 'a', version: 1, initial, inputs: { a }, reducers: { a: (_state, input) => input } })`,
    expectedError: null,
  },
  {
    name: 'a reducer is inherited, and its input has another type',
    code: 'defineMachine({ ...next, version: 2, inputs: { create: z.number(), take: z.string() } })',
    expectedError: 'is not assignable',
    mayBeLong: true,
  },
  {
    name: 'an index function is reused for rows without its column',
    code: `const indexes = { text: (note: Note) => note.text }
      new Table<{ title: string }>().indexedBy(indexes)`,
    expectedError: 'is not assignable',
    mayBeLong: true,
  },
  {
    name: 'migrate passes on rows that lack a new column',
    code: `const initial2 = () => ({ notes: ${changedTables['a new column']}, count: 0 })
      defineMachine({ ...next, version: 2, initial: initial2, migrate: (old) => old, reducers: {} })`,
    expectedError: 'is not assignable',
    mayBeLong: true,
  },
  {
    name: 'a helper for the old rows gets the new table',
    code: `const add = (notes: Table<Note>) => notes.set('a', { text: 'a' })
      add(new Table<${incompatibleRows['a new column']}>())`,
    expectedError: 'tags',
    mayBeLong: true,
  },
]

// ---- Typos and wrong options

const retryCondition = 'when: ({ notes }, text) => notes.has(text)'

/** Maps faulty options for `defineService` to the expected error. */
const serviceMistakes = {
  "commands: { craete: 'client' }": "no command 'craete'",
  "commands: { craete: { role: 'client', result: z.int() } }": "no command 'craete'",
  [`commands: { craete: 'client', take: { role: 'client', retry: { on: 'empty', ${retryCondition} } } }`]:
    "no command 'craete'",
  "commands: { create: 'clinet' }": "no role 'clinet'",
  "commands: { create: { role: 'admin' } }": "no role 'admin'",
  'commands: { create: { result: z.int() } }': 'commands.create: role is missing',
  "commands: { create: { role: 'client', reslut: z.int() } }": "no option 'reslut'",
  "commands: { create: { role: 'client', result: z.string() } }": 'commands.create: the schema result',
  [`commands: { take: { role: 'client', retry: { on: 'emtpy', ${retryCondition} } } }`]:
    "no rejection 'emtpy'",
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

/** Maps faulty calls in a reducer to the expected error. */
const reducerMistakes = {
  "ctx.rejection('emtpy')": 'emtpy',
  "ctx.cancle('a')": 'cancle',
}

function* mistakeCases(): Iterable<Case> {
  for (const [options, expectedError] of Object.entries(serviceMistakes)) {
    const code = `defineService({ machine, ${options}, setup: (node) => node.nodeid })`
    yield { name: options, code, expectedError }
  }

  for (const [call, expectedError] of Object.entries(reducerMistakes)) {
    const code = `defineMachine({ ...next, version: 2, reducers: { act(_state, _, ctx) { ${call} } } })`
    yield { name: call, code, expectedError }
  }
}

// ---- Type inference for helper functions, timers and claims

const inferenceCases: Case[] = [
  {
    name: 'reducers take the plain type of the state, or a view of it',
    code: `type State = { lists: Record<string, readonly number[]>; config: { limit: number; name: string } }
      const plain = (state: State) => state.config.limit
      const view = (state: { readonly config: { limit: number } }) => state.config.limit
      const first = (): State => ({ lists: {}, config: { limit: 1, name: '' } })
      defineMachine({ name: 'm', version: 1, initial: first, reducers: { plain, view } })`,
    expectedError: null,
  },
  {
    name: 'helpers take the state of a reducer, and of a query',
    code: `type State = ReturnType<typeof initial>
      const add = (state: DraftState<State>) => (state.count += state.notes.set('a', { text: 'a' }).size)
      const size = (state: ReadonlyState<State>) => state.notes.size
      const helped = defineMachine({ ...next, version: 2, reducers: { add, both: (state) => add(state) + size(state), size } })
      defineService({ machine: helped, queries: { size } })`,
    expectedError: null,
  },
  {
    name: 'one declaration gives the claims their type everywhere',
    code: `const org = (name: string | undefined) => name
      defineMachine({ ...next, version: 2, reducers: { org: (_state, _, { caller }) => isUser(caller) && org(caller.claims?.org) } })
      defineService({ machine, queries: { org: (_state, _, caller) => org(caller.claims?.org) } })
      define.query({ role: 'client', input: z.void(), result: z.any(), run: (_, call) => org(call.caller.claims?.org) })`,
    expectedError: null,
  },
  {
    name: 'effects are defined above timers, and one of them takes ctx',
    code: `defineMachine({ name: 'm', version: 1, initial,
        effects: { pay: { done(_state, _input, _outcome, _ctx) {} } },
        timers: { expire(_state) {} },
        reducers: { hold: (_state, _, ctx) => ctx.schedule('key', { afterMs: 1 }, 'expire') } })`,
    expectedError: 'define timers first, above effects and reducers',
  },
  {
    name: 'a claim is misspelt',
    code: `defineService({ machine, queries: { org: (_state, _, caller) => caller.claims?.ogr } })`,
    expectedError: 'ogr',
  },
  {
    name: 'authenticate returns other claims',
    code: `defineService({ machine, authenticate: (name) => ({ name, claims: { org: 7 } }) })`,
    expectedError: 'org',
    mayBeLong: true,
  },
]

export const cases: readonly Case[] = [
  ...inheritedWriterCases(),
  ...inheritedReaderCases(),
  ...versionChangeCases,
  ...mistakeCases(),
  ...inferenceCases,
]
