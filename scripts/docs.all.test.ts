// Builds the site, and reads it in a browser.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { type Browser, chromium, type Page } from 'playwright-core'
import { test } from 'uvu'
import { equal, match, ok } from 'uvu/assert'
import { buildSite, findBrokenLinks, html, serveSite } from './docs/site.ts'

test('a link to a missing page or heading is reported as broken', () => {
  const folder = temporaryFolder('site')
  const links = ['/', '#top', './index.html#top', 'https://example.org/', '#bottom', '/gone.html']
  writeFileSync(join(folder, 'index.html'), `<h1 id="top">${links.map((link) => `<a href="${link}">`)}`)

  // The link is the fourth word of each message, and a comma follows it.
  equal(
    findBrokenLinks(folder).map((line) => line.split(' ')[3]),
    ['#bottom,', '/gone.html,'],
  )
})

test('the site is served only on the loopback address', async () => {
  const folder = temporaryFolder('site')
  writeFileSync(join(folder, 'index.html'), 'Welcome')
  const server = await serveSite(folder)

  try {
    const { address, port } = server.httpServer.address() as AddressInfo
    equal(address, '127.0.0.1')
    equal(await (await fetch(`http://${address}:${port}/`)).text(), 'Welcome')
  } finally {
    await server.close()
  }
})

test('the site builds, with the API reference and the linked sources', async () => {
  await buildSite(() => {})

  match(readFileSync(join(html, 'api/core/functions/defineMachine.html'), 'utf8'), 'Parameters')
  match(readFileSync(join(html, 'examples/ipam/v2-ts.html'), 'utf8'), 'addRange')
})

const executablePath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()
if (executablePath === '') {
  console.log('The search and the diagrams are not tested. They need a browser: apt-get install chromium.')
}

const browserTest = executablePath === '' ? test.skip : test
const launch = (): Promise<Browser> => chromium.launch({ executablePath, args: ['--no-sandbox'] })

async function openPage(browser: Browser, path: string): Promise<Page> {
  ok(existsSync(join(html, 'index.html')), 'the site is built')

  const page = await browser.newPage()
  page.setDefaultTimeout(300_000)
  await page.route('**', (route) => {
    const { pathname } = new URL(route.request().url())
    return route.fulfill({ path: join(html, pathname.replace(/\/$/, '/index.html')) })
  })

  await page.goto(`http://localhost${path}`, { waitUntil: 'networkidle' })
  return page
}

browserTest('the diagrams render', async () => {
  await using browser = await launch()
  const page = await openPage(browser, '/docs/start/how-it-works.html')

  for (const text of ['PREPARE', 'ACK']) await page.locator('.diagram svg', { hasText: text }).waitFor()
})

browserTest('the search finds a generated page', async () => {
  await using browser = await launch()
  const page = await openPage(browser, '/')

  await page.getByRole('button', { name: 'Search' }).click()
  await page.getByRole('searchbox').fill('quorate_voters_present')
  await page.locator('.result[href*="/reference/metrics"]').first().click()

  await page.getByRole('heading', { name: 'Metrics', level: 1 }).waitFor()
})

test.run()
