// The web page's State tab in a real browser, for a user-defined service: the allocator in examples/ipam.

import { defineMachine } from '@quorate/core'
import { DevGroup, defineService } from '@quorate/server'
import type { Page } from 'playwright-core'
import { equal, is } from 'uvu/assert'
import { service as v1 } from '../../examples/ipam/v1.ts'
import { service as v2 } from '../../examples/ipam/v2.ts'
import { type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite("a user's service on the web page")

const openAllocator = () => DevGroup.open(v1, { log: null, limits: { deadlineMs: 60_000 } })

async function show({ show }: PageContext, url: string, viewportWidth = 1280): Promise<Page> {
  const page = await show('', { viewport: { width: viewportWidth, height: 800 } })
  await page.goto(url)
  return page
}

const range = { network: '10.0.0', first: 1, last: 9 }

test('forms submit commands, and the tables and timers show the results', async (context) => {
  await using group = await openAllocator()
  const page = await show(context, `${group.url(1)}/#/state`)
  await page.getByText('The table pools is empty').waitFor()
  is(await page.getByLabel('Parts of the service').getByRole('link', { name: 'admin/' }).count(), 0)

  const submit = async (
    command: string,
    fields: Readonly<Record<string, string | number>>,
  ): Promise<void> => {
    await page.getByLabel('Parts of the service').getByRole('link', { name: command }).click()
    await page.getByRole('heading', { name: command }).waitFor()
    for (const [name, text] of Object.entries(fields)) {
      await page.getByLabel(name, { exact: true }).fill(`${text}`)
    }

    await page.getByRole('button', { name: 'Submit' }).click()
  }

  await submit('allocate', { pool: 'lab', owner: 'ann' })
  await page.getByText("There is no pool 'lab'").waitFor()

  await submit('createPool', { name: 'lab', 'range.network': '10.0.0', 'range.first': 1, 'range.last': 9 })
  await page.getByText('has no result').waitFor()

  await submit('allocate', { pool: 'lab', owner: 'ann' })
  await page.getByLabel('Result').getByText('10.0.0.1').waitFor()
  await group.node(2).replica.submit.allocate({ pool: 'lab', owner: '<b>bob</b>' })

  await page.getByRole('link', { name: 'leases' }).click()
  await page.getByRole('option', { name: '<b>bob</b>' }).waitFor()
  await page.getByLabel('Index').selectOption('owner')
  await page.getByLabel('owner starts with').fill('an')
  await page.getByRole('option', { name: 'bob' }).waitFor({ state: 'detached' })
  await page.getByRole('option', { name: '10.0.0.1' }).click()
  await page.locator('.changes').getByText('allocate').waitFor()
  // Dates must not appear in their JSON encoding.
  is(await page.getByText('$date').count(), 0)

  await page.getByRole('link', { name: 'Timers' }).click()
  await page.getByRole('option', { name: /10\.0\.0\.2.*expire/ }).waitFor()
})

test('an effect shows its last error, even on a phone', async (context) => {
  await using group = await openAllocator()
  const { submit } = group.node(1).replica
  await submit.createPool({ name: 'lab', range, webhook: `${group.url(1)}/no-such-hook` })
  await submit.allocate({ pool: 'lab', owner: 'ann', forMs: 100 })

  const page = await show(context, `${group.url(1)}/#/state/ipam/effects`, 390)
  await page.getByRole('option', { name: 'notify' }).click()
  await page.locator('.facts').getByText('responded with 404').waitFor()

  // The content is no wider than the viewport.
  is(await page.evaluate('document.querySelector("main").scrollWidth'), 390)
})

test('during an upgrade, a new node shows the state of the version that the group runs', async (context) => {
  await using group = await openAllocator()
  await group.node(1).replica.submit.createPool({ name: 'lab', range })
  await group.crash(1)
  await group.restart(1, v2)

  const page = await show(context, `${group.url(1)}/#/overview`)
  await page.getByText('version 1').waitFor()
  await page.getByLabel('The service ipam').getByRole('link').click()
  await page.getByRole('option', { name: /lab.*10\.0\.0/ }).waitFor()
})

test('the overview shows halted nodes as halted', async (context) => {
  let calls = 0
  const reducers = {
    differ(state: { value: number }) {
      state.value = ++calls
    },
  }
  const machine = defineMachine({ name: 'buggy', version: 1, initial: () => ({ value: 0 }), reducers })
  await using group = await DevGroup.open(defineService({ machine, setup() {} }), { log: null })
  const page = await show(context, `${group.url(1)}/#/overview`)

  await group.node(1).replica.submit.differ()

  await page.locator('.state.halted').nth(2).waitFor()
  equal(await page.locator('td .state').allTextContents(), ['halted', 'halted', 'halted'])
})

test('a client gets the forms, but not the state', async (context) => {
  await using group = await openAllocator()
  const token = await group.createToken('ann', { role: 'client' })
  const page = await show(context, `${group.url(1)}/#token=${token}`)

  await page.getByRole('link', { name: 'State' }).click()
  await page.getByText('The state is hidden').waitFor()
  equal(await page.getByLabel('Parts of the service').getByRole('heading').allTextContents(), ['Commands'])

  await page.getByRole('link', { name: 'createPool' }).click()
  await page.locator('form').getByText('needs the role operator').waitFor()
  is(await page.getByRole('button', { name: 'Submit' }).isDisabled(), true)
})

suite.run()
