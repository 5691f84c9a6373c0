// The React page in Chromium, served as the examples' README says. React runs in StrictMode.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { connect } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { SignJWT } from 'jose'
import { chromium, type Page } from 'playwright-core'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { createServer } from 'vite'
import { type machine, seatService } from './service.ts'

const executablePath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()
if (executablePath === '') {
  console.log('The page of seats is not tested. It needs a browser: apt-get install chromium.')
}
const browserTest = executablePath === '' ? test.skip : test

const secret = 'a secret of at least thirty-two bytes'
const cacheDir = temporaryFolder('vite')

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()

/** Waits until the page is live, lists `own` as the user's seats, and offers all seats except `taken`. */
async function expectSeats(page: Page, own: readonly string[], taken: readonly string[]): Promise<void> {
  const allSeats = [...'ABCDE'].flatMap((row) => [...'12345678'].map((number) => row + number))
  const expected = ['Live', ...allSeats.filter((seat) => !taken.includes(seat)), ...own].join()

  let shown = ''
  await waitUntil(
    async () => {
      shown = (await page.locator('[role=status], fieldset button').allTextContents()).join()
      return shown === expected
    },
    () => `the page shows ${expected} instead of ${shown}`,
  )
}

async function logIn(page: Page, user: string): Promise<void> {
  await page.getByLabel('Your name').fill(user)
  await click(page, 'Log in')
}

/** Returns a function that lists everything the page has displayed since this call, however briefly. */
async function recordTexts(page: Page): Promise<() => Promise<string[]>> {
  await page.evaluate(`
    window.texts = []
    new MutationObserver(() => texts.push(document.body.textContent))
      .observe(document.body, { subtree: true, childList: true, characterData: true })`)
  return () => page.evaluate('texts')
}

async function createSite(urls: readonly string[]) {
  Object.assign(process.env, { SEATS_SECRET: secret, SEATS_URLS: urls.join() })
  const site = await createServer({
    root: 'examples/seats/page',
    cacheDir,
    logLevel: 'warn',
    server: { port: 0 },
  })

  return Object.assign(site, { [Symbol.asyncDispose]: () => site.close() })
}

type Script = (open: (user: string) => Promise<Page>, group: DevGroup<typeof machine>) => Promise<void>

/** Returns a test that runs the script with a new group. It fails if a page has an error. */
const inBrowser = (script: Script) => async (): Promise<void> => {
  const service = seatService({ secret: Buffer.from(secret), charge: async () => true })
  await using group = await DevGroup.open(service, {
    log: null,
    insecure: false,
    allowedHosts: ['127.0.0.1'],
    limits: { deadlineMs: 60_000 },
  })

  await using site = await createSite([1, 2, 3].map((id) => group.url(id)))
  await site.listen()
  await using browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] })
  const problems: string[] = []

  async function open(user: string): Promise<Page> {
    const page = await browser.newPage()
    page.setDefaultTimeout(hangLimitMs)
    page.on('pageerror', (error) => problems.push(`${error}`))

    // The browser itself reports each failed connection. React's warnings have a location in its code.
    page.on(
      'console',
      (message) =>
        /react/.test(message.location().url) && message.type() === 'error' && problems.push(message.text()),
    )

    await page.goto(`${site.resolvedUrls?.local[0]}`)
    await logIn(page, user)
    await expectSeats(page, [], [])

    return page
  }

  await script(open, group)

  equal(problems, [])
}

browserTest(
  'each user sees the free seats and their own, even after a node crashes',
  inBrowser(async (open, group) => {
    const ann = await open('ann')
    const bob = await open('bob')

    await click(ann, 'A1')
    await click(bob, 'B2')
    await expectSeats(ann, ['A1: held'], ['A1', 'B2'])
    await expectSeats(bob, ['B2: held'], ['A1', 'B2'])

    await group.crash(1)
    await click(ann, 'A1: held')
    await click(bob, 'C3')
    await expectSeats(ann, ['A1: sold'], ['A1', 'B2', 'C3'])
    await expectSeats(bob, ['B2: held', 'C3: held'], ['A1', 'B2', 'C3'])

    // Neither of the other nodes has a majority now.
    group.network.partition([[1], [2], [3]])
    await ann.getByText('Connecting …').waitFor()
    is(await ann.getByRole('button', { name: 'A1: sold' }).isDisabled(), true)

    group.network.heal()
    await click(ann, 'A2')
    await expectSeats(bob, ['B2: held', 'C3: held'], ['A1', 'A2', 'B2', 'C3'])
  }),
)

browserTest(
  "after a logout, the next user never sees the previous user's seats",
  inBrowser(async (open) => {
    const page = await open('ann')

    await click(page, 'A1')
    await expectSeats(page, ['A1: held'], ['A1'])

    const listTexts = await recordTexts(page)
    await click(page, 'Log out')
    await logIn(page, 'bob')
    await click(page, 'B2')
    await expectSeats(page, ['B2: held'], ['A1', 'B2'])
    equal([...new Set((await listTexts()).join().match(/\w\d: held/g))], ['B2: held'])

    await click(page, 'Log out')
    await logIn(page, 'ann')
    await expectSeats(page, ['A1: held'], ['A1', 'B2'])
  }),
)

browserTest(
  'an expiring token does not interrupt typing',
  inBrowser(async (open) => {
    const page = await open('ann')
    let tokenRequests = 0

    await page.route('**/login/bob', async (route) => {
      const token = new SignJWT({ sub: 'bob', aud: 'seats' }).setProtectedHeader({ alg: 'HS256' })
      tokenRequests += 1
      await route.fulfill({ body: await token.setExpirationTime('6s').sign(Buffer.from(secret)) })
    })

    await click(page, 'Log out')
    await logIn(page, 'bob')
    await page.getByLabel('Search').click()

    const listTexts = await recordTexts(page)
    await page.keyboard.type('c')
    const before = tokenRequests
    await waitUntil(() => tokenRequests >= before + 2, 'a refreshed token has expired, too')
    await page.keyboard.type('3')

    equal(await page.locator('fieldset button').allTextContents(), ['C3'])
    equal(
      (await listTexts()).filter((text) => !text.includes('Live')),
      [],
    )
  }),
)

test('the component renders on a server, without a request', async () => {
  await using site = await createSite([])
  let tokenRequests = 0
  await using client = connect('http://127.0.0.1:1', { token: () => `${++tokenRequests}` })

  // An import would add React's stand-ins for the types of the DOM to the whole workspace.
  const require = createRequire(import.meta.url)
  const { createElement } = require('react')
  const { renderToString } = require('react-dom/server')

  const { Seats } = await site.ssrLoadModule('/seats.tsx')
  match(renderToString(createElement(Seats, { client })), 'Connecting …')

  await new Promise(setImmediate)
  is(tokenRequests, 0)
})

test("the client's README shows the page's component", () => {
  const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8')
  ok(read('../../docs/services/clients.md').includes(read('page/seats.tsx')))
})

test.run()
