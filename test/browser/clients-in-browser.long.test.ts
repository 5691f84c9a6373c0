// The clients for keys, locks and jobs in a real browser.

import type * as Client from '@quorate/client'
import { build } from 'esbuild'
import { equal } from 'uvu/assert'
import { pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('clients in a browser')

/** The name under which the page finds the bundle. */
declare const quorate: typeof Client

async function bundleClient(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: ['@quorate/client'],
    conditions: ['@quorate/source'],
    bundle: true,
    globalName: 'quorate',
    write: false,
  })
  return `${outputFiles[0]?.text}`
}

test('a page uses keys, locks and jobs, although its first node is dead', async ({ group, show }) => {
  const page = await show('', { bypassCSP: true })
  await page.addScriptTag({ content: await bundleClient() })
  await group.crash(3)

  const results = await page.evaluate(
    async (urls) => {
      const controller = new AbortController()
      const store = new quorate.StoreClient({ urls })
      const watch = store.watch('a/', { signal: controller.signal })
      await watch.next()
      // A browser must neither resolve the dots in the key nor strip the value's byte order mark.
      await store.put('a/../b', '\ufeffä')
      const { value: change } = await watch.next()
      const conflict = await store.put('a/../b', '', { condition: 'absent' }).catch(({ code }) => code)

      const locks = new quorate.LockClient({ urls })
      const lock = await (await locks.openSession()).acquire('report')
      const isValid = await locks.validate('report', lock.token)
      await locks.close()

      const jobs = new quorate.JobClient({ urls })
      const missing = await jobs.get('none')
      controller.abort()
      return [change.key, change.value, conflict, isValid, lock.signal.aborted, missing]
    },
    [group.url(3), group.url(2)],
  )

  // The two booleans: the lock's token was valid, and closing the client aborted the lock's signal.
  equal(results, ['a/../b', '\ufeffä', 'revision-mismatch', true, true, null])
})

test('with a relative URL, twenty watches and a query share one WebSocket', async ({ show }) => {
  const page = await show('', { bypassCSP: true })
  await page.addScriptTag({ content: await bundleClient() })
  let sockets = 0
  page.on('websocket', () => sockets++)

  const timeType = await page.evaluate(async () => {
    const client = quorate.connect('/')
    await Promise.all(Array.from({ length: 20 }, () => client.admin.watch.timeline().start()))
    return typeof (await client.admin.query.time()).nowMs
  })

  equal([timeType, sockets], ['number', 1])
})

test('the page makes its calls on a WebSocket, under its own security policy', async ({ show }) => {
  const page = await show('')
  const posts: string[] = []
  page.on('request', (request) => request.method() === 'POST' && posts.push(request.url()))
  const eventReceived = new Promise((resolve) =>
    page.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => payload.includes('event: ') && resolve(null)),
    ),
  )

  await page.reload()
  await eventReceived

  equal(posts, [])
})

suite.run()
