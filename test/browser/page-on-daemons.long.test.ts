// Tests the page of `npm start -- --corosync`, whose nodes run on real Corosync daemons.

import { clusterUnavailable } from '@quorate/testkit'
import { is } from 'uvu/assert'
import { browserSuite, openTab } from './page.test-support.ts'
import { press, startPlayground, waitForAgreement, waitForCondition } from './playground.test-support.ts'

const { suite, test } = browserSuite('the page on real daemons')

const obstacle = clusterUnavailable()
if (obstacle !== null) console.log(`Tests on real Corosync daemons are skipped. ${obstacle}`)
const onDaemons = obstacle === null ? test : suite.skip

onDaemons('the page fails over again and again, and lets the user choose each node', async ({ open }) => {
  await using playground = await startPlayground('--corosync')
  const page = await open(playground.address)
  const selector = page.getByLabel('Node that serves this page')
  await page.getByLabel('Slow motion').uncheck()

  for (const node of [1, 2, 3]) {
    await waitForAgreement(page)
    await press(page, node, 'Crash')
    await waitForCondition(page, node, 'crashed')

    await openTab(page, 'Overview')
    await page.getByRole('alert').getByText(`Node ${node} has not reported`).waitFor()

    await openTab(page, 'Playground')
    await press(page, node, 'Restart')
  }

  await waitForAgreement(page)
  is(await selector.locator('option:disabled').count(), 0)

  await selector.selectOption('3')
  await openTab(page, 'Events')
  await page.getByRole('heading', { name: 'Since node 3 started' }).waitFor()
})

suite.run()
