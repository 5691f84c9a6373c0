// Table indexes, and how they behave across rejections, snapshots and migrations.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import {
  commands,
  errorOf,
  incarnation,
  process as member,
  type Submitted,
  startedState,
  throwFailure,
  view,
} from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { type ReadonlyTable, Table } from './table.ts'

const test = suite('table indexes')

interface Job {
  readonly status: 'waiting' | 'failed' | 'broken'
  readonly dueMs?: number
  readonly tags: readonly string[]
  readonly at?: Date
}

const job = (status: Job['status'], dueMs?: number, ...tags: string[]): Job => ({
  status,
  tags,
  ...(dueMs !== undefined && { dueMs }),
})

const jobs = () =>
  new Table<Job>([
    ['d', job('failed', 30, 'x', 'y', 'x')],
    ['a', job('failed', 4)],
    ['c', job('waiting', 200, 'y')],
    ['b', job('failed')],
  ]).indexedBy({ status: ({ status }) => status, dueMs: ({ dueMs }) => dueMs, tag: ({ tags }) => tags })

const keysOf = (entries: Iterable<readonly [string, unknown]>): string =>
  Array.from(entries, ([key]) => key).join('')

test('where returns the entries under an index key, in the order of their keys', () => {
  const table = jobs()

  assert.is(keysOf(table.where('status', 'failed')), 'abd')
  assert.is(keysOf(table.where('status', 'failed', { reverse: true, limit: 2 })), 'db')
  assert.is(keysOf(table.where('status', 'broken')), '')
  assert.equal([...table.where('dueMs', 4)], [['a', job('failed', 4)]])
})

test('whereRange returns entries in index order, and omits those without an index key', () => {
  const table = jobs()

  assert.is(keysOf(table.whereRange('dueMs')), 'adc')
  assert.is(keysOf(table.whereRange('dueMs', { below: 200 })), 'ad')
  assert.is(keysOf(table.whereRange('dueMs', { from: 30, reverse: true })), 'cd')
  assert.is(keysOf(table.whereRange('dueMs', { from: 5, limit: 1 })), 'd')
})

test('an entry is found once by each of its index keys', () => {
  const table = jobs()

  assert.is(keysOf(table.where('tag', 'x')), 'd')
  assert.is(keysOf(table.where('tag', 'y')), 'cd')

  table.set('d', job('failed', 30, 'z'))
  table.delete('c')
  assert.is(keysOf(table.whereRange('tag')), 'd')

  table.clear()
  assert.is(keysOf(table.whereRange('tag')), '')
})

test('an index iterator does not see changes made during the iteration', () => {
  const table = jobs()
  const found = table.where('status', 'failed')

  for (const [key] of found) table.set(key, job('waiting')).delete('b')

  assert.is(keysOf(table.where('status', 'failed')), '')
  assert.is(keysOf(table.where('status', 'waiting')), 'acd')
})

const mistakes: readonly (readonly [string, (table: ReturnType<typeof jobs>) => unknown, RegExp])[] = [
  [
    'an unknown index',
    (table) => table.where('statsu' as 'status', 'failed'),
    /no index statsu\. Did you mean status\?/,
  ],
  [
    'where() on a table without indexes',
    () => new Table().where('status' as never, 'x' as never),
    /has no indexes\. Define them in initial/,
  ],
  [
    'a missing key',
    (table) => table.where('dueMs', undefined as never),
    /the key must be an index key: .*got undefined/,
  ],
  ['an unknown option', (table) => table.whereRange('dueMs', { to: 3 } as never), /there is no option to/],
  [
    'a range in addition to an index key',
    (table) => table.where('status', 'failed', { from: 'b' } as never),
    /there is no option from/,
  ],
  [
    'a wrong bound',
    (table) => table.whereRange('dueMs', { below: null as never }),
    /below must be an index key: .*got null/,
  ],
  ['a wrong limit', (table) => table.where('dueMs', 3, { limit: -1 }), /limit must be an integer/],
  [
    'a string instead of a function',
    () => new Table<Job>().indexedBy({ status: 'status' as never }),
    /'status' must be a function/,
  ],
  [
    'an object as index key',
    () => jobs().indexedBy({ at: (({ tags }: Job) => ({ tags })) as never }),
    /'at'.*returned \{/,
  ],
  ['NaN as index key', () => jobs().indexedBy({ n: () => Number.NaN }), /'n'.*returned NaN/],
]

for (const [name, act, message] of mistakes) {
  test(`the error for ${name} says what to do`, () => {
    const error = errorOf(() => act(jobs()))
    assert.is(error.code, 'BadOption')
    assert.match(error.message, message)
  })
}

const one = incarnation(1)

/** Unless this is 0, the index function `status` changes the job's date, which the guard must detect. */
let addedMs = 0

const scheduler = defineMachine({
  name: 'scheduler',
  version: 1,
  initial: () => ({
    jobs: new Table<Job>().indexedBy({
      status({ status, at }) {
        if (status === 'broken') throw new TypeError('a bug')
        at?.setTime(at.getTime() + addedMs)
        return status
      },
      random: ({ tags }) => (tags.includes('random') ? Math.random() : undefined),
    }),
  }),
  reducers: {
    add: (state, [key, added]: [string, Job]) => void state.jobs.set(key, added),
    addAndReject(state, [key, added]: [string, Job]) {
      state.jobs.set(key, added).delete('a')
      throw new Rejection('no')
    },
    addOrIgnore(state, [key, added]: [string, Job]) {
      try {
        state.jobs.set(key, added)
      } catch {
        return 'ignored'
      }
      return 'added'
    },
    makeIndex: (state) => void state.jobs.indexedBy({}),
  },
})

type Scheduler = StateOf<typeof scheduler>

function startScheduler(): ReplicatedState<Scheduler> {
  const replicated = startedState(scheduler)
  submit(replicated, ['add', ['a', job('failed')]], ['add', ['b', job('waiting')]])
  return replicated
}

const nextNumbers = new WeakMap<object, number>()

function submit(replicated: ReplicatedState<Scheduler>, ...sent: readonly Submitted[]): unknown {
  const first = nextNumbers.get(replicated) ?? 1
  nextNumbers.set(replicated, first + sent.length)

  const { outcomes } = throwFailure(
    replicated.apply(replicated.index + 1, commands(sent, { first, lowest: first }), one),
  )
  const last = outcomes.at(-1)
  return last?.type === 'result' ? last.result : last?.type
}

const listFailed = ({ state }: ReplicatedState<Scheduler>): string =>
  keysOf(state.jobs.where('status', 'failed'))

test('a rejection also undoes index changes, and earlier states keep their indexes', () => {
  const replicated = startScheduler()

  const { state } = replicated
  assert.is(submit(replicated, ['addAndReject', ['c', job('failed')]]), 'rejected')
  assert.is(listFailed(replicated), 'a')

  submit(replicated, ['add', ['b', job('failed')]], ['addAndReject', ['b', job('waiting')]])
  assert.is(listFailed(replicated), 'ab')
  assert.is(keysOf(state.jobs.where('status', 'failed')), 'a')
})

test('if an index function throws, the command fails and the entry is unchanged', () => {
  const replicated = startScheduler()

  assert.match(errorOf(() => submit(replicated, ['add', ['a', job('broken')]])).message, /a bug/)
  assert.is(submit(replicated, ['addOrIgnore', ['a', job('broken')]]), 'ignored')
  assert.equal([replicated.state.jobs.get('a'), listFailed(replicated)], [job('failed'), 'a'])
})

test('the determinism guard applies to index functions', () => {
  const replicated = startScheduler()

  assert.match(
    errorOf(() => submit(replicated, ['add', ['c', job('failed', 1, 'random')]])).message,
    /Math\.random.* is forbidden, because replicas could diverge/,
  )

  addedMs = 1

  try {
    const dated = { ...job('failed'), at: new Date(5) }
    assert.match(
      errorOf(() => submit(replicated, ['add', ['c', dated]])).message,
      /Date of the state was written into/,
    )
  } finally {
    addedMs = 0
  }

  assert.is(listFailed(replicated), 'a')
})

test('a reducer cannot create an index', () => {
  assert.match(
    errorOf(() => submit(startScheduler(), ['makeIndex'])).message,
    /A reducer cannot make a Table/,
  )
})

test('a restored table has its indexes', () => {
  const replicated = startScheduler()
  const restored = new ReplicatedState(scheduler)

  restored.restore(replicated.snapshot())
  // `startScheduler` has used the command numbers 1 and 2.
  nextNumbers.set(restored, 3)
  for (const replica of [replicated, restored]) submit(replica, ['add', ['c', job('failed')]])

  assert.equal([listFailed(restored), restored.digest()], ['ac', replicated.digest()])
})

const original = defineMachine({
  name: 'growing',
  version: 1,
  initial: () => ({
    jobs: new Table([
      ['a', { meta: { status: 'old' } }],
      ['b', { meta: { status: 'gone' } }],
    ]).indexedBy({ status: ({ meta }) => meta.status }),
  }),
  reducers: {},
})

/** Jobs have another shape, which the old index function cannot read. */
const reshaped = defineMachine({
  name: 'growing',
  version: 2,
  previous: original,
  initial: () => ({
    jobs: new Table<{ state: string }>().indexedBy({ status: ({ state }) => `${state}er!` }),
  }),
  migrate: ({ jobs }) => ({
    jobs: new Table([...jobs.where('status', 'old')].map(([key, { meta }]) => [key, { state: meta.status }])),
  }),
  reducers: {},
})

const reindexed = defineMachine({
  name: 'growing',
  version: 2,
  previous: original,
  initial: () => ({
    jobs: new Table<{ meta: { status: string } }>().indexedBy({
      status: ({ meta }): string => `${meta.status}er!`,
    }),
  }),
  reducers: {},
})

for (const [name, machine] of Object.entries({
  'into a new table': reshaped,
  'without migrate': reindexed,
})) {
  test(`after a migration ${name}, a table has the indexes of the new version`, () => {
    type State = { readonly jobs: ReadonlyTable<unknown, { status: string }> }
    // Returns the rows under the index key of version 1, and those under the index key of version 2.
    const find = ({ jobs }: State) => ['old', 'older!'].map((status) => keysOf(jobs.where('status', status)))

    const replicated = new ReplicatedState<State>(machine)
    replicated.apply(1, view({ participants: [member(1)], version: 1 }), one)
    const { state } = replicated
    assert.equal(replicated.tryMigration(), { version: 2, failure: null })
    assert.equal(find(replicated.state), ['a', ''])

    const restored = new ReplicatedState<State>(machine)
    restored.restore(replicated.snapshot())
    assert.equal(find(restored.state), ['a', ''])

    replicated.apply(2, view({ participants: [member(1)], version: 2 }), one)
    assert.equal(
      [find(replicated.state), find(state)],
      [
        ['', 'a'],
        ['a', ''],
      ],
    )

    restored.restore(replicated.snapshot())
    assert.equal(find(restored.state), ['', 'a'])
  })
}

test.run()
