// Tests reading the log and past states over HTTP, for a service with two parts.

import type { LogRecord } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'
import { combine, defineMachine, Rejection, Table } from '@quorate/core'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { DevGroup } from '../../node/dev-group.ts'
import { defineService } from '../../service/define-service.ts'

const notes = defineMachine({
  name: 'notes',
  version: 1,
  initial: () => ({
    texts: new Table<{ text: string }>(),
    counts: new Map([[1, 'one']]),
    tags: new Set(['x']),
  }),
  reducers: {
    write(state, { name, text }: { name: string; text: string }) {
      if (text === '') throw new Rejection('empty', 'Write something', { name })
      state.texts.set(name, { text })
    },
  },
})
const totals = defineMachine({
  name: 'totals',
  version: 1,
  initial: () => ({ sum: 0, list: [1, 2, 3], madeAt: new Date(0) }),
  reducers: { add: (state, by: number) => (state.sum += by) },
})
const machine = combine({ name: 'demo', version: 1, parts: { notes, totals } })

interface Context {
  group: DevGroup<typeof machine>

  /** Index of the entry that wrote `b` for the first time. */
  first: number
}

const test = suite<Context>('log')

test.before(async (context) => {
  const limits = { deadlineMs: 60_000 }
  context.group = await DevGroup.open(defineService({ machine }), { log: null, limits })
  const { replica } = context.group.node(1)
  const { submit } = replica.part('notes')

  for (const name of ['a', 'b', 'c', 'd', 'e']) {
    await submit.write({ name, text: `first ${name}` })
    if (name === 'b') context.first = replica.status.applied
  }

  await submit.write({ name: 'b', text: '' }).catch(() => {})

  // These three commands share one entry.
  await Promise.all([
    submit.write({ name: 'a', text: 'x'.repeat(10_000) }),
    submit.write({ name: 'b', text: 'second b' }),
    replica.part('totals').submit.add(5),
  ])
})

test.after(({ group }) => group.close())

// biome-ignore lint/suspicious/noExplicitAny: tests read any field of a response.
async function queryAdmin({ group }: Context, name: string, payload: object = {}): Promise<any> {
  const body = (
    await group.node(1).app.inject({ method: 'POST', url: `/queries/admin/${name}`, payload })
  ).json()
  return body.result ?? body
}

test('the log lists the newest records first, with their inputs and results', async (context) => {
  const { records, last } = await queryAdmin(context, 'log')
  const [add, second, long, rejected] = records as LogRecord[]

  equal(
    [add?.service, add?.name, add?.input, add?.outcome, add?.detail, add?.node, add?.index, add?.place],
    ['totals', 'add', 5, 'done', 5, 1, last, 2],
  )
  equal([second?.input, second?.detail], [{ name: 'b', text: 'second b' }, null])

  // The input of 10,000 characters was truncated to 2,000.
  ok(JSON.stringify(long).length < 3_000)
  equal(
    [rejected?.outcome, rejected?.detail],
    ['rejected', { code: 'empty', message: 'Write something', data: { name: 'b' } }],
  )
})

test('the log is returned in pages of complete entries, back to the first one', async (context) => {
  const all: LogRecord[] = (await queryAdmin(context, 'log')).records
  const paged: LogRecord[] = []

  for (let before: number | null | undefined; before !== null;) {
    const page = await queryAdmin(context, 'log', { limit: 2, ...(before && { before }) })
    paged.push(...page.records)
    before = page.before
  }

  equal(paged, all)

  // The newest entry has three records, which stay together despite the limit.
  const { records } = await queryAdmin(context, 'log', { limit: 1 })
  is(records.length, 3)
})

test('records can be filtered by service and by text', async (context) => {
  const findNames = async (query: object): Promise<string[]> =>
    (await queryAdmin(context, 'log', { ...query })).records.map(({ name }: LogRecord) => name)

  equal(await findNames({ service: 'totals' }), ['add'])
  equal(await findNames({ text: 'second b' }), ['write'])
  equal(await findNames({ text: 'second b', service: 'totals' }), [])
})

test('a search finds text that the truncation of a record hides', async (context) => {
  const { records } = await queryAdmin(context, 'log', { text: 'x'.repeat(5_000) })

  is(records.length, 1)
  ok(JSON.stringify(records).length < 3_000)
})

test('any past state can be read, part by part', async (context) => {
  const { first } = context
  const readState = (path: readonly string[], query = {}, index = first) =>
    queryAdmin(context, 'logState', { index, path, ...query })

  equal(
    (await readState([])).entries.map(({ key }: { key: string }) => key),
    ['notes', 'totals'],
  )

  const texts = await readState(['notes', 'texts'])
  equal([texts.kind, texts.size, texts.after], ['table', 2, null])
  equal(texts.entries[1], { key: 'b', kind: 'object', size: 1, preview: '{"text":"first b"}' })
  equal(await readState(['notes', 'texts', 'b', 'text']), {
    index: first,
    kind: 'value',
    size: null,
    value: 'first b',
    after: null,
  })

  is((await readState(['notes', 'texts', 'c'])).kind, 'none')
  is((await readState(['notes', 'texts', 'b', 'text'], {}, first - 1)).kind, 'none')
  is((await readState(['notes', 'counts', '1'])).value, 'one')
  is((await readState(['notes', 'tags', '0'])).value, 'x')
  is((await readState(['totals', 'list', '2'])).value, 3)
  equal((await readState(['totals', 'madeAt'])).value, { $date: '1970-01-01T00:00:00.000Z' })
  is((await readState(['totals', 'constructor'])).kind, 'none')
})

test('long tables and lists are returned in pages', async (context) => {
  const { last } = await queryAdmin(context, 'log')
  for (const [path, expected] of [
    [
      ['notes', 'texts'],
      ['a', 'b', 'c', 'd', 'e'],
    ],
    [
      ['totals', 'list'],
      ['0', '1', '2'],
    ],
  ]) {
    const keys: string[] = []

    for (let after: string | null | undefined; after !== null;) {
      const page = await queryAdmin(context, 'logState', {
        index: last,
        path,
        limit: 2,
        ...(after && { after }),
      })
      keys.push(...page.entries.map(({ key }: { key: string }) => key))
      after = page.after
    }

    equal(keys, expected)
  }
})

test('the error for an unknown entry or an invalid path says what would work', async (context) => {
  const unknown = await queryAdmin(context, 'logState', { index: 1000 })

  is(unknown.error.code, 'no-such-entry')
  match(unknown.error.message, /has entries \d+ to \d+, but no state .* after entry 1000/)
  match((await queryAdmin(context, 'logState', { index: 2, path: 'notes' })).error.message, /path: .*array/)
})

test('each change of a value is found, with the commands that may have caused it', async (context) => {
  const path = ['notes', 'texts', 'b', 'text']
  const { changes } = await queryAdmin(context, 'logChanges', { path })

  const described = changes.map(({ before, after, records }: (typeof changes)[number]) => [
    before,
    after,
    records.map(({ input }: LogRecord) => input),
  ])

  equal(described, [
    ['first b', 'second b', [{ name: 'b', text: 'second b' }]],
    [undefined, 'first b', [{ name: 'b', text: 'first b' }]],
  ])
  equal((await queryAdmin(context, 'logChanges', { path, limit: 1 })).changes, [changes[0]])
  equal((await queryAdmin(context, 'logChanges', { path, before: changes[0].index })).changes, [changes[1]])

  // The sum changed once, and all three commands of that entry are listed as possible causes.
  const sums = await queryAdmin(context, 'logChanges', { path: ['totals', 'sum'] })
  equal([sums.changes.length, sums.changes[0].records.length], [1, 3])
})

test('long changes are split across pages', async (context) => {
  const { submit } = context.group.node(1).replica.part('notes')

  for (let count = 0; count < 6; count++) {
    await submit.write({ name: 'long', text: `${count}`.repeat(60_000) })
  }

  const found: string[] = []
  const pages: number[] = []
  for (let before: number | null | undefined; before !== null;) {
    const query = { path: ['notes', 'texts', 'long', 'text'], ...(before && { before }) }
    const page = await queryAdmin(context, 'logChanges', query)
    found.push(...page.changes.map(({ after }: { after: string }) => after[0]))
    pages.push(page.changes.length)
    before = page.before
  }

  equal(found, ['5', '4', '3', '2', '1', '0'])

  // A page is cut off after 500,000 characters, and a change has 60,000 each in `before` and `after`.
  equal(pages, [5, 1])
})

test('new records are sent to readers', async (context) => {
  const { group } = context
  const nodes = new Nodes([group.url(2)], {})
  const watch = connectAdmin(nodes).watch.log()
  await watch.start()

  await group.node(1).replica.part('totals').submit.add(1)

  for await (const data of watch) {
    const [record] = data.records
    if (record === undefined) continue

    equal([record.name, record.input, data.missed, data.restarted], ['add', 1, 0, false])
    break
  }

  nodes.close()
})

test.run()
