// The web page in a real browser: a double click or a held key acts only once.

import { LockClient } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import type { Locator, Page } from 'playwright-core'
import { equal, is } from 'uvu/assert'
import { service as allocator } from '../../examples/ipam/v1.ts'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('repeated input on the web page')

const findButton = (page: Page, name: string) => page.getByRole('button', { name, exact: true })

/** Double-clicks like a person, who is so slow that the first click has taken effect before the second. */
async function doubleClick(target: Locator, effect: Locator): Promise<void> {
  const { mouse } = target.page()
  await target.click()
  await effect.waitFor()

  await mouse.down({ clickCount: 2 })
  await mouse.up({ clickCount: 2 })
}

/** Returns a function that counts how often any form has been submitted since. */
async function countSubmits(page: Page): Promise<() => Promise<unknown>> {
  await page.evaluate("window.submits = 0; addEventListener('submit', () => submits++, true)")
  return () => page.evaluate('submits')
}

test('a command is submitted once for a double click, a held Enter and a held Ctrl+S', async ({ open }) => {
  await using group = await DevGroup.open(allocator, { log: null, limits: { deadlineMs: hangLimitMs } })
  await group
    .node(1)
    .replica.submit.createPool({ name: 'lab', range: { network: '10.0.0', first: 1, last: 9 } })
  const page = await open(`${group.url(1)}/#/command/allocate`)
  const owner = page.getByLabel('owner', { exact: true })
  const findResult = (text: string) => page.getByLabel('Result').getByText(text)
  await page.getByLabel('pool', { exact: true }).fill('lab')
  const readSubmits = await countSubmits(page)
  const submits: unknown[] = []

  await owner.fill('ann')
  await doubleClick(findButton(page, 'Submit'), findResult('10.0.0.1'))
  submits.push(await readSubmits())

  for (const keys of [['Enter'], ['Control', 's']]) {
    const lastKey = keys.at(-1) as string
    await owner.fill(lastKey)
    await page.locator('[type=submit]:enabled').waitFor()
    for (const key of keys) await page.keyboard.down(key)
    await findResult(`10.0.0.${submits.length + 1}`).waitFor()

    await page.keyboard.down(lastKey)
    for (const key of keys) await page.keyboard.up(key)
    submits.push(await readSubmits())
  }

  equal(submits, [1, 2, 3])
})

test('a double click on Pause does not resume the job', async ({ group, show }) => {
  const jobs = group.node(1).replica.part('jobs')
  await jobs.submit.put({
    name: 'hourly',
    spec: { every: '1h', handler: 'none' },
    condition: 'any',
    by: 'ann',
  })
  const page = await show('jobs/hourly')
  const resume = findButton(page, 'Resume').and(page.locator(':enabled'))

  await doubleClick(findButton(page, 'Pause'), resume)

  is(await resume.count(), 1)
  is(jobs.state.jobs.get('hourly')?.isPaused, true)
})

test('neither a double click nor a held shortcut resumes the log', async ({ show }) => {
  const page = await show('log')

  await doubleClick(findButton(page, 'Pause'), findButton(page, 'Resume'))
  is(await findButton(page, 'Resume').count(), 1)

  for (const _ of ['press', 'repeat']) await page.keyboard.down('p')
  is(await findButton(page, 'Pause').count(), 1)
})

test('a double click does not close the dialog that it opens', async ({ group, show }) => {
  await using client = new LockClient({ urls: [group.url(1)], deadlineMs: hangLimitMs })
  await client.acquire('backup')
  const page = await show('locks/backup')
  const dialog = page.getByRole('dialog')

  await doubleClick(findButton(page, 'Release …'), dialog)
  is(await dialog.count(), 1)

  await page.keyboard.press('Escape')
  await dialog.waitFor({ state: 'hidden' })
})

test('a double click does not close the folder that it opens', async ({ group, show }) => {
  for (const key of ['one/a', 'two/b']) await putKey(group.node(1).replica.part('store'), key, '1')
  const page = await show('keys')
  const folder = page.getByRole('treeitem', { name: 'two' })
  const openFolder = folder.and(page.locator('[aria-expanded=true]'))

  await doubleClick(folder, openFolder)

  is(await openFolder.count(), 1)
})

test('a button that steps through time counts every click', async ({ show }) => {
  const page = await show('timeline')
  const now = findButton(page, 'Now')

  await findButton(page, 'Earlier').dblclick()

  await findButton(page, 'Later').click()
  is(await now.isDisabled(), false)
  await findButton(page, 'Later').click()
  is(await now.isDisabled(), true)
})

test('a button that steps through the log stays under the pointer, and counts every click', async (context) => {
  const { replica } = context.group.node(1)
  for (const value of ['1', '2', '3']) await putKey(replica.part('store'), 'step', value)
  const { applied } = replica.status
  const page = await context.show(`log/${applied}`)
  await page.locator('.record').first().waitFor()

  await findButton(page, 'Entry before').dblclick()

  await page.getByRole('heading', { name: `Entry ${applied - 2}` }).waitFor()
})

suite.run()
