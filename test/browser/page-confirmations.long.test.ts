// The web page in a real browser: an action applies to what the user saw when they confirmed it.

import { LockClient } from '@quorate/client'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import type { Page } from 'playwright-core'
import { is, match, ok } from 'uvu/assert'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('confirmations on the web page')

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()
const storeOf = ({ group }: PageContext) => group.node(1).replica.part('store')

test('Release does not take the lock from a later holder', async ({ group, show }) => {
  await using client = new LockClient({ urls: [group.url(1)], deadlineMs: hangLimitMs })
  const first = await client.acquire('backup')
  const page = await show('locks/backup')
  await press(page, 'Release …')
  await page.getByRole('dialog').waitFor()

  await first.release()
  const second = await client.acquire('backup')
  await page.getByText(`token ${second.token}`).waitFor()
  await press(page, 'Release the lock')

  await page.getByRole('dialog').getByText('Nothing was released').waitFor()
  is((await client.get('backup')).holders[0]?.token, second.token)
})

test('Release does not promise the lock to a waiter that also needs another lock', async ({
  group,
  show,
}) => {
  await using holder = new LockClient({ urls: [group.url(1)], deadlineMs: hangLimitMs })
  await using waiter = new LockClient({ urls: [group.url(1)], deadlineMs: hangLimitMs })
  await holder.acquire('left')
  const right = await holder.acquire('right')
  const both = waiter.acquire(['left', 'right'])
  const page = await show('locks/left')
  await page.getByRole('heading', { name: 'Queue' }).waitFor()

  await press(page, 'Release …')
  const question = await page.getByRole('dialog').textContent()
  await press(page, 'Release the lock')
  await page.getByText('Nobody holds this lock.').waitFor()
  await right.release()
  await both

  match(`${question}`, 'is first in the queue. If it asked for other locks too, it waits')
})

test('Delete warns of runs that may start while the question is open', async ({ group, show }) => {
  const jobs = group.node(1).replica.part('jobs')
  await jobs.submit.put({ name: 'idle', spec: { handler: 'none' }, condition: 'any', by: 'ann' })
  const page = await show('jobs/idle')

  await press(page, 'Delete …')

  match(`${await page.getByRole('dialog').textContent()}`, 'Any run in progress is stopped')
})

test('Delete does not delete a job that was changed after the question', async ({ group, show }) => {
  const jobs = group.node(1).replica.part('jobs')
  const put = (description: string) =>
    jobs.submit.put({ name: 'report', spec: { handler: 'none', description }, condition: 'any', by: 'ann' })
  await put('the old job')
  const page = await show('jobs/report')
  await press(page, 'Delete …')
  await page.getByRole('dialog').waitFor()

  await put('the new job')
  await page.getByText('the new job').waitFor()
  await press(page, 'Delete the job')

  await page.getByRole('dialog').getByRole('alert').waitFor()
  ok(jobs.state.jobs.has('report'))
})

test('Delete does not delete a key that was changed between its two clicks', async (context) => {
  await putKey(storeOf(context), 'moving', 'seen')
  const page = await context.show('keys/moving')
  await press(page, 'Delete moving')

  await putKey(storeOf(context), 'moving', 'unseen')
  await page.getByLabel('Value', { exact: true }).getByText('unseen').waitFor()
  await press(page, 'Really delete moving')

  await page.getByRole('alert').waitFor()
  ok(storeOf(context).state.keys.has('moving'))
})

test('a double click and a held key only ask the question', async (context) => {
  await putKey(storeOf(context), 'precious', '1')
  const page = await context.show('keys/precious')
  const button = page.getByRole('button', { name: /delete precious/i })

  await button.dblclick()
  is(await button.textContent(), 'Really delete?')

  await button.blur()
  await button.focus()
  for (const _ of ['press', 'repeat']) await page.keyboard.down('Enter')
  await page.keyboard.up('Enter')
  is(await button.textContent(), 'Really delete?')

  ok(storeOf(context).state.keys.has('precious'))
  await button.click()
  await page.getByText('Deleted precious.').waitFor()
})

test('the creation of a key cannot be reverted, which would delete the key', async (context) => {
  for (const value of ['1', '2']) await putKey(storeOf(context), 'born', value)

  const page = await context.show('keys/born')

  const creation = page.locator('.changes li').nth(1)
  match((await creation.textContent()) ?? '', 'created')
  is(await creation.getByRole('button').count(), 0)
})

suite.run()
