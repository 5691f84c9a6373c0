// The web page in a real browser: going to a key in a large store and from a problem or event to its subject.

import { StoreClient } from '@quorate/client'
import { waitUntil } from '@quorate/test-support/wait-until'
import { equal, is, match } from 'uvu/assert'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { timeouts } from '../../services/quorate/src/program.test-support.ts'
import { pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('navigation on the web page')

test('problems and events link to their job, run and node', async ({ group, show }) => {
  const { submit } = group.node(1).replica.part('jobs')
  await submit.put({ name: 'a/broken', spec: { command: 'exit 3' }, condition: 'any', by: 'ann' })
  await submit.run({ name: 'a/broken', by: 'ann' })

  const page = await show('overview')
  const problem = page.getByLabel('Problems').getByRole('listitem').filter({ hasText: 'is failing' })
  // The page offers a link in place of the CLI command.
  is((await problem.textContent())?.includes('quorate job'), false)

  await problem.getByRole('link', { name: 'Job a/broken' }).click()
  await page.getByRole('heading', { name: 'a/broken' }).waitFor()

  await page.getByRole('link', { name: 'Events' }).click()
  await page.getByRole('link', { name: 'Run 1' }).click()
  await page.getByRole('heading', { name: 'Run 1 failed' }).waitFor()
  await page.goBack()

  await group.crash(3)
  await page.locator('.standing').getByRole('link', { name: 'Node 3' }).waitFor()
  await group.restart(3)
  await page.locator('.events').getByRole('link', { name: 'Node 3' }).first().click()
  match((await page.locator('tr[aria-current] th').textContent()) ?? '', /^3/)
})

test('an operator can drain and resume a node, even on a phone', async ({ group, show }) => {
  const listDrained = (): number[] => group.node(1).replica.status.drains.map(({ nodeid }) => nodeid)
  const page = await show('overview', { viewport: { width: 390, height: 800 } })

  await page.getByRole('button', { name: 'Drain node 2' }).click()
  await page.getByRole('button', { name: 'Drain the node' }).click()
  const resume = page.getByRole('button', { name: 'Resume node 2' })
  await resume.waitFor()

  equal(listDrained(), [2])

  await resume.click()
  await waitUntil(
    () => listDrained().length === 0,
    () => JSON.stringify(listDrained()),
  )
})

test('the log shows a readable line for each record', async ({ group, show }) => {
  await putKey(group.node(1).replica.part('store'), 'app/size', 'large')

  const page = await show('log')
  const rows = page.getByRole('listbox').getByRole('option')
  await rows.filter({ hasText: 'app/size' }).waitFor()

  // No row falls back to raw JSON.
  equal(
    (await rows.allTextContents()).filter((text) => /[{}]/.test(text)),
    [],
  )
  is(await rows.filter({ hasText: 'put app/size = large by ann' }).count(), 1)
})

test('a binary value appears in hex, even if it is valid UTF-8', async ({ group, show }) => {
  const store = group.node(1).replica.part('store')
  await putKey(store, 'protobuf', 'k8s\0\n\x02v1')
  await putKey(store, 'bytes', Uint8Array.of(0xff, 0x41))

  const page = await show('keys/protobuf')

  match((await page.locator('.hex').textContent()) ?? '', /^0000 {2}6b 38 73 00 0a 02 76 31 +k8s\.\.\.v1$/)

  await page.getByRole('treeitem', { name: 'bytes ff 41' }).waitFor()
})

test('a store with 20,000 keys shows all its folders, and a search finds any key', async ({
  group,
  show,
}) => {
  await using client = new StoreClient({ urls: [group.url(1)], ...timeouts })
  for (const folder of ['events', 'pods']) {
    await client.putAll(
      Array.from({ length: 10_000 }, (_, index) => ({ key: `/registry/${folder}/${index}`, value: '' })),
    )
  }
  await client.put('the-last', '')

  const page = await show('keys')
  const findRow = (name: string) => page.getByRole('treeitem', { name: new RegExp(`(^|\\s)${name}$`) })
  await findRow('the-last').waitFor()
  // A folder's row shows its name and its number of keys.
  for (const name of ['/ 20,000', 'registry/ 20,000', 'pods/ 10,000']) await findRow(name).click()
  await findRow('0').waitFor()

  const tree = page.getByRole('tree')
  const measureHeight = (): Promise<number> => tree.evaluate(({ scrollHeight }) => scrollHeight)
  const height = await measureHeight()
  await tree.evaluate((element) => element.scrollTo(0, element.scrollHeight))
  await findRow('Show more …').click()
  await waitUntil(async () => (await measureHeight()) > height)

  await page.getByRole('searchbox').fill('PODS/9999')
  await findRow('/registry/pods/9999').click()
  await page.getByRole('heading', { name: '/registry/pods/9999' }).waitFor()
})

suite.run()
