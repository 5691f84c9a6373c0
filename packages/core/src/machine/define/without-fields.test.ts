import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork, openReplica } from '../../index.ts'
import { Table } from '../tables/table.ts'
import { defineMachine } from './define-machine.ts'
import { withoutFields } from './without-fields.ts'

const v1 = defineMachine({
  name: 'notes',
  version: 1,
  initial: () => ({ notes: new Table<{ text: string }>(), views: new Table<number>(), title: '' }),
  reducers: {
    rename: (state, title: string) => (state.title = title),
    view: ({ views }, key: string) => views.set(key, (views.get(key) ?? 0) + 1).get(key),
    write(state, text: string) {
      state.title = text
      state.notes.set(text, { text })
    },
    clear(state) {
      Object.assign(state, { notes: null })
    },
  },
})

const v2 = defineMachine({
  name: 'notes',
  version: 2,
  previous: v1,
  initial: () => ({ ...v1.definition.initial(), notes: new Table<{ text: string; tags: string[] }>() }),
  migrate: (old) => ({
    ...old,
    notes: new Table([...old.notes].map(([key, note]) => [key, { ...note, tags: [] }])),
  }),
  reducers: withoutFields(['notes'], v1.definition.reducers),
})

const open = () =>
  openReplica({ machine: v2, group: 'notes', transport: new MemoryNetwork({ nodes: [1] }).node(1) })

test('a reused function can change the fields that it may see', async () => {
  await using replica = await open()

  assert.is(await replica.submit.rename('Plans'), 'Plans')
  assert.is(await replica.submit.view('a'), 1)
  assert.equal([replica.state.title, replica.state.views.get('a')], ['Plans', 1])
})

test('a reused function that touches a hidden field fails, and changes nothing', async () => {
  await using replica = await open()
  const explain = (error: Error) => error.message

  assert.match(`${await replica.submit.write('a').catch(explain)}`, "'write' uses state.notes")
  assert.match(`${await replica.submit.clear().catch(explain)}`, "'clear' uses state.notes")
  assert.equal([replica.state.title, replica.state.notes.size], ['', 0])
})

test('a reused effect keeps its rules, and its done cannot use a hidden field', () => {
  const original = {
    timeoutMs: 5,
    done: (state: { notes: number; title: string }, key: 'notes' | 'title') => state[key],
  }

  const { reused } = withoutFields(['notes'], { reused: original })
  const state = { notes: 1, title: 'Plans' }

  assert.equal([reused.timeoutMs, reused.done(state, 'title')], [5, 'Plans'])
  assert.throws(() => reused.done(state, 'notes'), /'reused' uses state.notes/)
})

test('withoutFields rejects a misspelt function', () => {
  assert.throws(() => withoutFields(['notes'], { rename: undefined as never }), /'rename' must be a function/)
})

test('a reused function keeps its properties and its number of parameters', () => {
  const original = Object.assign((_state: object, _input: unknown, _caller: unknown) => 1, {
    role: 'operator',
  })

  const { reused } = withoutFields(['notes'], { reused: original })

  assert.equal([reused.role, reused.length], ['operator', 3])
})

test('withoutFields does not hide that a reducer is asynchronous', () => {
  const reducers = withoutFields(['notes'], { async rename() {} }) as never

  assert.throws(
    () => defineMachine({ name: 'notes', version: 1, initial: () => ({}), reducers }),
    /synchronous/,
  )
})

test.run()
