// Tests what the page of `npm start` shows and advises while nodes are isolated, down or wiped.

import { spawn } from 'node:child_process'
import type { Page } from 'playwright-core'
import { equal, is, match, not } from 'uvu/assert'
import { type BrowserSuiteContext, browserSuite, openTab } from './page.test-support.ts'
import {
  findColumn,
  press,
  startPlayground,
  waitForAgreement,
  waitForCondition,
  waitForPlayground,
} from './playground.test-support.ts'

const { suite, test } = browserSuite('the playground')

function playgroundTest(name: string, play: (page: Page) => Promise<void>): void {
  test(name, async ({ open }: BrowserSuiteContext) => {
    await using playground = await startPlayground()
    const page = await open(playground.address)
    await page.getByLabel('Slow motion').uncheck()
    await waitForAgreement(page)

    await play(page)
  })
}

const findAdvice = (page: Page) => page.getByRole('status', { name: 'State of the group' })

playgroundTest('the majority commits a write, and an isolated node rejects it', async (page) => {
  await press(page, 3, 'Isolate')
  await findAdvice(page).getByText('Nodes 1 and 2 are a majority').waitFor()

  await press(page, 3, 'Write')
  await press(page, 2, 'Write')

  await findColumn(page, 2).getByText('Committed', { exact: false }).waitFor()
  await findColumn(page, 1).getByText('put written-at/node-2').waitFor()
  await findColumn(page, 3)
    .getByText(/Rejected.*majority/)
    .waitFor()

  await press(page, 3, 'Reconnect')
  await waitForAgreement(page)
  is(await page.getByText('Rejected').count(), 0)
  is(await page.getByText('put written-at/node-3').count(), 0)
})

playgroundTest(
  'a wiped node and one other node have no majority, and the advice repairs that',
  async (page) => {
    await press(page, 3, 'Wipe')
    await press(page, 1, 'Crash')
    await press(page, 3, 'Restart')

    await waitForCondition(page, 2, 'no majority')
    await waitForCondition(page, 3, 'no majority')
    await findAdvice(page)
      .getByText(/Node 3 has lost its disk.*Restart node 1\./)
      .waitFor()
    await page.getByRole('img', { name: 'No majority' }).waitFor()

    await openTab(page, 'Events')
    await page.locator('main').getByText('Nothing can be committed here').first().waitFor()
    not.match(`${await page.locator('#page').textContent()}`, /quorate recover|mount/)

    await openTab(page, 'Playground')
    await press(page, 1, 'Restart')
    await waitForAgreement(page)
  },
)

playgroundTest('if only a wiped node runs, the page passes on its response', async (page) => {
  await press(page, 3, 'Wipe')
  for (const node of [1, 2]) await press(page, node, 'Crash')
  await press(page, 3, 'Restart')
  await waitForCondition(page, 3, 'no majority')

  await openTab(page, 'Overview')

  const alert = page.locator('header').getByRole('alert').filter({ hasText: 'has no majority' })
  await alert.waitFor()
  match(`${await alert.textContent()}`, 'Playground')
})

playgroundTest('an error disappears with its cause', async (page) => {
  const error = findColumn(page, 2).getByRole('alert')
  await press(page, 1, 'Crash')
  await press(page, 2, 'Wipe')
  await error.getByText('Bring node 1 back first').waitFor()

  await press(page, 1, 'Restart')
  await waitForAgreement(page)

  is(await error.count(), 0)
})

playgroundTest('the CMAP form says why a value has no effect', async (page) => {
  const form = page.getByRole('form', { name: 'CMAP' })
  const set = async (node: string, value: string): Promise<void> => {
    await form.getByLabel('Node').selectOption(node)
    await form.getByLabel('Value').fill(value)
    await form.getByRole('button', { name: 'Set' }).click()
  }

  await set('1', '0')
  await form
    .getByRole('alert')
    .getByText(/Node 1 ignores.*Too small/)
    .waitFor()

  await press(page, 3, 'Isolate')
  await findColumn(page, 3)
    .getByText(/\d+ behind/)
    .waitFor()
  await set('3', '700000')
  await form.getByText('Node 3 has no majority').waitFor()
})

playgroundTest('slow motion stays off after a visit to another tab, and after a reload', async (page) => {
  await openTab(page, 'Events')
  await page.locator('.events').waitFor()
  await openTab(page, 'Playground')
  is(await page.getByLabel('Slow motion').isChecked(), false)

  await page.reload()
  is(await page.getByLabel('Slow motion').isChecked(), false)
})

playgroundTest('Write works while the chosen node is down, even after a reload', async (page) => {
  await page.getByLabel('Node that serves this page').selectOption('3')
  await press(page, 3, 'Crash')
  await waitForCondition(page, 3, 'crashed')
  await page.reload()

  await press(page, 1, 'Write')

  await findColumn(page, 1).getByText('Committed: a majority').waitFor()
})

playgroundTest('no hint names corosync.conf, which the playground does not have', async (page) => {
  const texts: (string | null)[] = []
  await page.getByRole('form', { name: 'CMAP' }).getByLabel('Value').fill('0')
  await page.keyboard.press('Enter')

  for (const [tab, text] of [
    ['Overview', 'is not used'],
    ['Settings', 'A change applies to node 1 only'],
  ] as const) {
    await openTab(page, tab)
    await page.locator('main').getByText(text).first().waitFor()
    texts.push(await page.locator('#page').textContent())
  }

  equal(texts.join().match(/[^.]*corosync\.conf/g), null)
})

playgroundTest('a phone shows all tabs, and each log entry in full', async (page) => {
  await page.setViewportSize({ width: 360, height: 740 })
  await press(page, 1, 'Write')
  await findColumn(page, 3).getByText('put written-at/node-1').waitFor()

  const cutTexts = await page
    .locator('.bar nav, .entries li')
    .evaluateAll((elements) =>
      elements
        .filter((element) => element.scrollWidth > element.clientWidth)
        .map(({ textContent }) => textContent),
    )

  equal(cutTexts, [])
})

test("the playground of a user's service sends that service's commands to one node", async ({ open }) => {
  const args = [...process.execArgv, 'examples/ipam/main.ts', '--dev', '--port', '0']
  await using playground = await waitForPlayground(spawn(process.execPath, args))
  const page = await open(playground.address)
  await waitForAgreement(page)
  await press(page, 3, 'Isolate')

  await press(page, 3, 'Send a command')
  await page.getByLabel('Parts of the service').getByRole('link', { name: 'allocate' }).click()
  await page.getByLabel('pool', { exact: true }).fill('lab')
  await page.getByLabel('owner', { exact: true }).fill('ann')
  await page.getByRole('button', { name: 'Submit' }).click()

  await page.locator('main').getByText('This node has no majority').waitFor()
})

suite.run()
