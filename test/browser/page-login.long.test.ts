// Tests how the user of the web page signs in and out.

import { join } from 'node:path'
import { DevGroup } from '@quorate/server'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import type { Page } from 'playwright-core'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'
import { browserSuite, openTab } from './page.test-support.ts'

const { suite, test } = browserSuite('the login')

const openClosedNodes = (): Promise<Nodes> => DevGroup.open(service, { insecure: false, log: null })

async function enter(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token', { exact: true }).fill(token)
  await page.keyboard.press('Enter')
}

const readStored = (page: Page): Promise<unknown> => page.evaluate('Object.values(sessionStorage)')

test('a malformed or unknown token is not stored, and a pasted header works', async ({ open }) => {
  await using group = await openClosedNodes()
  const token = await group.createToken('ann', { role: 'operator' })
  const page = await open(group.url(1))

  await enter(page, `${token} …`)
  await page.getByRole('alert').getByText('This is not a token').waitFor()
  await enter(page, `${token}0`)
  await page.getByRole('alert').getByText('The token is unknown').waitFor()
  equal(await readStored(page), [])

  await enter(page, `Bearer ${token}`)
  await page.getByText('All nodes are ready').waitFor()
  equal(await readStored(page), [token])
})

test('a bad token in the storage or in a link leads to the form', async ({ open }) => {
  await using group = await openClosedNodes()
  const page = await open(group.url(1))

  await page.evaluate("sessionStorage.setItem('quorate-token', 'two words')")
  await page.reload()
  await page.getByText('The nodes require an access token').waitFor()

  await page.goto(`${group.url(1)}/#token=two%20words`)
  await page.getByText('The token is unknown').waitFor()
  await page.reload()
  await page.getByText('The nodes require an access token').waitFor()
})

test('the page shows whose token it uses, and forgets it when the user signs out', async ({ open }) => {
  await using group = await openClosedNodes()
  const token = await group.createToken('ann', { role: 'reader' })
  const page = await open(`${group.url(1)}/#token=${token}`)

  await page.getByRole('button', { name: 'Signed in as ann' }).click()
  match(`${await page.getByRole('dialog').textContent()}`, 'reader')
  await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: 'Sign out' }).click()])

  await page.getByText('The nodes require an access token').waitFor()
  equal(await readStored(page), [])
})

test('the page says that open nodes ignore a token that was revoked', async ({ open }) => {
  await using group = await DevGroup.open(service, { log: null })
  const token = await group.createToken('ann', { role: 'operator' })
  const rootToken = await group.createToken('root', { role: 'operator' })
  const page = await open(`${group.url(1)}/#token=${token}`)
  const warning = page.getByText('The nodes ignore your token')
  await page.getByRole('button', { name: 'Signed in as ann' }).waitFor()

  const revoked = await finish('token', 'revoke', 'ann', '--url', group.url(1), '--token', rootToken)
  is(revoked.code, 0, revoked.problems.join())
  await warning.waitFor()
  await page.reload()
  await warning.waitFor()

  await page.getByRole('button', { name: 'Sign in' }).click()
  await enter(page, token)
  await page.getByRole('dialog').getByText('The token is unknown').waitFor()
  await enter(page, rootToken)
  await page.getByRole('button', { name: 'Signed in as root' }).waitFor()
  is(await warning.count(), 0)
})

test('the link from "quorate page" works on nodes with TLS, even after its node has died', async ({
  open,
}) => {
  await using group = await openClosedNodes()
  const socketPath = join(temporaryFolder('page-login'), 'operator')
  await group.node(1).listenForOperator(socketPath)
  const asRoot = (...args: string[]) => finish(...args, '--url', `unix:${socketPath}`)

  const enabled = await asRoot('tls', 'enable')
  is(enabled.code, 0, enabled.problems.join())
  const [link = ''] = (await asRoot('page')).out
  match(link, /^https:.*#token=/)

  // The browser does not know the group's CA.
  const page = await open(link, { ignoreHTTPSErrors: true })
  await page.getByRole('button', { name: 'Signed in as operator' }).waitFor()
  await page.getByText('All nodes are ready').waitFor()
  is(page.url().includes('token'), false)

  await openTab(page, 'Keys')
  await group.crash(1)
  await page.getByText('Node 1 has not reported').waitFor()
  await page.getByRole('button', { name: 'New key' }).first().click()
  await page.getByLabel('Name', { exact: true }).fill('secure')
  await page.getByRole('button', { name: 'Create' }).click()
  await page.getByText('Created secure.').waitFor()
})

suite.run()
