// The Settings tab in a real browser: it shows each value exactly, and in a form that it accepts.

import type { Page } from 'playwright-core'
import { is } from 'uvu/assert'
import { pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('settings on the web page')

/** Saves a value, and waits until the page confirms it as `shown`. */
async function save(page: Page, name: string, typed: string, shown: string): Promise<void> {
  await page.getByRole('button', { name: `Change ${name}`, exact: true }).click()
  await page.getByLabel('Value').fill(typed)
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('dialog').waitFor({ state: 'hidden' })
  await page.getByText(`${name} is ${shown} on all nodes.`).waitFor()
}

for (const [name, value, shown] of [
  ['locks.ttlMsMin', 1_500, '1.5s'],
  ['locks.ttlMsMax', 3_659_000, '1h 59s'],
  ['locks.sessionsMax', 90_000, '90000'],
  ['locks.bytesMax', 50_000_001, '50000001 bytes'],
  ['locks.bytesMax', 64 * 2 ** 20, '64 MiB'],
] as const) {
  test(`${name} shows ${value} as '${shown}', and accepts that`, async ({ group, show }) => {
    const page = await show('settings')

    await save(page, name, `${value}`, shown)
    await save(page, name, shown, shown)

    is(Reflect.get(group.node(1).replica.state.locks.settings, name.replace('locks.', '')), value)
  })
}

suite.run()
