// Tests inspecting a machine's current state over HTTP, for a service with two parts.

import type { EffectInfo, MachineList, TableRow, TimerInfo } from '@quorate/client'
import { combine, defineMachine, type EffectOutcome, Table } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { DevGroup } from '../../node/dev-group.ts'
import { defineService } from '../../service/define-service.ts'

interface Book {
  readonly authors: readonly string[]
  readonly year: number
}

const library = defineMachine({
  name: 'library',
  version: 1,
  initial: () => ({
    books: new Table<Book>().indexedBy({ author: ({ authors }) => authors, year: ({ year }) => year }),
    openedAt: new Date(0),
  }),
  timers: { remind(_, _note: string) {} },
  effects: {
    order: {
      retry: { attempts: 2, backoffMs: 3_600_000 },
      done(_, _title: string, _outcome: EffectOutcome<void>) {},
    },
  },
  reducers: {
    add: ({ books }, { title, ...book }: Book & { title: string }) => void books.set(title, book),
    lend(_, { title, days, note }: { title: string; days: number; note: string }, ctx) {
      ctx.schedule(title, { afterMs: days * 86_400_000 }, 'remind', note)
    },
    order: (_, title: string, ctx) => void ctx.start(title, 'order', title),
  },
})
const other = defineMachine({ name: 'other', version: 1, initial: () => ({ count: 0 }), reducers: {} })
const machine = combine({ name: 'demo', version: 1, parts: { library, other } })

interface Context {
  group: DevGroup<typeof machine>
}

const test = suite<Context>('the current state')

test.before(async (context) => {
  const limits = { deadlineMs: 60_000 }
  context.group = await DevGroup.open(defineService({ machine, setup() {} }), { log: null, limits })

  const { submit } = context.group.node(1).replica.part('library')
  await submit.add({ title: 'emma', authors: ['austen'], year: 1815 })
  await submit.add({ title: 'tales', authors: ['grimm, j', 'grimm, w'], year: 1812 })
  await submit.add({ title: 'tao', authors: [], year: -400 })
})

test.after(({ group }) => group.close())

const queryAdmin = ({ group }: Context, name: string, payload?: object, token?: string) =>
  group.node(2).app.inject({
    method: 'POST',
    url: `/queries/admin/${name}`,
    ...(payload && { payload }),
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
  })

const list = async <Item>(context: Context, name: string, input: object): Promise<MachineList<Item>> =>
  (await queryAdmin(context, name, { service: 'library', ...input })).json().result

test('each service lists its fields, each field has a value, and unknown names return 404', async (context) => {
  equal((await queryAdmin(context, 'machine')).json().result.services[0].fields, [
    { name: 'books', rows: 3, indexes: ['author', 'year'] },
    { name: 'openedAt', rows: null, indexes: [] },
  ])
  equal(
    (await queryAdmin(context, 'value', { service: 'library', field: 'books', key: 'tao' })).json().result,
    {
      value: { authors: [], year: -400 },
    },
  )

  for (const [query, input] of [
    ['value', { field: '__proto__' }],
    ['timers', { service: 'none' }],
    ['rows', { service: 'library', table: 'books', index: 'x' }],
  ] as const) {
    is((await queryAdmin(context, query, input)).statusCode, 404, query)
  }
})

test('a table is searched by key or by an index, and each row is listed once', async (context) => {
  const find = async (input: object): Promise<unknown> => {
    const { items, isCut } = await list<TableRow>(context, 'rows', { table: 'books', ...input })
    return [items.map(({ key }) => key).join(' '), isCut]
  }

  equal(await find({ search: 'ta' }), ['tales tao', false])
  equal(await find({ limit: 2 }), ['emma tales', true])
  equal(await find({ index: 'author', search: 'grimm', limit: 1 }), ['tales', false])
  equal(await find({ index: 'year' }), ['tao tales emma', false])
  equal(await find({ index: 'year', search: '1815' }), ['emma', false])
})

test('timers are listed in firing order, and the list is truncated if their inputs are too large', async (context) => {
  const { submit } = context.group.node(1).replica.part('library')

  await submit.lend({ title: 'emma', days: 2, note: 'later' })
  await submit.lend({ title: 'tao', days: 1, note: 'sooner' })
  const { items } = await list<TimerInfo>(context, 'timers', { search: 'a' })
  equal(
    items.map(({ key, name, input }) => [key, name, input]),
    [
      ['tao', 'remind', 'sooner'],
      ['emma', 'remind', 'later'],
    ],
  )
  equal((await queryAdmin(context, 'timers', { service: 'other' })).json().result.items, [])

  for (let index = 0; index < 20; index++) {
    await submit.lend({ title: `big ${index}`, days: 3, note: 'x'.repeat(60_000) })
  }

  const large = await list<TimerInfo>(context, 'timers', { search: 'big' })

  // A search stops after decoding 1 MB, which takes 17 of these inputs. The response truncates each input.
  equal([large.items.length, large.isCut, JSON.stringify(large).length < 50_000], [17, true, true])
})

test('an effect shows its attempts and its last error', async (context) => {
  const replica = context.group.node(1).replica.part('library')

  await replica.submit.order('ulysses')
  const find = async () => (await list<EffectInfo>(context, 'effects', { search: 'ULY' })).items[0]
  equal([(await find())?.attempt, (await find())?.lastError], [0, null])

  replica.perform({ order: () => Promise.reject(new Error('Sold out')) })
  await waitUntil(async () => (await find())?.lastError === 'Sold out')
  const { key, name, input, attempt, node } = (await find()) as EffectInfo
  equal([key, name, input, attempt, node], ['ulysses', 'order', 'ulysses', 1, null])
})

test('only operators see values', async (context) => {
  const token = await context.group.createToken('eve', { role: 'client' })

  is((await queryAdmin(context, 'machine', undefined, token)).statusCode, 200)
  for (const path of ['value', 'rows', 'timers', 'effects']) {
    is((await queryAdmin(context, path, {}, token)).statusCode, 403, path)
  }
})

test.run()
