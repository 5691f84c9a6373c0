// Web page tests, as a user writes them. They run unchanged in the jsdom environments of jest and vitest.
//
// Jest resolves imports as for a browser, but has neither `fetch` nor `TextEncoder`. Vitest resolves them as
// for Node.js, but replaces globals such as `Uint8Array`.

import { Buffer } from 'node:buffer'
import { connect, JobClient, LockClient, StoreClient } from '@quorate/client'
import { Lease } from '@quorate/lease'

const { test, expect } = globalThis

/** The first URL is that of a dead node. */
const { entryPoints, ...connection } = JSON.parse(process.env.QUORATE_TEST)
const options = { ...connection, responseTimeoutMs: 60_000, deadlineMs: 60_000 }

test.each(entryPoints)('%s can be imported', async (name) => {
  expect(navigator.userAgent).toContain('jsdom')
  expect(Object.keys(await import(name))).not.toHaveLength(0)
})

test('a lease is cancelled by its signal', () => {
  const stop = new AbortController()
  const lease = new Lease({ within: [new Lease({ signal: stop.signal })] })

  stop.abort()

  expect(lease.signal.aborted).toBe(true)
})

test('a connection has queries and live values', async () => {
  const { urls, ...rest } = options
  const client = connect(urls, rest)
  expect((await client.admin.query.time()).nowMs).toBeGreaterThan(0)

  const live = client.admin.live.timeline()
  await new Promise((resolve) => live.subscribe(resolve))
  expect(live.getSnapshot()).toMatchObject({ isLive: true, error: undefined })

  await client.close()
})

test('a watch of keys delivers more than one window of multi-byte characters', async () => {
  const store = new StoreClient(options)
  const watch = store.watch('text/')
  await watch.next()

  const value = 'aä€😀'.repeat(5_000)
  for (let count = 0; count < 40; count++) {
    await store.put('text/a', value)
    expect((await watch.next()).value.value).toBe(value)
    await watch.next()
  }

  await watch.return()
  await store.close()
})

test('keys take the bytes of any realm, and can be tracked', async () => {
  const store = new StoreClient(options)
  await store.put('bytes/a', Uint8Array.of(255))
  await store.put('bytes/b', Buffer.of(254))

  const { entries } = await store.track({ prefix: 'bytes/' }, () => {})
  expect(entries.map(({ value }) => [...value])).toEqual([[255], [254]])

  await store.close()
})

test('a large input needs fetch, and says so', async () => {
  const store = new StoreClient(options)

  const put = store.put('large', 'a'.repeat(100_000))
  if (typeof fetch === 'function') await put
  else await expect(put).rejects.toThrow('jest-fixed-jsdom')

  await store.close()
})

test('a lock is acquired, watched and released', async () => {
  const locks = new LockClient(options)
  const { signal } = new AbortController()
  const lock = await (await locks.openSession()).acquire('report', { signal })

  const watch = locks.watch('report', { signal })
  expect((await watch.next()).value.holders).toHaveLength(1)
  await watch.return()

  await lock.release()
  expect(await locks.validate('report', lock.token)).toBe(false)

  await locks.close()
})

test('a handler runs a job', async () => {
  const jobs = new JobClient(options)
  const stop = new AbortController()
  await jobs.put('greet', { handler: 'greet' })
  const working = jobs.work({ greet: () => 'hello' }, { signal: stop.signal })

  const [run] = await jobs.run('greet')
  for await (const _ of jobs.follow(run));
  expect(JSON.stringify(await jobs.getRun(run))).toContain('"succeeded"')

  stop.abort()
  await working
  await jobs.close()
})
