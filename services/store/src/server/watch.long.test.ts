// Watchers receive every change, however slow they are and whatever their replica has missed.

import type { KeyChange } from '@quorate/client'
import { MemoryDisk, recover } from '@quorate/core'
import { asJson, type WatchedChange } from '@quorate/test-support/store-visitor'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import type { StoreReplica } from '../machine/machine.ts'
import { type Context, openNodes } from './three-nodes.test-support.ts'
import { Watches } from './watches.ts'

const test = suite<Context>('watch')

test.before.each(async (context) => {
  Object.assign(context, await openNodes())
})

test.after.each(({ group }) => group.close())

function openStream(url: string, input: object = {}): Promise<Response> {
  const { value, headers } = asJson(input)
  return fetch(`${url}/watches/store/changes`, { method: 'POST', headers, body: value })
}

/** Returns all changes up to a revision of the store. */
async function changesUpTo(
  watched: AsyncIterable<WatchedChange>,
  revision: number,
): Promise<WatchedChange[]> {
  const seen: WatchedChange[] = []
  for await (const change of watched) {
    if (change.change !== 'current') seen.push(change)
    else if ((change.data.revision ?? 0) >= revision) break
  }
  return seen
}

test('a watcher receives the current keys under its prefix, and then their changes', async ({ visitor }) => {
  await visitor.ask(1, 'PUT /keys/a/1', { value: 'x' })
  const watched = visitor.watch(1, 'a/')
  const first = await watched.next()
  equal(first.value, { change: 'put', data: { key: 'a/1', value: 'x', revision: 2 } })

  await visitor.ask(2, 'PUT /keys/b/1', { value: 'not below' })
  await visitor.ask(2, 'PUT /keys/a/2', { value: 'y' })
  await visitor.ask(2, 'DELETE /keys/a/1')
  equal(await changesUpTo(watched, 5), [
    { change: 'put', data: { key: 'a/2', value: 'y', revision: 4 } },
    { change: 'delete', data: { key: 'a/1', revision: 5 } },
  ])
})

test('the current keys arrive in batches from a single revision, and a transaction arrives whole', async ({
  group,
  visitor,
}) => {
  const keys = Array.from({ length: 10 }, (_, key) => ({ key: `${key}`, value: '.'.repeat(40_000) }))
  const putAll = () => visitor.ask(1, 'POST /commands/store/putAll', asJson({ keys }))

  await putAll()
  const { body } = await openStream(group.url(1))
  await putAll()

  let text = ''
  for await (const part of body ?? []) {
    text += Buffer.from(part)
    if (text.includes('"revision":3}]\n')) break
  }

  const values = [...text.matchAll(/^data: (\[.*)/gm)].map(([, json]) => JSON.parse(`${json}`) as KeyChange[])
  const revisions = values.map((changes) =>
    changes.flatMap((change) => (change.type === 'put' ? change.revision : [])).join(''),
  )

  // Each string is one batch, with the revision of each key as a digit. The current keys come in pairs,
  // because a batch is closed at 64 KiB, while the second transaction has all ten keys in one batch.
  equal(revisions.filter(Boolean), [...Array(5).fill('22'), '3'.repeat(10)])
})

test('a previous value comes from the preceding revision, however often a transaction changed the key', async ({
  group,
}) => {
  const { replica } = group.node(1)
  const put = (text: string) =>
    ({ type: 'put', key: 'a', value: Buffer.from(text), lease: null, withPrevious: false }) as const
  const remove = { type: 'delete', range: { from: 'a' }, withPrevious: false } as const
  const caller = { name: 'ann', hasShare: false }

  for (const success of [[put('old')], [remove, put('new'), remove]]) {
    await replica.submit.transact({ comparisons: [], success, failure: [], caller })
  }

  const watches = new Watches(group.node(1).service)
  const update = watches.open({ ranges: [{ from: 'a' }], from: 3, withPrevious: true, wake() {} }).next()
  watches.close()

  ok(update?.type === 'events')

  // Both deletions refer to the value from revision 2. The put creates the key, so it has no previous value.
  equal(
    update.events.map(({ before }) => before?.modRevision),
    [2, undefined, 2],
  )
})

test('the headers of a stream keep proxies from buffering it', async ({ group }) => {
  const { headers, body } = await openStream(group.url(1))

  await body?.cancel()

  is(headers.get('x-accel-buffering'), 'no')
  match(headers.get('cache-control') ?? '', /no-transform/)
})

test('a slow watcher receives every value, in order', async ({ visitor }) => {
  const revisions = Array.from({ length: 100 }, (_, index) => index + 2)
  const watched = visitor.watch(1, '')
  await watched.next()

  for (const _ of revisions) await visitor.ask(1, 'PUT /keys/big', { value: 'x'.repeat(100_000) })

  equal(
    (await changesUpTo(watched, 101)).map(({ data }) => data.revision),
    revisions,
  )
})

test('a watch can resume after any revision that is not compacted', async ({ group, visitor }) => {
  for (const value of 'abc') await visitor.ask(1, 'PUT /keys/a', { value })
  await group.node(1).replica.submit.compact({ revision: 3 })

  const watchAfter = async (after: number): Promise<string> => {
    const { status, body } = await openStream(group.url(2), { after })
    let text = ''
    for await (const part of body ?? []) {
      text += Buffer.from(part)
      if (text.includes('current')) break
    }

    return `${status} ${[...text.matchAll(/"value":"(.)"/g)].map(([, value]) => value)}`
  }

  // The values have revisions 2 to 4. Resuming after 1 needs a compacted revision, and 5 is in the future.
  equal(await Promise.all([1, 2, 3, 4, 5].map(watchAfter)), ['410 ', '200 b,c', '200 c', '200 ', '400 '])
})

test('a watcher receives the changes that its replica missed during a partition', async ({
  group,
  visitor,
}) => {
  await visitor.ask(1, 'PUT /keys/gone', { value: 'x' })
  await visitor.ask(1, 'GET /keys/gone')
  const watched = visitor.watch(1, '')
  await watched.next()

  group.network.partition([[1], [2, 3]])
  await visitor.untilHealthy([2, 3])
  await visitor.ask(2, 'DELETE /keys/gone')
  await visitor.ask(2, 'PUT /keys/new', { value: 'y' })
  group.network.heal()
  const seen = await changesUpTo(watched, 4)

  // A stream does not always report a short loss of the majority.
  const changes = seen.filter(({ change }) => change !== 'no-quorum')
  equal(changes.map(({ change, data }) => `${change} ${data.key}`).sort(), ['delete gone', 'put new'])
})

test('after a recovery, no revision is reused, and every watch must start over', async () => {
  const disk = new MemoryDisk()
  const { group, visitor } = await openNodes({
    optionsOf: (nodeid) => (nodeid === 1 ? { storage: disk.open() } : {}),
  })
  await using _closing = { [Symbol.asyncDispose]: () => group.close() }

  const second = group.node(2).replica
  const caller = { name: 'ann', hasShare: false }
  const put = ({ submit }: StoreReplica) =>
    submit.put({ key: 'a', value: Buffer.from('x'), condition: 'any', ttlMs: null, caller })

  const { body } = await openStream(group.url(2))
  ok(body !== null)

  const parts = body.pipeThrough(new TextDecoderStream())
  group.network.partition([[1], [2, 3]])
  const lost = await put(second)
  for await (const part of parts.values({ preventCancel: true })) if (part.includes('"type":"put"')) break

  await group.crash(1)
  await recover(disk.open())
  await group.restart(1)
  ok((await put(group.node(1).replica)).revision > lost.revision + 1e9)

  // The replaced node pauses its stream like any node without a majority (C1.8), and never sends the new value.
  group.network.heal()
  await waitUntil(() => second.status.obstacle?.reason === 'replaced')
  let lastEvents = ''
  for await (const part of parts.values({ preventCancel: true })) {
    lastEvents += part
    if (lastEvents.includes('no-quorum')) break
  }
  is(lastEvents.includes('"type":"put"'), false)
  await parts.cancel()

  is((await visitor.ask(1, 'POST /watches/store/changes', asJson({ after: lost.revision }))).status, 410)
})

test.run()
