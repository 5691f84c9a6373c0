// The web page in a real browser: a slow command loses nothing that the user types while it is pending.

import type { Page } from 'playwright-core'
import { equal, is } from 'uvu/assert'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { delayCommand, openTab, overHttp, type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('pending commands on the web page')

const findValue = (page: Page) => page.getByLabel('Value', { exact: true })
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()
const storeOf = ({ group }: PageContext) => group.node(1).replica.part('store')
const jobsOf = ({ group }: PageContext) => group.node(1).replica.part('jobs')

async function readKey({ group }: PageContext, key: string): Promise<string> {
  const response = await group.node(1).app.inject(`/keys/${key}`)
  return response.json().value
}

interface SlowCommand {
  readonly command: string
  readonly button: string

  /** The notice of its success. */
  readonly notice: string
}

/** Presses a button, and lets its command succeed only after `type` has finished. */
async function typeDuring(page: Page, slow: SlowCommand, type: () => Promise<unknown>): Promise<void> {
  const release = await delayCommand(page, slow.command)
  await press(page, slow.button)
  await type()

  release()
  await page.getByText(slow.notice).waitFor()
}

async function save(page: Page, name: string): Promise<void> {
  await press(page, 'Save')
  await page.getByText(`Saved ${name}.`).waitFor()
}

test('a value that is typed during Create can be saved', async (context) => {
  const page = await context.show('new-key', overHttp)
  await page.getByLabel('Name', { exact: true }).fill('fresh')
  await findValue(page).fill('first')

  const create = { command: 'store/put', button: 'Create', notice: 'Created fresh.' }
  await typeDuring(page, create, () => findValue(page).fill('later'))
  is(await readKey(context, 'fresh'), 'first')
  await save(page, 'fresh')

  is(await readKey(context, 'fresh'), 'later')
})

test('a name that is typed during Create starts another key', async (context) => {
  const page = await context.show('new-key', overHttp)
  const name = page.getByLabel('Name', { exact: true })
  await name.fill('elder')
  await findValue(page).fill('same')

  const create = { command: 'store/put', button: 'Create', notice: 'Created elder.' }
  await typeDuring(page, create, () => name.fill('younger'))
  await press(page, 'Create')
  await page.getByText('Created younger.').waitFor()

  is(await readKey(context, 'younger'), 'same')
})

test('text survives both the deletion and the recreation of its key', async (context) => {
  await putKey(storeOf(context), 'phoenix', 'old')
  const page = await context.show('keys/phoenix', overHttp)
  await press(page, 'Delete phoenix')

  const remove = { command: 'store/delete', button: 'Really delete phoenix', notice: 'Deleted phoenix.' }
  await typeDuring(page, remove, () => findValue(page).fill('first'))
  const create = { command: 'store/put', button: 'Create', notice: 'Created phoenix.' }
  await typeDuring(page, create, () => findValue(page).fill('later'))
  is(await readKey(context, 'phoenix'), 'first')
  await save(page, 'phoenix')

  is(await readKey(context, 'phoenix'), 'later')
})

test('a TTL that is typed during Renew stays in its field', async (context) => {
  await putKey(storeOf(context), 'leased', '1', 3_000_000)
  const page = await context.show('keys/leased', overHttp)
  const ttl = page.getByLabel('expires after')
  await ttl.fill('4000')

  const renew = { command: 'store/renew', button: 'Renew', notice: 'Renewed leased.' }
  await typeDuring(page, renew, () => ttl.fill('5000').then(() => ttl.blur()))

  is(await ttl.inputValue(), '5000')
})

test('a field that is typed while a job is created or saved can be saved', async (context) => {
  const spec = { handler: 'none', every: '1h' }
  await jobsOf(context).submit.put({ name: 'old', spec, condition: 'any', by: 'ann' })

  for (const [address, name, button, notice] of [
    ['new-job/old', 'new', 'Create', 'Created new.'],
    ['jobs/old/edit', 'old', 'Save', 'Saved old.'],
  ] as const) {
    const page = await context.show(address, overHttp)
    const interval = page.getByLabel('Time between two starts')
    await page.getByLabel('Name of the function').waitFor()
    if (name === 'new') await page.getByLabel('Name', { exact: true }).fill(name)
    await interval.fill('2h')

    await typeDuring(page, { command: 'jobs/put', button, notice }, () => interval.fill('3h'))
    await press(page, 'Save')
    await interval.waitFor({ state: 'detached' })

    equal({ ...jobsOf(context).state.jobs.get(name)?.spec }, { ...spec, every: '3h' })
  }
})

test('a setting that is typed during Save can be saved', async ({ show }) => {
  const page = await show('settings', overHttp)
  await press(page, 'Change locks.sessionsMax')
  await page.getByLabel('Value').fill('1234')

  const slowSave = { command: 'admin/setSetting', button: 'Save', notice: 'is 1234 on all nodes' }
  await typeDuring(page, slowSave, () => page.getByLabel('Value').fill('2345'))
  await press(page, 'Save')

  await page.getByText('is 2345 on all nodes').waitFor()
})

test('a slow Create does not take the user away from another tab', async ({ show }) => {
  const page = await show('new-key', overHttp)
  await page.getByLabel('Name', { exact: true }).fill('quiet')

  const create = { command: 'store/put', button: 'Create', notice: 'Created quiet.' }
  await typeDuring(page, create, () => openTab(page, 'Events').then(() => page.locator('.events').waitFor()))

  is(await page.locator('.events').count(), 1)
  is(await page.getByLabel('Unsaved edits').count(), 0)
})

test('during a conflict, Renew and Delete act on the value that the page shows, or say why not', async (context) => {
  const put = (value: string) => putKey(storeOf(context), 'contested', value, 3_000_000)
  await put('old')
  const page = await context.show('keys/contested')
  await findValue(page).fill('mine')
  await put('theirs')
  await page.locator('.conflict').getByText('theirs').waitFor()

  await press(page, 'Delete contested')
  await put('unseen')
  await page.locator('.conflict').getByText('unseen').waitFor()
  await press(page, 'Really delete contested')
  await page.locator('.problem').waitFor()

  await page.getByLabel('expires after').fill('4000')
  await press(page, 'Renew')
  await page.getByText('Renewed contested.').waitFor()

  await press(page, 'Delete contested')
  await press(page, 'Really delete contested')
  await page.getByText('Deleted contested.').waitFor()
  is(storeOf(context).state.keys.has('contested'), false)
})

suite.run()
