// Tests watches and events through `connect`, while connections and nodes fail.

import { type Connection, connect, ServiceError } from '@quorate/client'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup } from '../../node/dev-group.ts'
import { notes } from '../notes.test-support.ts'

type Group = DevGroup<typeof notes.machine>

interface Context {
  group: Group
  client: Connection<typeof notes>

  /** Submits through node 3, which no test disturbs. */
  submit: Group['nodes'][number]['replica']['submit']
}

const test = suite<Context>('watches')

const entriesMax = 32

test.before.each(async (context) => {
  const group = await DevGroup.open(notes, {
    log: null,
    limits: patientLimits,
    history: { entriesMax },
    optionsOf: () => ({ storage: undefined }),
  })

  const client = connect<typeof notes>(
    [1, 2, 3].map((nodeid) => group.url(nodeid)),
    { responseTimeoutMs: 60_000 },
  )
  Object.assign(context, { group, client, submit: group.node(3).replica.submit })
})

test.after.each(async ({ group, client }) => {
  await client.close()
  await group.close()
})

async function take<T>(items: AsyncIterator<T>, count: number): Promise<T[]> {
  const taken: T[] = []
  while (taken.length < count) taken.push((await items.next()).value)
  return taken
}

const takeChanges = async <T>(lists: AsyncIterator<readonly T[]>, count: number): Promise<T[]> =>
  (await take(lists, count)).flat()

/** Drops all connections. The client only notices when its caller asks for the next item. */
function disconnect({ nodes }: Group): void {
  for (const { app } of nodes) app.server.closeAllConnections()
}

test('a watch yields the current rows and then their changes, with missed changes in one batch', async ({
  group,
  client,
  submit,
}) => {
  await submit.put({ key: 'a', value: new Date(1) })
  const watch = client.watch.notes(undefined, { onStartOver: () => ok(false) })
  equal(await takeChanges(watch, 1), [{ key: 'a', after: new Date(1) }])

  await group.crash(1)
  for (const value of [1, 2]) await submit.put({ key: 'b', value })
  await submit.count()
  await submit.remove('a')
  equal(await takeChanges(watch, 1), [
    { key: 'a', after: undefined },
    { key: 'b', after: 2 },
  ])
})

test('a value watch yields only changed values, even after it resumes', async ({ group, client, submit }) => {
  const watch = client.watch.keys('a')

  equal(await take(watch, 1), [[]])

  disconnect(group)
  for (const key of ['b', 'a1', 'a1', 'b', 'a2']) await submit.put({ key, value: Math.random() })
  equal(await take(watch, 1), [['a1', 'a2']])
})

test('if no node has the missed entries, the watch says so, and yields the missed deletions first', async ({
  group,
  client,
  submit,
}) => {
  for (const key of ['a', 'b']) await submit.put({ key, value: 1 })
  let restarts = 0
  const watch = client.watch.notes(undefined, { onStartOver: () => restarts++ })
  await take(watch, 1)

  disconnect(group)
  await submit.remove('b')
  for (let left = entriesMax; left > 0; left--) await submit.count()

  equal(
    [await takeChanges(watch, 1), restarts],
    [
      [
        { key: 'b', after: undefined },
        { key: 'a', after: 1 },
      ],
      1,
    ],
  )
})

test('an event stream skips a node whose history is too short', async ({ group, client, submit }) => {
  const events = client.events()
  await events.start()

  disconnect(group)
  await submit.put({ key: 'a', value: 2 })

  // Node 2 pretends that its history starts long after the stream's position.
  Object.defineProperty(group.node(2).replica, 'history', {
    value: { id: group.node(3).replica.history.id, first: 1e6, last: 1e6 },
  })

  equal(await take(events, 1), [{ put: 'a' }])
})

test('a position is invalid in another group, even if that group has an entry with the same index', async ({
  group,
  client,
  submit,
}) => {
  await submit.put({ key: 'old', value: 1 })
  let restarts = 0
  const watch = client.watch.notes(undefined, { onStartOver: () => restarts++ })
  await take(watch, 1)

  for (const nodeid of [1, 2, 3]) await group.crash(nodeid)
  await Promise.all([1, 2, 3].map((nodeid) => group.restart(nodeid)))

  // The nodes have no disks, so they formed a new group. These commands take its log past the old position.
  for (const value of [1, 2, 3, 4, 5, 6, 7, 8, 9]) {
    await group.node(1).replica.submit.put({ key: 'new', value })
  }

  equal(
    [await takeChanges(watch, 1), restarts],
    [
      [
        { key: 'old', after: undefined },
        { key: 'new', after: 9 },
      ],
      1,
    ],
  )
})

test('events resume without a gap, or else the iteration fails', async ({ group, client, submit }) => {
  const events = client.events()
  await events.start()

  disconnect(group)
  for (const key of ['a', 'b']) await submit.put({ key, value: 1 })
  equal(await take(events, 2), [{ put: 'a' }, { put: 'b' }])

  disconnect(group)
  for (let left = 2 * entriesMax; left > 0; left--) await submit.count()
  is(await events.next().catch(({ code }) => code), 'too-old')
})

test('a watch whose function throws fails with an error, and the node keeps running', async ({
  client,
  submit,
}) => {
  const watch = client.watch.fragile()

  equal(await take(watch, 1), [0])

  await submit.put({ key: 'poison', value: 1 })
  const error = await watch.next().catch((error) => error)
  ok(error instanceof ServiceError)
  is(error.code, 'query-failed')

  is(
    await client.watch
      .eventual()
      .next()
      .catch(({ code }) => code),
    'query-async',
  )
  is(await client.query.size(), 1)
})

test('a large table arrives in parts', async ({ client, submit }) => {
  await Promise.all(
    Array.from({ length: 300 }, (_, index) =>
      submit.put({ key: `${1000 + index}`, value: 'x'.repeat(1000) }),
    ),
  )

  const changes = await takeChanges(client.watch.notes(), 1)

  equal(
    changes.map(({ key }) => Number(key) - 1000),
    [...Array(300).keys()],
  )
})

test('an abort signal cancels a watch', async ({ client }) => {
  const stop = new AbortController()
  const watch = client.watch.keys('', { signal: stop.signal })
  await take(watch, 1)

  const waiting = watch.next()
  stop.abort('enough')

  is(await waiting.catch((reason) => reason), 'enough')
})

test.run()
