// Tests that the web page stays with a node that the user chose, even if that node is isolated or down.

import { waitUntil } from '@quorate/test-support/wait-until'
import type { Page } from 'playwright-core'
import { is } from 'uvu/assert'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { openTab, type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('a chosen node')

const findSelector = (page: Page) => page.getByLabel('Node that serves this page')
const findChoice = (page: Page) => page.getByRole('region', { name: 'Chosen node' })

async function isolateNode3({ group }: PageContext): Promise<void> {
  group.network.partition([[1, 2], [3]])
  await waitUntil(() => !group.node(3).replica.hasQuorum)
}

suite.after.each(async ({ group }) => {
  group.network.heal()
  await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
})

test('an isolated node stays chosen across a reload, and rejects a write', async (context) => {
  const page = await context.show('new-key')
  await page.getByLabel('Name', { exact: true }).waitFor()
  await isolateNode3(context)

  await findSelector(page).selectOption('3')
  await page.getByText('Nothing can be committed here').waitFor()
  await page.reload()
  await page.getByText('Nothing can be committed here').waitFor()

  await page.getByLabel('Name', { exact: true }).fill('alone')
  await page.getByRole('button', { name: 'Create' }).click()
  await page.locator('main .problem').getByText('majority').waitFor()
  is(await findSelector(page).inputValue(), '3')
  is(context.group.node(1).replica.state.store.keys.size, 0)

  await findChoice(page).getByRole('button', { name: 'Use any node' }).click()
  await page.getByText(/^The page now uses node [12]\.$/).waitFor()
  is(await page.locator('main .problem').count(), 0, "node 3's rejection no longer applies")
  await page.getByRole('button', { name: 'Create' }).click()
  await page.getByText('Created alone.').waitFor()
})

test('the open tab shows the old data of an isolated node once that node is chosen', async (context) => {
  const store = context.group.node(1).replica.part('store')
  await putKey(store, 'color', 'red')
  await context.group.node(3).service.barrier()
  await isolateNode3(context)
  await putKey(store, 'color', 'blue')
  const page = await context.show('keys/color')
  const value = page.getByLabel('Value', { exact: true })
  await value.getByText('blue').waitFor()

  await findSelector(page).selectOption('3')

  await value.getByText('red').waitFor()
})

test('the log drops the entries that a newly chosen node does not have', async (context) => {
  await isolateNode3(context)
  await putKey(context.group.node(1).replica.part('store'), 'missed', '1')
  const page = await context.show('log')
  const missed = page.getByRole('option', { name: 'put missed' })
  await missed.waitFor()

  await findSelector(page).selectOption('3')

  await missed.waitFor({ state: 'detached' })
})

test('the log drops the state after an entry that a newly chosen node does not have', async (context) => {
  const { replica } = context.group.node(1)
  await isolateNode3(context)
  await putKey(replica.part('store'), 'unseen', '1')
  const page = await context.show(`log/${replica.status.applied}`)
  const stateRow = page.locator('.state-row').first()
  await stateRow.waitFor()

  await findSelector(page).selectOption('3')

  await stateRow.waitFor({ state: 'detached' })
})

test("an isolated node's own address shows that node", async (context) => {
  await isolateNode3(context)

  const page = await context.open(`${context.group.url(3)}/#/overview`)

  await findChoice(page).getByText('only node 3').waitFor()
  await openTab(page, 'Events')
  await page.getByRole('heading', { name: 'Since node 3 started' }).waitFor()
})

test('the page says that the chosen node is down, and offers the others', async ({ group, show }) => {
  const page = await show('overview')
  const alert = page.getByRole('alert').filter({ hasText: 'Node 2 does not respond' })
  await findSelector(page).selectOption('2')
  await page.getByText('The page now uses node 2.').waitFor()

  await group.crash(2)
  try {
    await alert.waitFor()
    await page.reload()
    await alert.waitFor()

    await findChoice(page).getByRole('button', { name: 'Use any node' }).click()
    await page.getByText('quorum', { exact: true }).waitFor()
  } finally {
    await group.restart(2)
  }
})

test("if another node responds at the chosen address, the page uses the node's own URL", async ({
  group,
  show,
}) => {
  const page = await show('events')

  // This is what the page stores behind a load balancer that has since moved from node 2 to node 1.
  const homeUrl = `${group.url(1)}/`
  const choice = JSON.stringify({ node: 2, url: homeUrl })
  await page.evaluate(`sessionStorage.setItem('quorate-node ${homeUrl}', '${choice}')`)
  await page.reload()

  await page.getByRole('heading', { name: 'Since node 2 started' }).waitFor()
  await findChoice(page).getByText('only node 2').waitFor()
})

suite.run()
