// The web page in a real browser: a change affects only what the user intended, and no edit is lost.

import { DevGroup } from '@quorate/server'
import type { Page } from 'playwright-core'
import { equal, is } from 'uvu/assert'
import { service as allocator } from '../../examples/ipam/v1.ts'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'
import { overHttp, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('edits on the web page')

const caller = { name: 'ann', hasShare: false }
const findValue = (page: Page) => page.getByLabel('Value', { exact: true })
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()
const openTab = (page: Page, name: string) => page.getByLabel('Tabs').getByRole('link', { name }).click()

test('Save and Revert keep a key on its lease', async ({ group, show }) => {
  const store = group.node(1).replica.part('store')

  // This TTL is longer than the form allows.
  const { id } = await store.submit.grant({ id: null, ttlMs: 200_000_000, caller })
  const put = { type: 'put', key: 'etcd', value: Buffer.from('1'), lease: id } as const
  await store.submit.transact({ comparisons: [], success: [put], failure: [], caller })
  await putKey(store, 'ttl', '1', 3_000_000)

  const listLeasedKeys = (): string[] => [...store.state.attached].map(([name]) => name)
  const before = listLeasedKeys()

  for (const key of ['ttl', 'etcd']) {
    const page = await show(`keys/${key}`)

    await findValue(page).fill('2')
    await press(page, 'Save')
    await page.getByText(`Saved ${key}.`).waitFor()
    equal(listLeasedKeys(), before)
    is(await page.getByLabel('expires after').count(), key === 'etcd' ? 0 : 1)

    // Revert the newest change, once the history shows both.
    await page.locator('.changes li').nth(1).waitFor()
    for (const _ of ['ask', 'confirm']) await page.locator('.changes li').first().getByRole('button').click()
    await page.getByText(`Reverted ${key}.`).waitFor()
    equal(listLeasedKeys(), before)
  }
})

test('Revert asks for the TTL of a key that was deleted or has expired', async ({ group, show }) => {
  const { app, replica } = group.node(1)
  await putKey(replica.part('store'), 'expired', '1', 1000)
  await putKey(replica.part('store'), 'deleted', '1', 3_000_000)
  await app.inject({ method: 'DELETE', url: '/keys/deleted' })

  for (const key of ['deleted', 'expired']) {
    const page = await show(`keys/${key}`)
    const dialog = page.getByRole('dialog')
    await page.locator('.changes li').filter({ hasText: key }).getByRole('button', { name: 'Revert' }).click()
    await dialog.locator('input:invalid').waitFor()

    await dialog.getByLabel('expires after').fill('5000')
    await dialog.getByRole('button', { name: 'Revert' }).click()
    await page.getByText(`Reverted ${key}.`).waitFor()

    const { value, expiresAtMs } = (await app.inject(`/keys/${key}`)).json()
    equal([value, expiresAtMs > Date.now() + 4_000_000], ['1', true])
  }
})

test('Revert to a value without a TTL removes the TTL', async ({ group, show }) => {
  const { app, replica } = group.node(1)
  await putKey(replica.part('store'), 'lasting', '1')
  await putKey(replica.part('store'), 'lasting', '2', 3_000_000)
  const page = await show('keys/lasting')

  for (const _ of ['ask', 'confirm']) await page.locator('.changes li').first().getByRole('button').click()
  await page.getByText('Reverted lasting.').waitFor()

  is((await app.inject('/keys/lasting')).json().expiresAtMs, null)
})

test('an edit survives the deletion of its key', async ({ group, show }) => {
  await putKey(group.node(1).replica.part('store'), 'doomed', '1')
  const page = await show('keys/doomed')

  await findValue(page).fill('typed')
  await group.node(1).app.inject({ method: 'DELETE', url: '/keys/doomed' })
  await press(page, 'Create')
  await page.getByText('Created doomed.').waitFor()

  is((await group.node(1).app.inject('/keys/doomed')).json().value, 'typed')
})

test('a saved job stays paused', async ({ group, show }) => {
  const jobs = group.node(1).replica.part('jobs')
  const spec = { every: '1h', handler: 'mail' }
  await jobs.submit.put({ name: 'paused', spec, condition: 'any', by: 'ann', isPaused: true })
  const page = await show('jobs/paused/edit')

  await page.getByLabel('Time between two starts').fill('2h')
  await press(page, 'Save')
  await page.getByText('Saved paused.').waitFor()

  is(jobs.state.jobs.get('paused')?.isPaused, true)
})

test('a setting for one node is never saved on another', async ({ group, show }) => {
  const page = await show('settings', overHttp)
  const saveAndCheckOtherNodes = async (): Promise<void> => {
    await press(page, 'Save')
    await page.locator('dialog .problem').or(page.getByText('http.deadlineMs is ')).waitFor()

    for (const nodeid of [2, 3]) {
      const setting = await group
        .node(nodeid)
        .app.inject({ method: 'POST', url: '/queries/admin/setting', payload: { name: 'http.deadlineMs' } })
      is(setting.json().result.source, 'default')
    }
  }

  await press(page, 'Change http.deadlineMs')
  await page.getByLabel('Value').fill('12345')

  // A load balancer can send the request to any node.
  await page.route('**/commands/admin/setSetting', async (route) => {
    const url = route.request().url().replace(group.url(1), group.url(3))
    await route.fulfill({ response: await route.fetch({ url }) })
  })
  await saveAndCheckOtherNodes()
  await page.unrouteAll()
  await group.crash(1)

  try {
    await saveAndCheckOtherNodes()
    await page.getByText('The node does not respond').or(page.getByText('may have been made')).waitFor()
  } finally {
    await group.restart(1)
  }
})

test('each form keeps its edits when the user leaves it, until they are discarded', async (context) => {
  const { group, show } = context
  await putKey(group.node(1).replica.part('store'), 'draft', 'old')
  const job = { name: 'draft', spec: { handler: 'old' }, condition: 'any', by: 'ann' } as const
  await group.node(1).replica.part('jobs').submit.put(job)
  await using allocatorGroup = await DevGroup.open(allocator, { log: null })

  // `opener` is the button that opens the form, if its address alone does not.
  for (const [url, address, label, opener] of [
    [group.url(1), 'keys/draft', 'Value'],
    [group.url(1), 'new-key', 'Name'],
    [group.url(1), 'jobs/draft/edit', 'Name of the function'],
    [group.url(1), 'new-job', 'Name'],
    [group.url(1), 'settings', 'Value', 'Change locks.ttlMsMax'],
    [allocatorGroup.url(1), 'command/allocate', 'owner'],
  ] as const) {
    const page = await show('')
    await page.goto(`${url}/#/${address}`)

    const byLabel = { name: label, exact: true }
    const field = page.getByRole('textbox', byLabel).or(page.getByRole('combobox', byLabel))
    const readField = async (): Promise<string | null> => {
      if (opener) await press(page, opener)
      return address === 'keys/draft' ? field.textContent() : field.inputValue()
    }
    const leave = async (): Promise<void> => {
      for (const _ of ['field', 'form']) await page.keyboard.press('Escape')
      await openTab(page, 'Events')
      await page.locator('.events').waitFor()
    }

    const before = await readField()
    await field.fill('777')
    await leave()
    await page.goto(`${url}/#/${address}`)
    is(await readField(), '777', address)

    await leave()
    await page.getByLabel('Unsaved edits').getByRole('button', { name: 'Discard' }).click()
    await page.goto(`${url}/#/${address}`)
    is(await readField(), before, address)

    await page.close()
  }
})

test('an unsaved edit conflicts with a concurrent change, and a reload asks for confirmation', async (context) => {
  const store = context.group.node(1).replica.part('store')
  for (const key of ['first', 'second']) await putKey(store, key, 'old')
  const page = await context.show('keys/first')

  await findValue(page).fill('mine')
  await page.getByRole('treeitem', { name: 'second' }).click()
  await putKey(store, 'first', 'theirs')
  await page.getByLabel('Unsaved edits').getByRole('link', { name: 'first' }).click()
  await page.getByText('Somebody has changed this key').waitFor()

  const dialogOpened = page.waitForEvent('dialog')
  await page.evaluate('setTimeout(() => location.reload())')
  await (await dialogOpened).dismiss()

  await press(page, 'Keep my text')
  await press(page, 'Save')
  await page.getByText('Saved first.').waitFor()
  await openTab(page, 'Events')
  await page.locator('.events').waitFor()

  is(await page.getByLabel('Unsaved edits').count(), 0)
})

test('the Back button restores the search on each tab', async ({ show }) => {
  const page = await show('')
  for (const address of ['keys', 'locks', 'jobs', 'timeline', 'runs', 'events', 'log', 'settings']) {
    await page.evaluate(`location.hash = '#/${address}'`)
    await page.getByRole('searchbox').fill(address)
    await openTab(page, 'Overview')
    await page.locator('.overview').waitFor()
    await page.goBack()

    is(await page.getByRole('searchbox').inputValue(), address)

    await openTab(page, 'Overview')
    await page.locator('.overview').waitFor()
  }
})

test('an edit survives the loss of the token', async ({ show }) => {
  await using group = await DevGroup.open(service, { insecure: false, log: null })
  await putKey(group.node(1).replica.part('store'), 'token', 'old')
  const first = await group.createToken('first', { role: 'operator' })
  const second = await group.createToken('second', { role: 'operator' })

  const page = await show('')
  await page.goto(`${group.url(1)}/#token=${first}`)
  await openTab(page, 'Keys')
  await page.getByRole('treeitem', { name: 'token' }).click()
  await findValue(page).fill('new')

  const headers = { authorization: `Bearer ${second}` }
  await group
    .node(1)
    .app.inject({ method: 'POST', url: '/commands/admin/revoke', headers, payload: { identity: 'first' } })
  await page.getByLabel('Token', { exact: true }).fill(second)
  await page.keyboard.press('Enter')

  is(await findValue(page).textContent(), 'new')
})

suite.run()
