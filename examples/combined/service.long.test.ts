import { connect, LockClient, StoreClient } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { service } from './service.ts'

test('the clients of the store and of locks work beside that of the own part', async () => {
  await using group = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 } })
  const options = { urls: [group.url(1)], responseTimeoutMs: 60_000 }
  await using shop = connect<typeof service>(options.urls, options)
  await using store = new StoreClient(options)
  await using locks = new LockClient(options)
  await using session = await locks.openSession({ ttlMs: 60_000 })
  await using _ = await session.acquire('invoices')
  await store.put('last', `${await shop.part('invoices').submit.nextNumber()}`)
  is((await shop.part('store').query.get({ key: 'last' }))?.value, '1')
})

test.run()
