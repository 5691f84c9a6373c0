// Cases for compiler.long.test.ts, in which a whole service gets a second version, or declares the data of its
// rejections.

import type { Case } from './cases.ts'

const version1 = `
  const machine1 = defineMachine({
    name: 'flags',
    version: 1,
    initial: () => ({
      flags: new Table<{ on: boolean }>().indexedBy({ on: (flag) => Number(flag.on) }),
      visits: new Table<number>(),
    }),
    events: declareEvents<{ changed: string }>(),
    inputs: { set: z.object({ name: z.string(), on: z.boolean() }), visit: z.string(), clear: z.void() },
    timers: { forget: ({ visits }, name: string) => void visits.delete(name) },
    effects: { report: { timeoutMs: 1000, done(_state, _name: string, _outcome: EffectOutcome<void>) {} } },
    reducers: {
      set: ({ flags }, { name, on }) => flags.set(name, { on }).size,
      visit: ({ visits }, name, ctx) => ctx.schedule(name, { afterMs: visits.size }, 'forget', name),
      clear: ({ visits }) => void visits.clear(),
    },
  })
  const v1 = defineService({
    machine: machine1,
    commands: { set: 'client', visit: 'client', clear: 'operator' },
    queries: { isOn: query(z.string(), ({ flags }, name) => flags.get(name)?.on === true), visited: ({ visits }) => visits.size },
    watches: { flags: ({ flags }) => flags, visits: ({ visits }) => visits },
    events: 'reader',
    perform: { report: async () => {} },
  })
  const { reducers, timers, effects } = machine1.definition
  const { queries, watches } = v1.definition
  const initial2 = () => ({ flags: new Table<{ percent: number }>(), visits: new Table<number>() })`

const rewrittenSet = 'set: ({ flags }, { name, on }) => flags.set(name, { percent: on ? 100 : 0 }).size'

const machine2 = (options: string): string => `
  const machine2 = defineMachine({
    ...machine1.definition, version: 2, previous: machine1, initial: initial2, migrate: () => initial2(), ${options}
  })`

const goodMachine2 = machine2(`
  timers: withoutFields(['flags'], timers),
  effects: withoutFields(['flags'], effects),
  reducers: { ...withoutFields(['flags'], reducers), ${rewrittenSet} }`)

/** The client at the end must cause no error, even if the definitions fail. */
const service2 = (options: string): string => `
  const v2 = defineService({ ...v1.definition, machine: machine2, previous: v1, ${options} })
  const client = connect<typeof v2>([])
  void [client.submit.set({ name: 'a', on: true }), client.query.visited(), client.watch.visits()]`

const goodQueries = `queries: {
  ...withoutFields(['flags'], queries),
  isOn: query(z.string(), ({ flags }, name) => flags.get(name)?.percent === 100),
}`

const watchFlags = (entries: string): string =>
  `watches: { ...withoutFields(['flags'], watches), ${entries} }`
const newRows = watchFlags('flags: ({ flags }) => flags')

/** Returns a second version of the prelude's machine and its service, in which nothing else changes. */
const changeService = (before: string, after: string, machineOptions = ''): string => `
  const v1 = defineService({ machine, ${before} })
  const machine2 = defineMachine({ ...next, version: 2, ${machineOptions} })
  defineService({ ...v1.definition, machine: machine2, previous: v1, ${after} })`

const queryOf = (input: string, result: string): string => `queries: { q: query(${input}, () => ${result}) }`

/** The input and the result of a query before and after, and whether its old callers can still use it. */
const queryChanges = [
  ['z.string()', '1', 'z.string().or(z.int())', '1', true],
  ['z.void()', '1', 'z.string().optional()', '1', true],
  ['z.object({ a: z.int() })', '1', 'z.object({ a: z.int(), b: z.int().default(1) })', '1', true],
  ['z.void()', '({ a: 1 })', 'z.void()', '({ a: 1, b: 2 })', true],
  ['z.void()', '[1]', 'z.void()', '([1] as readonly number[])', true],
  ['z.string()', '1', 'z.int()', '1', false],
  ['z.void()', '1', 'z.string()', '1', false],
  ['z.string()', '1', 'z.void()', '1', false],
  ['z.object({ a: z.int() })', '1', 'z.object({ a: z.int(), b: z.int() })', '1', false],
  ['z.object({ a: z.int(), b: z.int() })', '1', 'z.object({ a: z.int() })', '1', false],
  ['z.void()', '({ a: 1 })', 'z.void()', '({ b: 1 })', false],
  ['z.void()', '1', 'z.void()', '(1 as number | null)', false],
  ['z.void()', '([] as { id: 1; on?: true }[])', 'z.void()', '([] as { id: 1; percent: 5 }[])', false],
  ['z.void()', '(new Map<string, { a: 1; b?: 1 }>())', 'z.void()', '(new Map<string, { a: 1 }>())', false],
  [
    'z.void()',
    '({ at: new Date(), all: new Set([1]) })',
    'z.void()',
    '({ at: new Date(), all: new Set([1]) })',
    true,
  ],
  ['z.json()', '(null as z.core.util.JSONType)', 'z.json()', '(null as z.core.util.JSONType)', true],
  ['z.object({ a: z.int() })', '1', 'z.record(z.string(), z.int())', '1', true],
  [
    'z.object({ options: z.object({ a: z.int(), ttl: z.int().optional() }) })',
    '1',
    'z.object({ options: z.object({ a: z.int(), ttlMs: z.int().optional() }) })',
    '1',
    false,
  ],
] as const

const combineBoth = (options: string): string => `${version1}${goodMachine2}
  const v2 = defineService({ ...v1.definition, machine: machine2, ${goodQueries}, ${options} })
  const previous = combineServices({ name: 'all', version: 1, parts: { flags: v1 } })
  combineServices({ name: 'all', version: 2, previous, parts: { flags: v2 } })`

export const upgradeCases: readonly Case[] = [
  {
    name: 'a row type has changed, and everything is inherited',
    code: `${version1}${machine2('')}${service2('')}`,
    expectedError: [
      'timers { forget }, effects { report }, reducers {',
      'so rewrite them or use withoutFields',
    ],
  },
  ...[
    ['visit', 'visited'],
    ['clear', 'watches { '],
  ].map((expectedError) => ({
    name: `a row type has changed, and the errors name ${expectedError} beside functions that are rewritten`,
    code: `${version1}${machine2(`reducers: { ...reducers, ${rewrittenSet} }`)}${service2(
      `queries: { ...queries, isOn: query(z.string(), ({ flags }, name) => flags.has(name)) },
       watches: { ...watches, percents: ({ flags }) => flags }`,
    )}`,
    expectedError,
  })),
  {
    name: 'a row type has changed, and there is no migrate',
    code: `${version1}
      defineMachine({ ...machine1.definition, version: 2, previous: machine1, initial: initial2 })`,
    expectedError: 'so add migrate. Written for another type of state.flags',
  },
  {
    name: 'a watch that keeps its name sends the new rows',
    code: `${version1}${goodMachine2}${service2(`${goodQueries}, ${newRows}`)}`,
    expectedError: 'a new name, or list them in breaks: watches { flags }',
  },
  {
    name: 'the new rows have a new name',
    code: `${version1}${goodMachine2}${service2(
      `${goodQueries}, watches: { ...withoutFields(['flags'], { visits: watches.visits }), percents: ({ flags }) => flags }`,
    )}`,
    expectedError: null,
  },
  {
    name: 'a version breaks a watch on purpose',
    code: `${version1}${goodMachine2}${service2(`${goodQueries}, ${newRows}, breaks: ['watches.flags']`)}`,
    expectedError: null,
  },
  {
    name: 'an exemption covers only its own operation',
    code: `${version1}${goodMachine2}${service2(`${goodQueries}, ${newRows}, breaks: ['watches.visits']`)}`,
    expectedError: 'watches { flags }',
  },
  {
    name: 'the next version does not inherit an exemption',
    code: `${version1}${goodMachine2}${service2(`${goodQueries}, ${newRows}, breaks: ['watches.flags']`)}
      const machine3 = defineMachine({ ...machine2.definition, version: 3, previous: machine2 })
      defineService({ ...v2.definition, machine: machine3, previous: v2, watches: { flags: ({ visits }) => visits } })`,
    expectedError: 'watches { flags }',
  },
  {
    name: 'a part does not name its previous service, and a watch sends the new rows',
    code: combineBoth(newRows),
    expectedError: 'parts { flags }',
  },
  {
    name: 'a part breaks a watch on purpose',
    code: combineBoth(`${newRows}, previous: v1, breaks: ['watches.flags']`),
    expectedError: null,
  },
  {
    name: 'the machine is forgotten',
    code: `${version1}\ndefineService({ ...v1.definition })`,
    // Each compiler has its own words for a missing property, but all quote the argument's type.
    expectedError: "type '{ events?",
    mayBeLong: true,
  },
  ...queryChanges.map(([oldInput, oldResult, input, result, isCompatible]) => ({
    name: `a query changes from ${oldInput} => ${oldResult} to ${input} => ${result}`,
    code: changeService(queryOf(oldInput, oldResult), queryOf(input, result)),
    expectedError: isCompatible ? null : 'queries { q }',
  })),
  {
    name: 'a command is inherited, and its reducer has another result',
    code: changeService(
      "commands: { create: 'client' }",
      '',
      'reducers: { ...next.reducers, create: () => true }',
    ),
    expectedError: 'commands { create }',
  },
  {
    name: 'a long form has another result',
    code: changeService(
      'queries: { long }',
      "queries: { long: define.query({ role: 'reader', input: z.void(), result: z.string(), run: () => '' }) }",
    ),
    expectedError: 'queries { long }',
  },
  {
    name: 'clients follow the events, and there is a new kind',
    code: changeService("events: 'reader'", '', 'events: declareEvents<Note | number>()'),
    expectedError: 'list them in breaks: events',
  },
  {
    name: 'there is a new kind of event on purpose',
    code: changeService("events: 'reader'", "breaks: ['events']", 'events: declareEvents<Note | number>()'),
    expectedError: null,
  },
  {
    name: 'nobody follows the events, and there is a new kind',
    code: changeService('', '', 'events: declareEvents<Note | number>()'),
    expectedError: null,
  },
  {
    name: 'setup is inherited, and the state has changed',
    code: changeService(
      'setup: (node) => node.state.count',
      '',
      "initial: () => ({ count: '' }), migrate: () => ({ count: '' }), inputs: {}, reducers: {}",
    ),
    expectedError: 'so rewrite them: setup',
  },
]

const quota = (reducer: string, data = 'declareData<{ waitMs: number }>()'): string => `
  const quota = defineMachine({
    name: 'quota',
    version: 1,
    initial: () => ({}),
    rejections: ['busy', 'gone'],
    rejectionData: { busy: ${data} },
    inputs: { take: z.void() },
    reducers: { take(_state, _, ctx) { ${reducer} } },
  })
  const service = defineService({ machine: quota, commands: { take: 'client' } })
  const client = connect<typeof service>([])
  const error: unknown = null`

const goodReducer = "throw ctx.rejection('busy', 'Busy', { waitMs: 1 })"

export const rejectionCases: readonly Case[] = [
  ...['declareData<{ waitMs: number }>()', 'z.object({ waitMs: z.int() })'].map((data) => ({
    name: `reducers and callers agree on the data that ${data} declares`,
    code: `${quota(`if (ctx.now > 0) throw ctx.rejection('gone'); ${goodReducer}`, data)}
      if (isRejection(error, quota, 'busy')) error.data.waitMs.toFixed()
      if (isRejection(error, quota) && error.code === 'busy') error.data.waitMs.toFixed()
      if (client.isRejection(error, 'busy')) error.data.waitMs.toFixed()
      defineService({ machine: quota, statuses: { busy: 429 }, retryAfterMs: { busy: ({ waitMs }) => waitMs } })
      defineMachine({ ...quota.definition, version: 2, previous: quota })`,
    expectedError: null,
  })),
  {
    name: 'a reducer passes other data',
    code: quota("throw ctx.rejection('busy', 'Busy', { waitMs: '1' })"),
    expectedError: "'string' is not assignable to type 'number'",
  },
  {
    name: 'a reducer passes no data',
    code: quota("throw ctx.rejection('busy')"),
    expectedError: 'Expected 3 arguments',
  },
  ...["isRejection(error, quota, 'busy')", "client.isRejection(error, 'busy')"].map((check) => ({
    name: `a field of the data is misspelt after ${check}`,
    code: `${quota(goodReducer)}\nif (${check}) void error.data.wiatMs`,
    expectedError: 'wiatMs',
  })),
  {
    name: 'a code without a declaration has unknown data',
    code: `${quota(goodReducer)}\nif (client.isRejection(error, 'gone')) void error.data.waitMs`,
    expectedError: "'unknown'",
  },
  {
    name: 'a reducer is inherited, and its data has another type',
    code: `${quota(goodReducer)}
      defineMachine({ ...quota.definition, version: 2, previous: quota, rejectionData: { busy: z.string() } })`,
    expectedError: 'Written for another type of rejectionData.busy: reducers { take }',
  },
  {
    name: 'old clients would get other data',
    code: `${quota(goodReducer)}
      const reducers = { take() {} }
      const quota2 = defineMachine({ ...quota.definition, version: 2, previous: quota, rejectionData: { busy: z.string() }, reducers })
      defineService({ ...service.definition, machine: quota2, previous: service })`,
    expectedError: 'list them in breaks: rejectionData { busy }',
  },
]
