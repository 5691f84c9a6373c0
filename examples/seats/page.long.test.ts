// The React page in Chromium, served as the examples' README says. React runs in StrictMode.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { DevGroup } from '@quorate/server'
import { chromium, type Page } from 'playwright-core'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { createServer } from 'vite'
import { temporaryFolder } from '../../scripts/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../../test/support/wait-until.ts'
import { seatService } from './service.ts'

const executablePath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()
if (executablePath === '')
  console.log('The page of seats is not tested. It needs a browser: apt-get install chromium.')
const browserTest = executablePath === '' ? test.skip : test

const secret = 'a secret of at least thirty-two bytes'

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()

/** Waits until the page is live, and shows exactly these seats as its user's, and these as not free. */
async function expectSeats(page: Page, own: readonly string[], taken: readonly string[]): Promise<void> {
  const all = [...'ABCDE'].flatMap((row) => [...'12345678'].map((number) => row + number))
  const expected = ['Live', ...all.filter((seat) => !taken.includes(seat)), ...own].join()
  let shown = ''
  await waitUntil(
    async () => {
      shown = (await page.locator('[role=status], button').allTextContents()).join()
      return shown === expected
    },
    () => `the page shows ${expected} instead of ${shown}`,
  )
}

browserTest('each user sees the free seats and their own, through the crash of a node', async () => {
  const service = seatService({ secret: Buffer.from(secret), charge: async () => true })
  await using group = await DevGroup.open(service, {
    log: null,
    insecure: false,
    allowedHosts: ['127.0.0.1'],
    limits: { deadlineMs: 60_000 },
  })
  Object.assign(process.env, {
    SEATS_SECRET: secret,
    SEATS_URLS: [1, 2, 3].map((id) => group.url(id)).join(),
  })
  const site = await createServer({
    root: 'examples/seats/page',
    cacheDir: temporaryFolder('vite'),
    logLevel: 'warn',
    server: { port: 0 },
  })
  await using _ = { [Symbol.asyncDispose]: () => site.close() }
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
    await page.goto(`${site.resolvedUrls?.local[0]}?user=${user}`)
    await expectSeats(page, [], [])
    return page
  }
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
  equal(problems, [])
})

test("the client's README shows the page's component", () => {
  const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8')
  ok(read('../../packages/client/README.md').includes(read('page/seats.tsx')))
})

test.run()
