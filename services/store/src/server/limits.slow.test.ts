// The store's errors and problems name the limits that really apply.

import { StoreClient } from '@quorate/client'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { type Context, openNodes } from './three-nodes.test-support.ts'

const test = suite<Context>('limits')

test.before.each(async (context) => {
  Object.assign(context, await openNodes())
})

test.after.each(({ group }) => group.close())

test('a value that is too large is told the current limit, however large it is', async ({ group }) => {
  await using client = new StoreClient({ urls: [group.url(1)], responseTimeoutMs: 60_000 })

  for (const bytesMax of [1_572_864, 1_000]) {
    await group.node(1).service.settings.change('requestBytesMax', bytesMax, 'ann')
    const limit = new RegExp(`at most ${bytesMax} bytes`)

    for (const bytes of [bytesMax + 1, 10_000_000, 20_000_000]) {
      const value = 'x'.repeat(bytes)

      match(`${await client.put('a', value).catch(String)}`, limit)
      match(`${await client.putAll([{ key: 'a', value }]).catch(String)}`, limit)

      const response = await fetch(`${group.url(1)}/keys/a`, { method: 'PUT', body: value })
      is(response.status, 413)
      match(await response.text(), limit)
    }
  }
})

test("etcd's gateway gives etcd's error for a request that is too large, however large it is", async ({
  group,
}) => {
  for (const bytes of [3_000_000, 20_000_000]) {
    const body = JSON.stringify({ key: 'YQ==', value: 'A'.repeat(bytes) })
    const response = await fetch(`${group.url(1)}/v3/kv/put`, { method: 'POST', body })

    match(await response.text(), 'etcdserver: request is too large')
  }
})

test('only an identity that has a share is reported for filling it', async ({ group }) => {
  const { service, timeline } = group.node(1)
  await service.settings.change('bytesPerClientMax', 1_000, 'ann')
  await group.createToken('admin', { role: 'operator', token: 'admin' })
  await group.createToken('shop', { role: 'client', token: 'shop' })

  // The client without a token is an unrestricted operator, too.
  for (const token of [undefined, 'admin', 'shop']) {
    await using client = new StoreClient({ urls: [group.url(1)], token, responseTimeoutMs: 60_000 })
    await client.put(`${token}`, 'x'.repeat(2_000))
  }

  const listFull = () =>
    timeline
      .since(0)
      .filter(({ facts }) => facts?.['code'] === 'share-full')
      .map(({ message }) => /'(.*?)'/.exec(message)?.[1])
  await waitUntil(() => listFull().includes('shop'))
  equal(listFull(), ['shop'])
})

test.run()
