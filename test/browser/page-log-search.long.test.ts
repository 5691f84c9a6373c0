// The Log tab in a real browser: it finds the entries of a key, and tells who changed what.

import { StoreClient } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import type { Page } from 'playwright-core'
import { is, match, not } from 'uvu/assert'
import { service as allocator } from '../../examples/ipam/v1.ts'
import { overHttp, type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('searches in the log of the web page')

const findRows = (page: Page) => page.getByRole('listbox').getByRole('option')

async function connectAs({ group }: PageContext, name: string): Promise<StoreClient> {
  const token = await group.createToken(name, { role: 'client' })
  return new StoreClient({ urls: [group.url(1)], token, deadlineMs: hangLimitMs })
}

/** Filters the log, and waits until it shows exactly these lines. */
async function expectLines(page: Page, filter: string, expected: readonly string[]): Promise<void> {
  await page.getByPlaceholder('Filter').fill(filter)

  let lines: string[] = []
  const showsExpected = async (): Promise<boolean> => {
    lines = await findRows(page).locator('.name').allTextContents()
    return lines.join('\n') === expected.join('\n')
  }
  await waitUntil(showsExpected, () => `'${filter}' finds ${JSON.stringify(lines)}`)
}

test('the filter finds accented keys, and the words that the list shows', async (context) => {
  await using store = await connectAs(context, 'ann')
  await store.put('shop/café', 'crème')
  const page = await context.show('log')
  const first = 'put shop/café = crème by ann'

  for (const filter of ['café', 'crème', 'by ann', 'put shop', 'CAFÉ', 'By Ann']) {
    await expectLines(page, 'no such text', [])
    await expectLines(page, filter, [first])
  }

  // An entry that arrives later is filtered in the same way.
  await store.put('shop/thé', 'vert')
  await expectLines(page, 'put shop', ['put shop/thé = vert by ann', first])
})

test('the input of an entry shows its key and a long value as text', async (context) => {
  await using store = await connectAs(context, 'bea')
  await store.put('menü', 'Grüße '.repeat(500))
  const page = await context.show('log')

  await findRows(page).filter({ hasText: 'menü' }).click()
  await page.locator('.record summary').click()

  const input = (await page.locator('.record pre').first().textContent()) ?? ''
  match(input, '"key": "menü"')
  match(input, '"value": "Grüße Grüße ')
  not.match(input, '\ufffd')
})

test('the filter finds a key in a long import and in a deletion by prefix', async ({ group, show }) => {
  const store = group.node(1).replica.part('store')
  const { submit } = store.with({ caller: { name: 'cem', role: 'operator' } })
  const caller = { name: 'cem', hasShare: false }
  const revisions = { createRevision: 1, modRevision: 1, version: 1, lease: null }
  const keys = Array.from({ length: 200 }, (_, n) => ({
    key: `bulk/${n}`,
    value: Buffer.from('x'),
    ...revisions,
  }))
  await submit.deleteFirst({ range: { from: 'm', below: 'z' }, caller })
  const page = await show('log')
  await expectLines(page, 'bulk/199', [])

  await submit.import({ revision: 1, leaseOwner: 'cem', leases: [], keys, caller })
  await submit.deleteFirst({ range: { from: 'bulk/', below: 'bulk0' }, caller })

  await expectLines(page, 'bulk/199', ['deleteFirst bulk/… by cem', 'import keys of revision 1 by cem'])
  await page.getByText('do not name their keys').waitFor()
})

test('a key in the state shows its value after that entry, and its author', async (context) => {
  await using store = await connectAs(context, 'dana')
  const indexes: number[] = []
  const recordIndex = () => indexes.push(context.group.node(1).replica.status.applied)
  await store.put('grüße', 'Héllo').then(recordIndex)
  await store.put('grüße', 'Goodbye '.repeat(100)).then(recordIndex)
  await store.delete('grüße').then(recordIndex)
  const page = await context.show(`log/${indexes[0]}/store/keys/none`)
  const part = page.locator('.part')

  await page.getByRole('treeitem', { name: 'grüße' }).click()
  await part.getByText('Written by dana').waitFor()
  is(await part.locator('pre').textContent(), 'Héllo')

  await page.getByRole('slider').fill(`${indexes[1]}`)
  await part.getByText('Goodbye Goodbye').waitFor()

  await page.getByRole('slider').fill(`${indexes[2]}`)
  await part.getByText('did not exist after this entry').waitFor()
})

test('a search says where the log starts, and has no result until it has got there', async ({ show }) => {
  const page = await show('overview', overHttp)
  const searched = Promise.withResolvers<void>()
  await page.route('**/queries/admin/log', async (route) => {
    const isOlderPage = route.request().postDataJSON().before !== undefined
    if (isOlderPage) await searched.promise

    const result = { first: 700, last: 900, before: isOlderPage ? null : 800, records: [] }
    await route.fulfill({ headers: { 'quorate-node': '1' }, json: { result } })
  })

  await page.getByRole('link', { name: 'Log' }).click()
  await page.getByPlaceholder('Filter').fill('forgotten')
  await page.getByText('Searching').waitFor()
  searched.resolve()

  await page.getByText('No entry after 700 matches the filter').waitFor()
  await page.getByText('The log of this node starts at entry 700').waitFor()
})

test('a search of the events says that older events are not kept', async ({ show }) => {
  const page = await show('events')

  await page.getByRole('searchbox').fill('forgotten')

  await page.getByText('keeps only its most recent events of each kind').waitFor()
})

test("a user's service shows the caller of a command", async ({ show }) => {
  await using group = await DevGroup.open(allocator, { log: null, limits: { deadlineMs: hangLimitMs } })
  const headers = { authorization: `Bearer ${await group.createToken('eve', { role: 'operator' })}` }
  const body = { name: 'lab', range: { network: '10.0.0', first: 1, last: 9 } }
  await group.node(1).app.inject({ method: 'POST', url: '/commands/createPool', headers, body })
  const page = await show('log')

  await page.goto(`${group.url(1)}/#/log/${group.node(1).replica.status.applied}/pools/lab`)

  await findRows(page)
    .filter({ hasText: /createPool.* by eve/ })
    .waitFor()
  await page.locator('.changes').getByText('by eve at node 1').waitFor()
})

suite.run()
