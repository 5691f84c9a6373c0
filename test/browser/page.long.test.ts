// The web page in a real browser, on three nodes in this process.

import { hostname } from 'node:os'
import { decodeValue, LockClient, StoreClient } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { waitUntil } from '@quorate/test-support/wait-until'
import type { Route } from 'playwright-core'
import { equal, is, match } from 'uvu/assert'
import { putKey } from '../../services/quorate/src/kv/keys.test-support.ts'
import { timeouts } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'
import { overHttp, type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('the web page')

/** Opens a session that requests locks. Returns its name. */
async function holdLocks({ group }: PageContext, name: string, ...locks: readonly string[]): Promise<string> {
  const { submit } = group.node(1).replica.part('locks')
  const session = `anybody:${name}`
  await submit.openSession({ id: session, client: 'anybody', ttlMs: 300_000, lockDelayMs: 0 })

  await submit.acquire({
    session,
    id: '1',
    owner: '',
    wants: locks.map((lock) => ({ mode: 'exclusive', lock })),
    waitMs: null,
    reentrant: false,
    detectDeadlock: true,
    value: null,
  })

  return session
}

const put = (
  { group }: PageContext,
  key: string,
  value: string | Uint8Array,
  ttlMs?: number,
): Promise<unknown> => putKey(group.node(2).replica.part('store'), key, value, ttlMs)

async function get({ group }: PageContext, key: string): Promise<string | Uint8Array | null> {
  await using client = new StoreClient({ urls: [group.url(1)], ...timeouts })
  const found = await client.get(key)
  return found && decodeValue(found)
}

test('the overview shows the message of /status, and all nodes', async ({ group, show }) => {
  const page = await show('overview')

  await page.getByText('quorum', { exact: true }).waitFor()
  const { status } = group.node(1).service
  is(await page.locator('.standing').textContent(), status.standing.message)

  const names = await page.locator('tbody th').allTextContents()
  equal(
    names.map((name) => name[0]),
    ['1', '2', '3'],
  )
})

test("the key editor asks before it overwrites somebody else's change", async (context) => {
  await put(context, 'app/size', 'small')
  const page = await context.show('keys/app/size')

  await page.getByLabel('Value').fill('large')
  await put(context, 'app/size', 'medium')
  await page.getByText('Somebody has changed this key').waitFor()
  is(await page.getByRole('button', { name: 'Save' }).isDisabled(), true)

  await page.getByRole('button', { name: 'Keep my text' }).click()
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText('Saved app/size.').waitFor()
  is(await get(context, 'app/size'), 'large')

  // The history has all three values.
  await page.locator('.changes li').nth(2).waitFor()
  const differences = await page.locator('.difference').allTextContents()
  equal(differences.slice(0, 3), ['-medium\n+large\n', '-small\n+medium\n', '+small\n'])
})

test('the history shows who changed a key, and each change can be reverted', async (context) => {
  const bytes = Uint8Array.of(0xff, 0)
  for (const value of [bytes, 'text']) await put(context, 'reverted', value)
  const page = await context.show('keys/reverted')
  const changes = page.locator('.changes li')
  const revert = async (index: number, expectedCount: number): Promise<unknown> => {
    for (const _ of ['ask', 'confirm']) await changes.nth(index).getByRole('button').click()
    await changes.nth(expectedCount - 1).waitFor()
    return get(context, 'reverted')
  }

  match((await changes.first().textContent()) ?? '', 'changed by ann')
  // Reverting the newest change restores the bytes, and adds a third change.
  equal(await revert(0, 3), bytes)

  // The editor would save the base64 of these bytes as text.
  await page.getByText('The value is not text').waitFor()
  is(await page.getByRole('button', { name: 'Save' }).count(), 0)

  // Reverting a deletion brings the key back.
  await context.group.node(1).app.inject({ method: 'DELETE', url: '/keys/reverted' })
  await changes.nth(3).waitFor()
  equal(await revert(0, 5), bytes)
})

test('the editor keeps the carriage returns of a value, and the dots and slashes of its key', async (context) => {
  const key = 'windows//../file'
  await put(context, key, 'a\r\nb\r\n')
  const page = await context.show(`keys/${key}`)

  const field = page.getByLabel('Value', { exact: true })
  await field.press('Control+Home')
  await field.pressSequentially('xy\nz')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(`Saved ${key}.`).waitFor()

  is(await get(context, key), 'xy\r\nza\r\nb\r\n')
})

test('the editor validates JSON, does not trigger page shortcuts, and obeys the security policy', async (context) => {
  await put(context, 'limits', '{"size": 1}')
  const page = await context.show('overview')
  const violations: string[] = []
  page.on(
    'console',
    (message) => message.text().includes('Content Security') && violations.push(message.text()),
  )

  await page.goto(`${context.group.url(1)}/#/keys/limits`)
  const field = page.getByLabel('Value', { exact: true })
  await field.press('End')
  await field.press('1')
  await page.getByText('This is not valid JSON').waitFor()

  await field.fill('{"size": 2}')
  await page.getByText('This is not valid JSON').waitFor({ state: 'detached' })
  await field.press('Control+Enter')
  await page.getByText('Saved limits.').waitFor()

  is(await get(context, 'limits'), '{"size": 2}')
  equal(violations, [])
})

test('a value can be edited even if the editor cannot be loaded', async (context) => {
  await put(context, 'plain', 'old')
  const page = await context.show('overview')
  await page.route('**/assets/code-editor*', (route) => route.abort())

  await page.goto(`${context.group.url(1)}/#/keys/plain`)
  await page.getByLabel('Value', { exact: true }).fill('new')
  await page.getByRole('button', { name: 'Save' }).click()

  await waitUntil(async () => (await get(context, 'plain')) === 'new')
})

test('a holder is named after its application and host, and the locks tile counts it', async ({
  group,
  show,
}) => {
  await using client = new LockClient({ urls: [group.url(1)], ...timeouts })
  await using session = await client.openSession({ ttlMs: 300_000 })
  await session.acquire('named')

  const page = await show('overview')
  // The tile's label and its count have no space between them.
  await page.getByLabel('The service locks').getByText('held1', { exact: true }).waitFor()
  await page.getByLabel('The service locks').getByRole('link').click()
  await page.getByRole('option', { name: `on ${hostname()} (pid ${process.pid})` }).waitFor()
})

test('the log hides renewals unless asked, but shows that a session has expired', async (context) => {
  const { submit } = context.group.node(1).replica.part('locks')
  const session = await holdLocks(context, 'renewed', 'renewed')
  await submit.keepAlive([session])

  const page = await context.show('log')
  await page.getByRole('option', { name: 'anybody:renewed' }).first().waitFor()

  await submit.keepAlive([session])
  await submit.openSession({ id: 'anybody:brief', client: 'anybody', ttlMs: 1, lockDelayMs: 0 })
  await page.getByRole('option', { name: 'expire anybody:brief' }).waitFor()

  const renewals = page.getByRole('option', { name: /keepAlive.*renewed/ })
  is(await renewals.count(), 0)

  await page.getByLabel('Renewals').check()
  await renewals.nth(1).waitFor()
  await submit.closeSession(session)
})

test('a lock named .. can be seen, although browsers remove these dots from a path', async (context) => {
  const session = await holdLocks(context, 'dots', '..')
  const page = await context.show('locks/..')

  await page.getByRole('button', { name: 'Release' }).waitFor()
  await context.group.node(1).replica.part('locks').submit.closeSession(session)
})

test('the editor keeps text that the user types while a key is saved or its lease is renewed', async (context) => {
  await put(context, 'typed', '1', 3_000_000)
  const page = await context.show('keys/typed', overHttp)
  const field = page.getByLabel('Value', { exact: true })

  await field.fill('12')
  // Type another character while the request is in flight.
  await page.route('**/commands/store/put', async (route) => {
    await field.press('3')
    await route.continue()
  })
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText('Saved typed.').waitFor()
  is(await field.textContent(), '123')

  // A tick of the countdown must not clear the selection.
  await page.getByLabel('expires after').selectText()
  await page.waitForTimeout(1_500)
  await page.keyboard.type('4000')
  is(await page.getByLabel('expires after').inputValue(), '4000')

  await page.getByRole('button', { name: 'Renew' }).click()
  await page.getByText('Renewed typed.').waitFor()
  is(await field.textContent(), '123')

  // The user's own change does not count as a conflict.
  await page.getByRole('button', { name: 'Save' }).click()
  await waitUntil(async () => (await get(context, 'typed')) === '123')
})

test('a new key is sent once, even if Ctrl+S is pressed twice', async (context) => {
  const page = await context.show('new-key', overHttp)
  const sent: Route[] = []
  await page.route('**/commands/store/put', (route) => void sent.push(route))

  const name = page.getByLabel('Name', { exact: true })
  await name.fill('twice')
  await name.press('Control+s')
  await waitUntil(() => sent.length > 0)

  await name.press('Control+s')
  await page.evaluate('new Promise((resolve) => setTimeout(resolve, 100))')

  is(sent.length, 1)
})

test('the error for a taken key name still links to that key after the user types another name', async (context) => {
  await put(context, 'taken', '')
  const page = await context.show('new-key')

  const name = page.getByLabel('Name', { exact: true })
  await name.fill('taken')
  await name.press('Control+Enter')
  const link = page.getByRole('alert').getByRole('link')
  await link.waitFor()

  await name.fill('taken-2')

  is(await link.getAttribute('href'), '#/keys/taken')
})

test('a keystroke with a modifier, such as Alt+Left for "back", does not collapse a branch', async (context) => {
  await put(context, 'branch/leaf', '1')
  const page = await context.show('keys/branch/leaf')
  const leaf = page.getByRole('treeitem', { name: 'leaf' })
  await leaf.waitFor()

  await page.getByRole('tree').press('Alt+ArrowLeft')

  is(await leaf.getAttribute('aria-selected'), 'true')
})

test('the list of keys stays complete while the page moves to another node', async (context) => {
  await put(context, 'listed', '1')
  const page = await context.show('keys', overHttp)
  const key = page.getByRole('treeitem', { name: 'listed' })
  await key.waitFor()

  // The next node has sent no keys yet.
  const folderRequested = new Promise((resolve) =>
    page.route(`${context.group.url(2)}/queries/store/folder`, resolve),
  )
  await page.getByLabel('Node that serves').selectOption('2')
  await folderRequested

  is(await key.count(), 1)
})

test('the page shows that somebody else has renewed a lease', async ({ group, show }) => {
  const store = group.node(2).replica.part('store')
  await putKey(store, 'leased', '1', 3_000_000)
  const page = await show('keys/leased')
  const readSeconds = async (): Promise<number> => Number(await page.getByLabel('expires after').inputValue())

  // The page may show 3,001 seconds: it counts from its last status, which can be older than the key.
  is((await readSeconds()) < 4_000, true)

  const caller = { name: 'ann', hasShare: false }
  await store.submit.renew({ key: 'leased', condition: 'any', ttlMs: 6_000_000, caller })
  await waitUntil(async () => (await readSeconds()) > 4_000)
})

test('a request that got no response is retried', async (context) => {
  await put(context, 'lonely', 'here')
  const page = await context.show('keys')
  const key = page.getByRole('treeitem', { name: 'lonely' })
  await key.waitFor()

  await page.context().setOffline(true)
  await key.click()
  await page.locator('.details').getByText('No node responds.').first().waitFor()

  await page.context().setOffline(false)
  await page.getByLabel('Value', { exact: true }).waitFor()
  await page.locator('.changes li').waitFor()
})

test('the page shows an alert while no node responds', async ({ show }) => {
  const page = await show('overview', overHttp)
  const alert = page.getByRole('alert').filter({ hasText: 'No node responds' })
  await page.getByLabel('Node that serves this page').last().waitFor()

  await page.route('**/watches/**', (route) => route.abort())

  // This restarts the streams. They never become live.
  await page.getByRole('combobox', { name: 'Node that serves this page' }).selectOption('2')
  await page.getByRole('button', { name: 'Use any node' }).click()
  await alert.waitFor()

  await page.unrouteAll()
  await alert.waitFor({ state: 'detached' })
})

test('the state can be seen as it was before a change', async (context) => {
  const { replica } = context.group.node(2)
  const paint = (description: string) =>
    replica
      .part('jobs')
      .submit.put({ name: 'app/color', spec: { handler: 'none', description }, condition: 'any', by: 'ann' })
  await paint('red')
  const index = replica.status.applied
  await paint('blue')

  const page = await context.show(`log/${index}/jobs/jobs/app%2Fcolor/spec/description`)
  await page.locator('.part pre').getByText('red').first().waitFor()

  await page.getByLabel('Entry after').click()
  await page.locator('.part pre').getByText('blue').first().waitFor()
})

test('a key can be selected in the state tree even if it has the same name as the row "Show more …"', async (context) => {
  await put(context, 'Show more …', 'x')
  const index = context.group.node(2).replica.status.applied

  const page = await context.show(`log/${index}/store/keys/none`)
  await page.getByRole('treeitem', { name: 'Show more …' }).click()
  await page.getByRole('heading', { name: 'Show more …' }).waitFor()
})

test('an empty log is not blamed on a filter that was cleared', async ({ show }) => {
  const page = await show('overview', overHttp)
  await page.route('**/queries/admin/log', (route) =>
    route.fulfill({
      headers: { 'quorate-node': '1' },
      json: { result: { first: 0, records: [], before: null } },
    }),
  )

  await page.getByRole('link', { name: 'Log' }).click()
  const filter = page.getByPlaceholder('Filter')
  await filter.fill('x')
  await page.getByText('No entry in the log matches the filter.').waitFor()

  await filter.fill('')
  await page.getByText('The log is empty').waitFor()
})

test('an operator can take a lock from its holder, after a warning', async (context) => {
  await holdLocks(context, 'me', 'backup')
  const page = await context.show('locks')

  await page.getByRole('option', { name: 'backup' }).click()
  await page.getByRole('button', { name: 'Release …' }).click()
  match((await page.getByRole('dialog').textContent()) ?? '', 'anybody:me loses this lock immediately')

  await page.getByRole('button', { name: 'Release the lock' }).click()
  await page.getByText('Nobody holds this lock.').waitFor()
  is(context.group.node(1).replica.state.locks.holders.size, 0)
})

test('the Release dialog closes when the user goes back to another lock', async (context) => {
  await holdLocks(context, 'two', 'first', 'second')
  const page = await context.show('locks/first')
  await page.getByRole('heading', { name: 'first' }).waitFor()
  await page.getByRole('option', { name: 'second' }).click()
  await page.getByRole('heading', { name: 'second' }).waitFor()

  await page.getByRole('button', { name: 'Release …' }).click()
  await page.goBack()
  await page.getByRole('heading', { name: 'first' }).waitFor()

  is(await page.getByRole('dialog').count(), 0)
})

test('if the nodes reject a search, the page shows why', async (context) => {
  await holdLocks(context, 'searched', 'present')
  const page = await context.show('locks')
  await page.getByRole('option', { name: 'present' }).waitFor()

  await page.getByPlaceholder('Starts with').fill('x'.repeat(3_000))
  await page.locator('.problem').waitFor()
})

test('the list of sessions shows how many requests each session has', async (context) => {
  const session = await holdLocks(context, 'counted', 'x', 'y')
  const page = await context.show('sessions')
  const row = page.getByRole('option', { name: session })

  // One request covers both locks.
  is(await row.locator('.sessions-row > :nth-child(3)').textContent(), '1')
  is(await page.locator('.head .sessions-row > :nth-child(3)').textContent(), 'Requests')

  await row.click()
  await page.getByRole('heading', { name: 'Requests for locks 1' }).waitFor()
})

test('the page fails over to another node when its node dies', async (context) => {
  const { group, show } = context
  const page = await show('keys')
  await page.getByRole('treeitem', { name: 'app/' }).waitFor()

  // Start waiting before the crash. The notice is shown for only a few seconds, and `crash` may take longer.
  const noticeShown = page.getByText(/^The page now uses node [23]\.$/).waitFor()
  await group.crash(1)
  await noticeShown

  await put(context, 'after-the-loss', 'yes')
  await page.getByRole('treeitem', { name: 'after-the-loss' }).waitFor()
  await group.restart(1)
})

test('the page leaves an isolated node for one that has a majority', async ({ group, show }) => {
  const page = await show('')
  await page.getByText('All nodes are ready').first().waitFor()

  const noticeShown = page.getByText(/^The page now uses node [23]\.$/).waitFor()
  group.network.partition([[1], [2, 3]])
  await noticeShown

  group.network.heal()
  await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
})

test('the editor shows how long a lease lasts, even after the clocks were set', async (context) => {
  const { now } = Date
  Date.now = () => now() + 3_600_000

  try {
    await put(context, 'leased', 'x', 3_000_000)
    const page = await context.show('keys/leased')
    const seconds = Number(await page.getByLabel('expires after').inputValue())

    // The TTL is 3,000 s. An error of one hour in either direction would fall outside this range.
    is(seconds > 1 && seconds < 4_000, true, `${seconds} s`)
  } finally {
    Date.now = now
  }
})

test('the log shows no entries that the group has lost', async (context) => {
  const { group, show } = context
  for (let count = 0; count < 20; count++) await put(context, 'lost', `${count}`)
  const page = await show('log')
  const rows = page.getByRole('option')
  await rows.filter({ hasText: 'lost' }).first().waitFor()

  for (const nodeid of [1, 2, 3]) await group.crash(nodeid)
  await Promise.all([1, 2, 3].map((nodeid) => group.restart(nodeid)))
  await put(context, 'found', 'yes')
  await rows.filter({ hasText: 'found' }).waitFor()

  is(await rows.filter({ hasText: 'lost' }).count(), 0)
})

test('older entries that arrive after the filter changed are discarded', async (context) => {
  await put(context, 'needle', '')
  for (let count = 0; count < 250; count++) await put(context, 'hay', `${count}`)

  const page = await context.show('log', overHttp)
  const rows = page.getByRole('listbox').getByRole('option')
  await rows.first().waitFor()

  // Hold back the request for the next page of older entries. A page has 200 records.
  const intercepted = new Promise<Route>((resolve) =>
    page.route('**/queries/admin/log', (route) => {
      const { limit, before } = JSON.parse(`${route.request().postData()}`)
      return limit === 200 && before !== undefined ? resolve(route) : route.continue()
    }),
  )

  await page.getByRole('listbox').press('End')
  const lateRoute = await intercepted
  await page.getByPlaceholder('Filter').fill('needle')
  await waitUntil(async () => (await rows.count()) === 1)

  const responded = page.waitForResponse((response) => response.request() === lateRoute.request())
  await lateRoute.continue()
  await (await responded).finished()
  await page.evaluate('new Promise((resolve) => setTimeout(resolve, 100))')

  is(await rows.count(), 1)
})

test('the End key leads to older entries, even after thousands of new ones', async (context) => {
  await put(context, 'oldest', '')
  const page = await context.show('log')
  const list = page.getByRole('listbox')
  const rows = list.getByRole('option')
  const oldest = rows.filter({ hasText: 'oldest' })
  await oldest.waitFor()
  const countRecords = async (): Promise<number> => Number(await rows.first().getAttribute('aria-setsize'))

  // The page keeps 5,000 records. Add only 250 at a time: if the log grows too fast, the page omits some.
  for (let shown = await countRecords(); shown < 5_000; shown = await countRecords()) {
    await Promise.all(Array.from({ length: 250 }, (_, count) => put(context, 'newer', `${count}`)))
    await waitUntil(async () => (await countRecords()) >= Math.min(shown + 250, 5_000))
  }

  await page.getByRole('button', { name: 'Pause' }).click()

  await waitUntil(async () => {
    const before = await countRecords()
    await list.press('End')

    // Check after the response to each press: the next one may scroll past `oldest`, to entries from before
    // this test.
    await waitUntil(async () => (await countRecords()) > before || (await oldest.count()) === 1)
    return (await oldest.count()) === 1
  })
})

test('no tab is wider than a phone', async ({ show }) => {
  const page = await show('overview', { viewport: { width: 360, height: 740 }, isMobile: true })
  for (const tab of ['Overview', 'Locks', 'Keys', 'Jobs', 'Log']) {
    await page.getByLabel('Tabs').getByRole('link', { name: tab }).click()
    await page.locator('main .panel').first().waitFor()
    is(await page.evaluate('document.documentElement.scrollWidth'), 360, tab)
  }
})

test("the page asks for a token, and shows what the token's role does not permit", async (context) => {
  const { show } = context
  await context.group.close()
  context.group = await DevGroup.open(service, { insecure: false, log: null })
  await context.group.createToken('ann', { role: 'reader', token: 'ann' })

  const page = await show('log')
  await page.clock.install()
  await page.reload()
  await page.getByLabel('Token').waitFor()

  // The nodes are responding, if only to ask for a token.
  await page.clock.runFor(10_000)
  is(await page.getByText('No node responds').count(), 0)

  await page.getByLabel('Token').fill('wrong')
  await page.keyboard.press('Enter')
  await page.getByText('The token is unknown').waitFor()

  await page.getByLabel('Token').fill('ann')
  await page.keyboard.press('Enter')
  await page.getByText('needs the role operator').waitFor()

  await page.getByLabel('Tabs').getByRole('link', { name: 'Keys' }).click()
  is(await page.getByRole('button', { name: 'New key' }).isDisabled(), true)
})

test('an identity with prefixes is offered only what it may use, and none of its requests is denied', async ({
  group,
  show,
}) => {
  const token = await group.createToken('shop', {
    role: 'operator',
    prefixes: { keys: ['shop/'], jobs: ['shop/'] },
  })
  const store = group.node(1).replica.part('store')
  const jobs = group.node(1).replica.part('jobs')

  for (const name of ['shop/size', 'foreign']) {
    await putKey(store, name, '1')
    await jobs.submit.put({ name, spec: { command: 'true', every: '1h' }, condition: 'any', by: 'ann' })
  }

  const page = await show('overview', overHttp)
  const denied: string[] = []
  page.on('response', (response) => response.status() === 403 && denied.push(response.url()))

  await page.goto(`${group.url(1)}/#token=${token}`)
  await page.getByRole('link', { name: 'Log' }).waitFor({ state: 'hidden' })
  equal(await page.getByLabel('Tabs').getByRole('link').allTextContents(), ['Overview', 'Keys', 'Jobs'])

  for (const [address, text] of [
    ['keys/shop%2Fsize', 'Save'],
    ['jobs/shop%2Fsize', 'Run now'],
    ['new-job', 'Name of the function'],
  ]) {
    await page.goto(`${group.url(1)}/#/${address}`)
    await page.getByText(`${text}`, { exact: true }).waitFor()
    await page
      .getByLabel(/^(Keys|Jobs)$/)
      .getByText('size')
      .first()
      .waitFor()

    is(await page.getByText('foreign').count(), 0)
  }

  equal(denied, [])
})

suite.run()
