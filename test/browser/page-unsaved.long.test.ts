// The web page in a real browser: an edit can always be saved, or the page says why not.

import type { JobSpec } from '@quorate/client'
import type { Page } from 'playwright-core'
import { equal, is, ok } from 'uvu/assert'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('unsaved edits on the web page')

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()
const jobsOf = ({ group }: PageContext) => group.node(1).replica.part('jobs')

function putJob(context: PageContext, name: string, spec: JobSpec): Promise<unknown> {
  return jobsOf(context).submit.put({ name, spec, condition: 'any', by: 'ann' })
}

test('a key that disappears during an edit comes back with a TTL', async ({ group, show }) => {
  const { app, replica } = group.node(1)
  await putKey(replica.part('store'), 'fleeting', '1', 3_000_000)
  const page = await show('keys/fleeting')
  await page.getByLabel('Value', { exact: true }).fill('typed')

  const [lease] = [...replica.state.store.leases].map(([, { id }]) => id)
  await replica.part('store').submit.revoke({ id: lease as bigint, caller: { name: 'ann', hasShare: false } })
  await press(page, 'Create')
  await page.getByText('Created fleeting.').waitFor()

  const { value, expiresAtMs } = (await app.inject('/keys/fleeting')).json()
  is(value, 'typed')
  ok(expiresAtMs !== null)
})

test('the edits of a job survive its deletion', async (context) => {
  await putJob(context, 'doomed', { handler: 'old', every: '2h' })
  const page = await context.show('jobs/doomed/edit')
  await page.getByLabel('Time between two starts').fill('3h')

  await jobsOf(context).submit.remove({ name: 'doomed', condition: 'any', by: 'bob' })
  await page.getByLabel('Tabs').getByRole('link', { name: 'Keys' }).click()
  await page.getByRole('link', { name: 'job doomed' }).click()
  await press(page, 'Create')
  await page.getByText('Created doomed.').waitFor()

  equal({ ...jobsOf(context).state.jobs.get('doomed')?.spec }, { handler: 'old', every: '3h' })
})

test('a job whose expiry has seconds can be saved', async (context) => {
  await putJob(context, 'precise', { handler: 'none', every: '1h', expires: '2099-01-01T00:00:30Z' })
  const page = await context.show('jobs/precise/edit')

  await page.getByLabel('Time between two starts').fill('2h')
  await press(page, 'Save')

  await page.getByText('Saved precise.').waitFor()
})

test('Save opens the collapsed section of an invalid field', async (context) => {
  await putJob(context, 'hidden', { handler: 'none' })
  const page = await context.show('jobs/hidden/edit')
  const section = page.getByText('Description, delay and history')
  await section.click()
  await page.getByLabel('Runs to keep').fill('1.5')
  await section.click()

  await press(page, 'Save')

  await page.getByLabel('Runs to keep').and(page.locator(':focus')).waitFor()
})

test('"Not saved" reopens the edit of a setting', async ({ show }) => {
  const page = await show('settings')
  await press(page, 'Change locks.sessionsMax')
  await page.getByLabel('Value').fill('1234')
  await page.keyboard.press('Escape')

  await page.getByRole('link', { name: 'setting locks.sessionsMax' }).click()

  is(await page.getByRole('dialog').getByLabel('Value').inputValue(), '1234')
})

suite.run()
