// Tests the web page while nodes that keep their data on disk restart, with that data or without it.

import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { DevGroup } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { is, match } from 'uvu/assert'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'
import { browserSuite } from './page.test-support.ts'

const { suite, test } = browserSuite('the page on nodes with disks')

const nodeids = [1, 2, 3]

/** Starts nodes that need a token, and gives them the key `color`. */
async function startNodes() {
  const folder = temporaryFolder('page-disks')
  const pathOf = (node: number): string => join(folder, `${node}`)
  const group = await DevGroup.open(service, {
    insecure: false,
    log: null,
    optionsOf: async (node) => ({ storage: await openStorage({ path: pathOf(node) }) }),
  })

  const token = await group.createToken('ann', { role: 'operator' })
  await putKey(group.node(1).replica.part('store'), 'color', 'red')
  return { group, pathOf, link: `${group.url(1)}/#token=${token}` }
}

test('after a restart of all nodes, the open page continues with its login and its edit', async ({
  open,
}) => {
  const nodes = await startNodes()
  await using group = nodes.group
  const page = await open(nodes.link)
  const alert = page.getByRole('alert').filter({ hasText: 'No node responds' })
  await page.goto(`${group.url(1)}/#/keys/color`)
  await page.getByLabel('Value', { exact: true }).fill('blue')

  for (const node of nodeids) await group.crash(node)
  await alert.waitFor()
  await Promise.all(nodeids.map((node) => group.restart(node)))
  await page.locator('.standing').waitFor({ state: 'detached' })

  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText('Saved color.').waitFor()
  await page.locator('.changes li').nth(1).waitFor()
  is(await page.locator('.difference').first().textContent(), '-red\n+blue\n')
})

test('after the loss of two disks, the page advises checking the mounts before a recovery', async ({
  open,
}) => {
  const nodes = await startNodes()
  await using group = nodes.group
  const page = await open(nodes.link)
  await page.getByText('All nodes are ready').waitFor()

  for (const node of [2, 3]) await group.crash(node)
  for (const node of [2, 3]) await rm(nodes.pathOf(node), { recursive: true })
  await Promise.all([2, 3].map((node) => group.restart(node)))

  const alert = page.getByRole('alert').filter({ hasText: "nodes 2, 3 started without the group's data" })
  await alert.waitFor()
  match(`${await alert.textContent()}`, /is mounted.*lost for good.*recover/)

  // The empty nodes do not know the token, but that must not hide the advice.
  await page.reload()
  await alert.waitFor()
})

suite.run()
