// Tests the web page of a group without TLS, as a browser on another host opens it.

import { DevGroup } from '@quorate/server'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import { is } from 'uvu/assert'
import { service } from '../../services/quorate/src/serve.ts'
import { pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('the page over plain HTTP')

test('it logs in with a token, and shows the group', async ({ browser }) => {
  await using group = await DevGroup.open(service, {
    log: null,
    insecure: false,
    allowedHosts: ['node.example'],
  })
  const token = await group.createToken('ann', { role: 'operator' })
  const page = await browser.newPage()
  page.setDefaultTimeout(hangLimitMs)

  await page.goto(`${group.url(1).replace('127.0.0.1', 'node.example')}/#token=${token}`)

  await page.getByText('All nodes are ready').waitFor()
  is(
    await page.getByLabel('Node that serves this page').locator(':checked').textContent(),
    'node 1 (automatic)',
  )
  is(await page.evaluate('isSecureContext'), false)
})

suite.run()
