// Tests operations that wait, paginate and stream, written as a user of `defineService` and `connect` would.

import type { Stream } from '@quorate/client'
import { type Connection, connect, type Page } from '@quorate/client'
import { declareEvents, defineMachine, Rejection, Table } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { pino } from 'pino'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup, defineService, operationsOf, pageFields, pageOf } from '../index.ts'
import { pageLengthMax, reportNames } from '../service/pages.ts'

const machine = defineMachine({
  name: 'mail',
  version: 1,
  initial: () => ({ letters: new Table<{ key: string; text: string; secret: number }>() }),
  events: declareEvents<{ key: string }>(),
  rejections: ['not-found', 'empty'],
  effects: { deliver: { done(_, _number: number) {} } },
  inputs: { post: z.array(z.string()), remove: z.string(), deliver: z.int() },
  reducers: {
    post({ letters }, keys, ctx) {
      if (keys.length === 0) throw ctx.rejection('empty', 'There are no keys')

      for (const key of keys) {
        letters.set(key, {
          key,
          text: key.startsWith('long/') ? 'x'.repeat(0.4 * pageLengthMax) : '',
          secret: 7,
        })
        ctx.emit({ key })
      }

      return keys.length
    },
    remove({ letters }, key, ctx) {
      if (!letters.delete(key)) throw ctx.rejection('not-found', `There is no letter '${key}'`, { key })
    },
    deliver(_, count, ctx) {
      for (let i = 0; i < count; i++) ctx.start(`${i}`, 'deliver', i)
    },
  },
})

/** The keys that `until` has looked up, the watches that have opened and closed, and the nodes' log. */
const seen = { selects: [] as string[], opened: [] as string[], closed: [] as string[], log: '' }
const count = (list: readonly string[], item: string): number => list.filter((entry) => entry === item).length

const deliveries = { started: 0, mayFinish: false }

const define = operationsOf<typeof machine, { readonly nodeid: number }, 'keys'>()
const letter = z.object({ key: z.string(), text: z.string() })
const common = { summary: 'Serves a test', role: 'reader' } as const

const commands = {
  send: define.command({
    ...common,
    role: 'client',
    input: z.string(),
    result: z.object({ sent: z.int(), node: z.int() }),
    run: async (key, call) => ({ sent: await call.submit.post([key]), node: call.context.nodeid }),
  }),
}

const queries = {
  receive: define.query({
    ...common,
    waits: true,
    input: z.object({ key: z.string() }),
    result: letter.optional(),
    async run({ key }, call) {
      await call.read(() => {})
      return call.until(
        ({ letters }) => {
          seen.selects.push(key)
          return letters.get(key)
        },
        (found) => found !== undefined,
      )
    },
  }),
  letters: define.query({
    ...common,
    input: z.strictObject({ ...pageFields, prefix: z.string(), suffix: z.string().default('') }),
    result: pageOf(letter),
    run: ({ prefix, suffix, cursor, limit }, call) =>
      call.page({ limit }, function* ({ letters }) {
        for (const [key, found] of call.scope('keys').list(letters, { prefix, cursor })) {
          yield [key, key.endsWith(suffix) ? found : undefined]
        }
      }),
  }),
  half: define.query({
    ...common,
    input: z.int(),
    result: z.int(),
    run: (number) => (number < 0 ? fail('run') : number / 2),
  }),
}

const watches = {
  tail: define.watch({
    ...common,
    input: z.object({ prefix: z.string(), after: z.string().optional() }),
    result: letter,
    open({ prefix, after }, call) {
      return ({ letters }) => {
        const found = [...call.scope('keys').list(letters, { prefix, cursor: after })]
        after = found.at(-1)?.[0] ?? after
        return found.map(([, row]) => row)
      }
    },
  }),
  changes: define.watch({
    ...common,
    input: z.void(),
    result: z.array(z.string()).nullable(),
    open: () => (state, since) => {
      const letters = state.letters.range()
      return since === null ? [null] : reportNames(Array.from(since.changes(letters), ({ key }) => key))
    },
  }),
  probe: define.watch({
    ...common,
    input: z.string(),
    result: z.int(),
    async open(mode, call) {
      if (mode === 'bad-defer') call.defer(() => fail('a deferred function'))
      call.defer(() => seen.closed.push(mode))
      seen.opened.push(mode)
      if (mode === 'too-old') throw new Rejection('too-old', 'These letters are gone')
      if (mode === 'bad-open') fail('open')
      if (mode === 'slow') await waitUntil(() => call.isClosed)
      const values = [mode === 'bad-value' ? 0.5 : 1]
      return () => (mode === 'bad-feed' ? fail('a feed') : values.splice(0))
    },
  }),
}

function fail(where: string): never {
  throw new Error(`Bug in ${where}`)
}

const service = defineService({
  machine,
  namespace: 'mail',
  commands: { ...commands, post: 'client', remove: 'client', deliver: 'client' },
  queries,
  watches,
  prefixKinds: ['keys'],
  statuses: { 'not-found': 404 },
  setup: ({ nodeid }) => ({ nodeid }),
  concurrency: { deliver: 2 },
  perform: {
    async deliver() {
      deliveries.started++
      await waitUntil(() => deliveries.mayFinish)
    },
  },
})

const streamsPerClientMax = 8
const holdMs = 50_000

const test = suite<{ group: DevGroup<typeof machine>; client: Connection<typeof service> }>('operations')

const connectTo = (...urls: string[]) =>
  connect<typeof service>(urls, { namespace: 'mail', responseTimeoutMs: 60_000 })

test.before(async (context) => {
  const write = (line: string): void => {
    seen.log += line
  }
  const log = pino({ level: 'error' }, { write })
  context.group = await DevGroup.open(service, { log, limits: { ...patientLimits, streamsPerClientMax } })
  context.client = connectTo(context.group.url(1))
})

test.after(async ({ group, client }) => {
  await client.close()
  await group.close()
})

const catchError = (call: Promise<unknown>): Promise<{ readonly code?: string }> =>
  call.then(
    () => ({}),
    (error) => error,
  )

async function toArray<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) all.push(item)
  return all
}

const post = (url: string, input: unknown, signal: AbortSignal | null = null): Promise<Response> =>
  fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(input),
    signal,
  })

const keysOf = ({ items }: Page<{ readonly key: string }>): string[] => items.map(({ key }) => key)

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false

test('commands, queries, lists and watches have the types and only the fields of their schemas', async ({
  client,
}) => {
  const sent = await client.submit.send('typed')
  const received = await client.query.receive({ key: 'typed' })
  const listed = await toArray(client.list.letters({ prefix: 'typed' }))
  const tail = client.watch.tail({ prefix: 'typed' })
  const { value: watched } = await tail.next()
  await tail.return()

  const expected = { key: 'typed', text: '' }
  equal([sent, received, listed, watched], [{ sent: 1, node: 1 }, expected, [expected], expected])

  true satisfies Same<typeof sent, { sent: number; node: number }>
  true satisfies Same<typeof received, typeof expected | undefined>
  true satisfies Same<typeof listed, (typeof expected)[]>
  true satisfies Same<typeof tail, Stream<typeof expected>>
  true satisfies Same<keyof typeof client.list, 'letters'>

  // @ts-expect-error The input is a string.
  is((await catchError(client.submit.send(7))).code, 'bad-request')
})

test('a wrong result and an error in a query or feed have their own codes', async ({ client }) => {
  is(await client.query.half(4), 2)
  is((await catchError(client.query.half(-1))).code, 'query-failed')
  is((await catchError(client.watch.probe('bad-feed').next())).code, 'query-failed')
  is((await catchError(client.query.half(3))).code, 'bad-result')
  is((await catchError(client.watch.probe('bad-value').next())).code, 'bad-result')
})

// Waiting

test('until wakes only when the data that it read changes', async ({ client }) => {
  const [a, b] = ['a', 'b'].map((key) => client.query.receive({ key }, { holdMs }))
  await waitUntil(() => seen.selects.includes('a') && seen.selects.includes('b'))
  const before = count(seen.selects, 'a')

  await client.submit.send('other')
  await client.submit.post(['b'])
  is((await b)?.key, 'b')
  is(count(seen.selects, 'a'), before)

  await client.submit.post(['a'])
  is((await a)?.key, 'a')
})

test('until returns the current value after holdMs, and without holdMs', async ({ client, group }) => {
  is(await client.query.receive({ key: 'never' }, { holdMs: 20 }), undefined)

  seen.selects.length = 0
  is(await client.query.receive({ key: 'never' }), undefined)
  equal(await (await post(`${group.url(1)}/queries/mail/receive`, { key: 'never' })).json(), {})

  // A call that waits selects more than once, so two selects show that neither of the two calls waited.
  is(count(seen.selects, 'never'), 2)
})

// Pages

test('a page respects the limit, omits skipped entries, and has no cursor if nothing follows', async ({
  client,
}) => {
  await client.submit.post(['p/1a', 'p/2b', 'p/3a', 'p/4b'])
  const first = await client.query.letters({ prefix: 'p/', limit: 2 })
  equal([keysOf(first), first.cursor], [['p/1a', 'p/2b'], 'p/2b'])

  const last = await client.query.letters({ prefix: 'p/', limit: 2, cursor: 'p/2b' })
  equal([keysOf(last), last.cursor], [['p/3a', 'p/4b'], null])

  const found = await client.query.letters({ prefix: 'p/', limit: 2, suffix: 'a' })
  equal([keysOf(found), found.cursor], [['p/1a', 'p/3a'], null])

  const items = await toArray(client.list.letters({ prefix: 'p/', limit: 1, suffix: 'b' }))
  equal(keysOf({ items, cursor: null }), ['p/2b', 'p/4b'])
})

test('a page of long items has fewer than the limit', async ({ client }) => {
  const keys = ['long/1', 'long/2', 'long/3']
  await client.submit.post(keys)
  const page = await client.query.letters({ prefix: 'long/' })

  equal([keysOf(page), page.cursor], [['long/1', 'long/2'], 'long/2'])
  is((await toArray(client.list.letters({ prefix: 'long/' }))).length, 3)

  for (const key of keys) await client.submit.remove(key)
})

// Feeds and their cleanup

test('a feed learns which rows have changed since its last call', async ({ client }) => {
  const changes = client.watch.changes()

  is((await changes.next()).value, null)

  await client.submit.post(['c/1'])
  equal((await changes.next()).value, ['c/1'])

  // `reportNames` yields `null` instead of a list of more than 256 names.
  await client.submit.post(Array.from({ length: 300 }, (_, i) => `many/${i}`))
  is((await changes.next()).value, null)

  await changes.return()
})

test('deferred functions run when the client disconnects, even if one of them throws', async ({ client }) => {
  for (const mode of ['leaves', 'bad-defer']) {
    for await (const _ of client.watch.probe(mode)) {
      is(count(seen.closed, mode), 0)
      break
    }
    await waitUntil(() => seen.closed.includes(mode))
  }

  match(seen.log, 'Bug in a deferred function')
})

test('deferred functions run when the client disconnects during open', async ({ group }) => {
  const controller = new AbortController()
  const response = catchError(post(`${group.url(1)}/watches/mail/probe`, 'slow', controller.signal))
  await waitUntil(() => seen.opened.includes('slow'))

  controller.abort()
  await response

  await waitUntil(() => seen.closed.includes('slow'))
})

test('deferred functions run when open throws, and the client gets the error', async ({ client }) => {
  for (const [mode, code] of [
    ['bad-open', 'query-failed'],
    ['too-old', 'too-old'],
  ] as const) {
    is((await catchError(client.watch.probe(mode).next())).code, code)
    ok(seen.closed.includes(mode))
    is(count(seen.closed, mode), count(seen.opened, mode))
  }
})

test('deferred functions run when the quota rejects the stream', async ({ group }) => {
  const responses: Response[] = []

  for (let i = 0; i <= streamsPerClientMax; i++) {
    responses.push(await post(`${group.url(2)}/watches/mail/probe`, 'quota'))
  }

  const closed = count(seen.closed, 'quota')
  for (const { body } of responses) await body?.cancel()

  // Only the last stream was rejected, and only its deferred function had run.
  equal([responses.map(({ status }) => status), closed], [[...Array(streamsPerClientMax).fill(200), 429], 1])
})

// Service and client options

test('the namespace is in each path, and a rejection is recognized with any status', async ({
  client,
  group,
}) => {
  const fetchStatus = async (path: string, input: unknown) => (await post(group.url(1) + path, input)).status

  is(await fetchStatus('/queries/mail/half', 2), 200)
  is(await fetchStatus('/queries/half', 2), 404)
  is(await fetchStatus('/commands/mail/remove', 'nothing'), 404)
  is(await fetchStatus('/commands/mail/post', []), 409)

  const error = await catchError(client.submit.remove('nothing'))
  equal(client.isRejection(error, 'not-found') && error.data, { key: 'nothing' })
  ok(!client.isRejection(error, 'empty'))

  await using withoutNamespace = connect<typeof service>(group.url(1), { responseTimeoutMs: 60_000 })
  const missing = await catchError(withoutNamespace.submit.remove('nothing'))
  equal([missing.code, withoutNamespace.isRejection(missing)], ['no-such-route', false])
})

test('concurrency limits the effects that each node performs', async ({ client, group }) => {
  await client.submit.deliver(10)
  await waitUntil(() => deliveries.started >= 6)
  await Promise.all(group.nodes.map(({ service }) => service.barrier()))
  const { started } = deliveries
  deliveries.mayFinish = true

  // Each of the three nodes performs two effects at a time.
  is(started, 6)

  await waitUntil(() => deliveries.started === 10)
})

test('a watch with resume continues on another node, without gaps or duplicates', async ({
  client,
  group,
}) => {
  await using roaming = connectTo(group.url(3), group.url(2))

  await client.submit.send('r/1')
  const tail = roaming.watch.tail({ prefix: 'r/' }, { resume: ({ key }) => ({ prefix: 'r/', after: key }) })
  is((await tail.next()).value?.key, 'r/1')

  await group.crash(3)
  await client.submit.post(['r/2', 'r/3'])
  equal([(await tail.next()).value?.key, (await tail.next()).value?.key], ['r/2', 'r/3'])

  await tail.return()
})

test.run()
