// Tests the web page's shortcuts, its help, the search in the events, and its layout with large text.

import { LockClient } from '@quorate/client'
import type { Page } from 'playwright-core'
import { equal, is } from 'uvu/assert'
import { timeouts } from '../../services/quorate/src/program.test-support.ts'
import { pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('the frame of the page')

test('a digit shows a tab, even after a click on a checkbox', async ({ show }) => {
  const page = await show('events')

  await page.getByLabel('Warnings only').check()
  await page.keyboard.press('1')

  await page.waitForURL(/#\/overview$/)
})

test('the help has a button that closes it', async ({ show }) => {
  const page = await show('overview')
  await page.getByTitle('Keyboard shortcuts').click()

  await page.getByRole('dialog').getByRole('button', { name: 'Close' }).click()

  is(await page.getByRole('dialog').count(), 0)
})

test('the search in the events finds all text that an event shows', async ({ show }) => {
  const page = await show('overview')
  await page.getByRole('button', { name: 'Drain node 2' }).click()
  await page.getByRole('button', { name: 'Drain the node' }).click()
  await page.getByRole('link', { name: 'Events' }).click()
  const drain = page.getByRole('listitem').filter({ hasText: 'until it is resumed' })
  const time = `${await drain.locator('time').textContent()}`

  for (const text of ['until it is resumed', time]) {
    await page.getByRole('searchbox').fill('nothing at all')
    await page.getByText('No event matches.').waitFor()

    await page.getByRole('searchbox').fill(text)
    await drain.waitFor()
  }
})

suite.run()

const { suite: largeSuite, test: largeTest } = pageSuite('the page with large text', [
  '--blink-settings=minimumFontSize=20',
])

/** Returns the text of the cells that are wider than their column, and not cut off. */
function listOverflowingCells(page: Page): Promise<string[]> {
  return page.evaluate(`
    [...document.querySelectorAll('main [class*="-row"] > *, .events li > time, .events li .tag')]
      .filter((cell) => getComputedStyle(cell).overflowX === 'visible' && cell.offsetWidth > 0)
      .filter((cell) => {
        const right = cell.getBoundingClientRect().left + cell.scrollWidth
        const next = cell.nextElementSibling
        return next?.offsetWidth > 0 && right > next.getBoundingClientRect().left + 1
      })
      .map((cell) => cell.textContent)
  `)
}

largeTest('no column overlaps the next', async ({ group, show }) => {
  await using client = new LockClient({ urls: [group.url(1)], ...timeouts })
  await using session = await client.openSession({ ttlMs: 300_000 })
  await session.acquire('printer')
  const { submit } = group.node(1).replica.part('jobs')
  await submit.put({ name: 'report', spec: { handler: 'none', every: '1h' }, condition: 'any', by: 'ann' })

  for (const tab of ['log', 'events', 'locks', 'sessions', 'jobs']) {
    const page = await show(tab)
    await page.locator('main .row, .events li').first().waitFor()

    equal(await listOverflowingCells(page), [], tab)
  }
})

largeSuite.run()
