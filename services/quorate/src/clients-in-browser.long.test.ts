// The clients for keys, locks and jobs in a real browser.

import type * as Client from '@quorate/client'
import { build } from 'esbuild'
import { equal } from 'uvu/assert'
import { pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('clients in a browser')

/** The name under which the page finds the bundle. */
declare const quorate: typeof Client

test('a page uses keys, locks and jobs, although its first node is dead', async ({ group, show }) => {
  const { outputFiles } = await build({
    entryPoints: ['@quorate/client'],
    conditions: ['@quorate/source'],
    bundle: true,
    globalName: 'quorate',
    write: false,
  })
  const page = await show('', { bypassCSP: true })
  await page.addScriptTag({ content: `${outputFiles[0]?.text}` })
  await group.crash(3)
  const seen = await page.evaluate(
    async (urls) => {
      const end = new AbortController()
      const store = new quorate.StoreClient({ urls })
      const watch = store.watch('a/', end.signal)
      await watch.next()
      await store.put('a/../b', '\ufeffä')
      const { value: change } = await watch.next()
      const conflict = await store.put('a/../b', '', { condition: 'absent' }).catch(({ code }) => code)

      const locks = new quorate.LockClient({ urls })
      const lock = await (await locks.openSession()).acquire('report')
      const isValid = await locks.validate('report', lock.token)
      await locks.close()

      const jobs = new quorate.JobClient({ urls })
      const missing = await jobs.get('none')
      end.abort()
      return [change.key, change.value, conflict, isValid, lock.signal.aborted, missing]
    },
    [group.url(3), group.url(2)],
  )
  equal(seen, ['a/../b', '\ufeffä', 'revision-mismatch', true, true, null])
})

suite.run()
