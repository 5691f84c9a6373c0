// Watchers receive the last value of every key, however slow they are and whatever their replica has missed.

import { setTimeout as sleep } from 'node:timers/promises'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import type { Change } from '../../tour/visitor.ts'
import type { StoreReplica } from '../machine/machine.ts'
import { type Context, openNodes } from './three-nodes.test-support.ts'

const test = suite<Context>('watch')

test.before.each(async (context) => {
  Object.assign(context, await openNodes())
})
test.after.each(({ group }) => group.close())

/** Returns all changes up to a revision of the store. */
async function changesTo(watched: AsyncIterable<Change>, revision: number): Promise<Change[]> {
  const seen: Change[] = []
  for await (const change of watched) {
    if (change.change !== 'current') seen.push(change)
    else if ((change.data.revision ?? 0) >= revision) break
  }
  return seen
}

test('a watcher receives the present keys with its prefix, and then their changes', async ({ visitor }) => {
  await visitor.askQuietly(1, 'PUT /keys/a/1', { value: 'x' })
  const watched = visitor.watch(1, 'a/')
  const first = await watched.next()
  equal(first.value, { change: 'put', data: { key: 'a/1', value: 'x', version: 1 } })
  await visitor.askQuietly(2, 'PUT /keys/b/1', { value: 'not below' })
  await visitor.askQuietly(2, 'PUT /keys/a/2', { value: 'y' })
  await visitor.askQuietly(2, 'DELETE /keys/a/1')
  equal(await changesTo(watched, 4), [
    { change: 'put', data: { key: 'a/2', value: 'y', version: 3 } },
    { change: 'delete', data: { key: 'a/1' } },
  ])
})

test('the headers of a stream keep proxies from buffering it', async ({ group }) => {
  const { headers, body } = await fetch(`${group.url(1)}/watch`)
  await body?.cancel()
  is(headers.get('x-accel-buffering'), 'no')
  match(headers.get('cache-control') ?? '', /no-transform/)
})

test('a slow watcher receives the last value, but not all earlier ones', async ({ visitor }) => {
  const puts = 200
  const watched = visitor.watch(1, '')
  await watched.next()
  const value = 'x'.repeat(65_000)
  for (let i = 1; i <= puts; i++) await visitor.askQuietly(1, 'PUT /keys/big', { value: `${value}${i}` })
  const seen = await changesTo(watched, puts)
  ok(seen.length < puts, `the watcher received ${seen.length} of ${puts} changes`)
  is(seen.at(-1)?.data.version, puts)
})

test('a watcher receives the changes that its replica has missed during a partition', async ({
  group,
  visitor,
}) => {
  await visitor.askQuietly(1, 'PUT /keys/gone', { value: 'x' })
  await visitor.askQuietly(1, 'GET /keys/gone')
  const watched = visitor.watch(1, '')
  await watched.next()
  group.network.partition([[1], [2, 3]])
  await visitor.untilHealthy([2, 3])
  await visitor.askQuietly(2, 'DELETE /keys/gone')
  await visitor.askQuietly(2, 'PUT /keys/new', { value: 'y' })
  group.network.heal()
  const seen = await changesTo(watched, 3)
  // A stream does not always report a short loss of the majority.
  const changes = seen.filter(({ change }) => change !== 'no-quorum')
  equal(changes.map(({ change, data }) => `${change} ${data.key}`).sort(), ['delete gone', 'put new'])
})

test("after `force` has replaced a replica's log, its watchers receive a key's new value, even if the version is the same", async ({
  group,
  visitor,
}) => {
  const [first, second] = [group.node(1).replica, group.node(2).replica]
  const put = ({ submit }: StoreReplica, value: string): Promise<unknown> =>
    submit.put({ key: 'a', value, condition: 'any', ttlMs: null })
  const watched = visitor.watch(2, '')
  const valueOnce = async (value: string): Promise<number | undefined> => {
    for await (const { data } of { [Symbol.asyncIterator]: () => ({ next: () => watched.next() }) })
      if (data.value === value) return data.version
    return undefined
  }
  group.network.partition([[1], [2, 3]])
  await put(second, 'given up')
  const before = await valueOnce('given up')
  while (first.status.obstacle === null) await sleep(5)
  first.force({ missing: [2, 3], voters: [1] })
  await put(first, 'forced')
  group.network.heal()
  is(await valueOnce('forced'), before)
})

test.run()
