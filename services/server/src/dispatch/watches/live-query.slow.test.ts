// Tests watches of rows and values that depend on their input and caller, and the memory of waiting calls.

import { setImmediate as turn } from 'node:timers/promises'
import { type Change, connect } from '@quorate/client'
import { streamWindowBytes } from '@quorate/client/internal'
import { declareEvents, defineMachine, Table } from '@quorate/core'
import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup, defineService, operationsOf, query } from '../../index.ts'

const flag = z.object({ owner: z.string(), text: z.string() })

declare module '@quorate/core' {
  interface Claims {
    readonly org: string
  }
}

const machine = defineMachine({
  name: 'flags',
  version: 1,
  initial: () => ({
    flags: new Table<z.infer<typeof flag>>().indexedBy({ owner: ({ owner }) => owner }),
    chosen: '',
  }),
  events: declareEvents<string>(),
  rejections: ['missing'],
  inputs: { set: z.record(z.string(), flag.nullable()), choose: z.string(), take: z.string() },
  reducers: {
    set({ flags }, changes, ctx) {
      for (const [key, row] of Object.entries(changes)) {
        if (row === null) flags.delete(key)
        else flags.set(key, row)
        ctx.emit(row?.text ?? '')
      }
    },
    choose(state, prefix) {
      state.chosen = prefix
    },
    take({ flags }, key, ctx) {
      if (!flags.delete(key)) throw ctx.rejection('missing')
    },
  },
})

/** The inputs that the service's functions were called with. */
const evaluated: string[] = []

function record(input: string): string {
  evaluated.push(input)
  return input
}

const define = operationsOf<typeof machine>()

const service = defineService({
  machine,
  authenticate: (token) => ({ name: 'ann', claims: { org: token } }),
  commands: {
    set: { role: 'client', inputBytesMax: 2 ** 20 },
    choose: 'client',
    take: { role: 'client', retry: { on: 'missing', when: ({ flags }, key) => flags.has(record(key)) } },
  },
  queries: {
    ofNode: define.query({
      role: 'reader',
      waits: true,
      input: z.string(),
      result: z.boolean(),
      run: (key, call) => call.until(() => call.node.state.flags.has(record(key)), Boolean),
    }),
    table: define.query({
      role: 'reader',
      waits: true,
      input: z.string(),
      result: z.int(),
      run: async (key, call) =>
        (
          await call.until(
            ({ flags }) => flags,
            (flags) => flags.has(record(key)),
          )
        ).size,
    }),
  },
  watches: {
    prefix: query(z.string(), ({ flags }, prefix) => flags.prefix(record(prefix)), { role: 'reader' }),
    range: query(z.void(), ({ flags }) => flags.range({ from: 'r/2', below: 'r/4' }), { role: 'reader' }),
    owned: query(z.string(), ({ flags }, owner) => flags.where('owner', owner), {
      role: 'reader',
      result: flag.pick({ text: true }),
    }),
    chosen: query(z.void(), ({ flags, chosen }) => flags.prefix(chosen), { role: 'reader' }),
    orgRows: (state, _, { claims }) => state.flags.prefix(`${claims?.org}/`),
    orgText: (state, _, { claims }) => state.flags.get(`${claims?.org}/1`)?.text,
    limited: query(z.void(), ({ flags }) => flags.range({ limit: 1 }) as unknown, { role: 'reader' }),
    sometimes: query(
      z.void(),
      ({ flags, chosen }) => (chosen === 'nothing' ? null : flags.prefix('s/')) as unknown,
      { role: 'reader' },
    ),
    orNone: query(
      z.void(),
      ({ flags, chosen }) => (chosen === 'nothing' ? flags.range({ below: '' }) : flags.prefix('s/')),
      { role: 'reader' },
    ),
    shown: define.watch({
      role: 'reader',
      input: z.void(),
      result: flag.pick({ text: true }),
      open: (_, call) =>
        call.follow(
          ({ flags }) => flags.prefix('shown/'),
          ({ owner, text }) => (owner === call.caller.claims?.org ? { text: text.toUpperCase() } : undefined),
        ),
    }),
    joined: define.watch({
      role: 'reader',
      input: z.void(),
      result: flag,
      open: (_, call) =>
        call.follow(
          ({ flags }) => flags.prefix('joined/'),
          (_, key, { flags }) => flags.get(`details/${key}`),
        ),
    }),
    ofNode: define.watch({
      role: 'reader',
      input: z.string(),
      result: flag,
      open: (prefix, call) => call.follow(() => call.node.state.flags.prefix(prefix)),
    }),
  },
  events: 'reader',
})

type Group = DevGroup<typeof machine>

const test = suite<{ group: Group; submit: Group['nodes'][number]['replica']['submit'] }>('live queries')

const entriesMax = 40

test.before(async (context) => {
  const options = {
    log: null,
    showsBugs: true,
    limits: patientLimits,
    insecure: false,
    history: { entriesMax },
  }

  context.group = await DevGroup.open(service, options)
  await context.group.createToken('app', { role: 'client', token: 'app' })
  context.submit = context.group.node(1).replica.submit
})

test.after(({ group }) => group.close())

const open = (group: Group, token: string | (() => string) = 'app') =>
  connect<typeof service>(group.url(1), { token, responseTimeoutMs: 60_000 })

const row = (text: string, owner = '') => ({ owner, text })

const read = async <T>(stream: AsyncIterator<T, void>): Promise<T> => (await stream.next()).value as T

/** Formats each change as `key=text`, or as `key=-` if the row was removed. */
const formatChanges = (changes: readonly Change<{ text: string }>[]): string =>
  changes.map(({ key, after }) => `${key}=${after?.text ?? '-'}`).join(' ')

test('a watch gets the rows of its prefix or range, and then only their changes', async ({
  group,
  submit,
}) => {
  await using client = open(group)

  await submit.set({ 'r/1': row('a'), 'r/2': row('b'), 'r/30': row('c'), 'r/4': row('d') })
  const prefix = client.watch.prefix('r/3')
  const range = client.watch.range()
  equal([formatChanges(await read(prefix)), formatChanges(await read(range))], ['r/30=c', 'r/2=b r/30=c'])

  await submit.set({ 'r/1': null, 'r/2': row('b'), 'r/4': row('e') })
  await submit.set({ 'r/2': null, 'r/30': null, 'r/31': row('f'), 'r/5': row('g') })
  equal(
    [formatChanges(await read(prefix)), formatChanges(await read(range))],
    ['r/30=- r/31=f', 'r/2=- r/30=- r/31=f'],
  )
})

test('the first list has each current row once, even if rows change during a slow listing', async ({
  group,
  submit,
}) => {
  await using client = open(group)
  const keys = Array.from({ length: 80 }, (_, index) => `slow/${100 + index}`)
  for (const key of keys) await submit.set({ [key]: row('x'.repeat(streamWindowBytes / 16)) })

  // Nobody reads the stream yet, so its listing stops after a few rows, and a diff has to interrupt it.
  const stream = client.watch.prefix('slow/')
  await stream.start()
  await submit.set({ 'slow/100': null, 'slow/101': row('early'), 'slow/179': row('late') })
  for (let count = 0; count < entriesMax / 2; count++) await submit.choose('')

  const listed = (await read(stream)).map(({ key, after }) => `${key}=${after?.text.slice(0, 5)}`)
  equal(listed.sort(), ['slow/101=early', ...keys.slice(2, -1).map((key) => `${key}=xxxxx`), 'slow/179=late'])

  await submit.set(Object.fromEntries(keys.map((key) => [key, null])))
})

test('a row that moves in an index leaves one watch, and enters another', async ({ group, submit }) => {
  await using client = open(group)

  await submit.set({ seat: row('a', 'ann') })
  const ann = client.watch.owned('ann')
  const bob = client.watch.owned('bob')
  equal([await read(ann), await read(bob)], [[{ key: 'seat', after: { text: 'a' } }], []])

  await submit.set({ seat: row('b', 'bob') })
  equal([formatChanges(await read(ann)), formatChanges(await read(bob))], ['seat=-', 'seat=b'])
})

test('a watch starts over if the state changes its selection', async ({ group, submit }) => {
  await using client = open(group)

  await submit.set({ 'c/1': row('a'), 'c/2': row('b') })
  await submit.choose('c/1')
  let restarts = 0
  const watch = client.watch.chosen(undefined, { onStartOver: () => restarts++ })
  is(formatChanges(await read(watch)), 'c/1=a')

  await submit.choose('c/2')
  equal([formatChanges(await read(watch)), restarts], ['c/1=- c/2=b', 1])
})

test('rows with a limit cannot be watched', async ({ group }) => {
  await using client = open(group)

  const error = await client.watch
    .limited()
    .next()
    .catch((error) => error)

  is(error.code, 'query-failed')
  match(error.message, 'Remove the limit')
})

test('a watch can switch between rows and no rows, but not between rows and a value', async ({
  group,
  submit,
}) => {
  await using client = open(group)
  await submit.set({ 's/1': row('a') })
  const sometimes = client.watch.sometimes()
  const orNone = client.watch.orNone()
  await Promise.all([read(sometimes), read(orNone)])

  await submit.choose('nothing')

  match((await sometimes.next().catch((error) => error)).message, "range({ below: '' })")
  is(formatChanges(await read(orNone)), 's/1=-')
})

test('a function that reads node.state instead of its argument misses no change', async ({
  group,
  submit,
}) => {
  await using client = open(group)
  const rows = client.live.ofNode('n/')
  rows.subscribe(() => {})
  await client.sync()
  const found = client.query.ofNode('n/1', { holdMs: 50_000 })
  await waitUntil(() => evaluated.includes('n/1'))

  await submit.set({ 'n/1': row('a') })
  await waitUntil(() => rows.getSnapshot().value?.has('n/1') === true, 'the watch has the row')

  is(await found, true)
})

/** Returns the events of a watch up to its first position, and that position. */
async function resume(group: Group, name: string, token: string, position?: string) {
  const headers = { authorization: `Bearer ${token}`, ...(position && { 'last-event-id': position }) }
  const { body } = await fetch(`${group.url(2)}/watches/${name}`, { headers })
  let text = ''
  for await (const part of body ?? []) {
    text += Buffer.from(part)
    if (text.includes('event: position')) break
  }

  // An event is represented by the last string in its data, or by its name if it has none.
  const events = [...text.matchAll(/event: (change|value|start-over)\ndata: (?:.*"(\w+)"\}*)?/g)]
  return { events: events.map(([, name, last]) => last ?? name), position: /id: (\S+)/.exec(text)?.[1] }
}

test('a watch that resumes with different claims shows the data for the new claims', async ({
  group,
  submit,
}) => {
  await submit.set({ 'acme/1': row('old'), 'beta/1': row('new') })
  for (const [name, expected] of [
    ['orgText', ['new']],
    ['orgRows', ['start-over', 'new']],
  ] as const) {
    const { events, position } = await resume(group, name, 'acme')

    equal(events, ['old'])
    equal((await resume(group, name, 'acme', position)).events, [])
    equal((await resume(group, name, 'beta', position)).events, expected)
  }
})

test('show reshapes rows, and hides all changes that the caller cannot see', async ({ group, submit }) => {
  await using client = open(group, 'ann')

  await submit.set({ 'shown/1': row('a', 'ann'), 'shown/2': row('b', 'bob'), 'shown/3': row('c', 'bob') })
  const watch = client.watch.shown()
  is(formatChanges(await read(watch)), 'shown/1=A')

  await submit.set({ 'shown/1': row('A', 'ann'), 'shown/2': row('d', 'bob'), 'shown/3': null })
  await submit.set({ 'shown/2': row('d', 'ann') })
  is(formatChanges(await read(watch)), 'shown/2=D')

  await submit.set({ 'shown/1': row('A', 'bob'), 'shown/2': null })
  is(formatChanges(await read(watch)), 'shown/1=- shown/2=-')
})

test('shown rows resume for the same caller, and start over for another', async ({ group, submit }) => {
  await submit.set({ 'shown/4': row('a', 'acme'), 'shown/5': row('b', 'beta') })
  const { position } = await resume(group, 'shown', 'acme')
  await submit.set({ 'shown/6': row('c', 'acme') })

  equal((await resume(group, 'shown', 'acme', position)).events, ['C'])
  equal((await resume(group, 'shown', 'beta', position)).events, ['start-over', 'B'])
})

test('show may read other rows, but only if they change together with the watched row', async ({
  group,
  submit,
}) => {
  await using client = open(group)

  await submit.set({ 'joined/1': row('1'), 'details/joined/1': row('a') })
  const watch = client.watch.joined()
  is(formatChanges(await read(watch)), 'joined/1=a')

  await submit.set({ 'joined/1': row('2'), 'details/joined/1': row('b') })
  is(formatChanges(await read(watch)), 'joined/1=b')

  await submit.set({ 'details/joined/1': row('c') })
  match((await watch.next().catch((error) => error)).message, 'change the row, too')
})

test('an entry wakes only the watches and blocking commands that it affects', async ({ group, submit }) => {
  await using client = open(group)
  const quiet = client.watch.prefix('quiet/')
  const busy = client.watch.prefix('busy/')
  await Promise.all([read(quiet), read(busy)])
  const taken = client.submit.take('task', { holdMs: 50_000 })
  await waitUntil(() => evaluated.includes('task'))

  evaluated.length = 0
  await submit.choose('anything')
  await submit.set({ 'busy/1': row('a') })
  await read(busy)

  equal(evaluated, ['busy/'])

  await submit.set({ task: row('') })
  await taken
})

/** Fills a prefix with far more than a node sends to a client that does not read. */
async function fill(submit: Group['nodes'][number]['replica']['submit'], prefix: string, text: string) {
  for (const part of [1, 2, 3, 4]) {
    const rows = Array.from({ length: 50 }, (_, index) => [
      `${prefix}${part}${index}`,
      row(text.padEnd(6_000)),
    ])
    await submit.set(Object.fromEntries(rows))
  }
}

test('a slow reader gets a consistent initial list, even if the history is trimmed meanwhile', async ({
  group,
  submit,
}) => {
  await fill(submit, 'slow/', 'first')
  using socket = await RawSocket.open(group.url(1))
  const { body } = await socket.begin('/watches/prefix', { token: 'app', body: '"slow/"' })
  let text = ''
  body.on('data', (part) => {
    text += part
  })

  let round = 0
  const isComplete = (): boolean => text.includes('event: position')
  const roundBytes = 80_000

  // Whenever the node has filled the stream's window, change some rows, advance the history by more than an
  // eighth of its length, and let the node send a little more.
  for (; ; round++) {
    await waitUntil(() => isComplete() || text.length >= streamWindowBytes + round * roundBytes)
    if (isComplete()) break

    await submit.set({
      [`slow/1${round}`]: null,
      [`slow/4${round}`]: row(`${round}`),
      [`slow/0${round}`]: row(''),
    })

    for (let left = entriesMax / 8; left > 0; left--) await submit.choose(`${left}`)
    socket.webSocket.send(JSON.stringify(['read', 1, roundBytes]))
  }

  // Replay the received changes. They must add up to the state at the log index in the stream's position.
  const [list = '', index] = text.split(/id: \w+\.\d+\.(\d+)/)
  const rows = new Map()
  for (const [, data] of list.matchAll(/^data: (.*)/gm)) {
    const { key, after } = JSON.parse(data as string)
    if (after === undefined) rows.delete(key)
    else rows.set(key, after)
  }

  // After more than eight rounds, the history no longer has the entry at which the watch started.
  ok(round > 8 && !list.includes('start-over'))
  equal(rows, new Map(group.node(1).replica.history.at(Number(index))?.flags.prefix('slow/')))
})

test('no stalled stream or waiting call keeps an old state alive', async ({ group, submit }) => {
  const { replica } = group.node(1)
  await using client = open(group)
  using socket = await RawSocket.open(group.url(1))
  const stall = (path: string, body?: string) =>
    socket.begin(path, { token: 'app', body: JSON.stringify(body) })

  await Promise.all([stall('/events'), stall('/watches/prefix', 'pinned/')])
  await fill(submit, 'pinned/', 'old')
  await stall('/watches/prefix', 'pinned/')
  const options = { holdMs: 50_000 }
  const waiting = [client.submit.take('never', options), client.query.table('never either', options)]
  await waitUntil(() => ['never', 'never either'].every((key) => evaluated.includes(key)))

  const oldRows = Array.from(replica.state.flags.prefix('pinned/'), ([, oldRow]) => new WeakRef(oldRow))
  await fill(submit, 'pinned/', 'new')
  for (let left = 2 * entriesMax; left > 0; left--) await submit.choose(`${left}`)
  await turn()
  collectGarbage()

  is(oldRows.filter((ref) => ref.deref()).length, 0)

  await submit.set({ never: row(''), 'never either': row('') })
  await Promise.all(waiting)
})

test.run()
