// Test suites that open the web page in a real browser, on three nodes in this process.

import { spawnSync } from 'node:child_process'
import { DevGroup } from '@quorate/server'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import * as uvu from 'uvu'
import { build } from 'vite'
import { type Services, service } from '../../services/quorate/src/serve.ts'

type PageOptions = BrowserContextOptions & Partial<typeof overHttp>

export interface PageContext {
  group: DevGroup<Services>
  browser: Browser

  /** Opens the web page of node 1. `address` is the part of the URL after `#/`, such as `jobs`. */
  show(address: string, options?: PageOptions): Promise<Page>
}

/** Makes the page fall back to HTTP, so that a test can intercept individual calls. */
export const overHttp = { rejectsWebSockets: true }

/** Empty if Chromium is not installed. */
const chromiumPath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()

/** The name `node.example` lets a test open the page as if from another host. */
const chromiumArgs = ['--no-sandbox', '--host-resolver-rules=MAP node.example 127.0.0.1']

type AddTest = (name: string, test: uvu.Callback<PageContext>) => void

/** Returns a suite, and the function that adds tests to it. Without a browser, they are skipped. */
export function pageSuite(name: string): { readonly suite: uvu.Test<PageContext>; readonly test: AddTest } {
  const suite = uvu.suite<PageContext>(name)
  if (chromiumPath === '') {
    console.log(`"${name}" is skipped. It needs a browser: apt-get install chromium.`)
    return { suite, test: suite.skip }
  }

  suite.before(async (context) => {
    await build({ root: 'packages/page', logLevel: 'warn' })
    context.group = await DevGroup.open(service, { log: null, optionsOf: () => ({ storage: undefined }) })
    context.browser = await chromium.launch({ executablePath: chromiumPath, args: chromiumArgs })
    context.show = (address, options) => openPage(context, address, options)
  })

  suite.after.each(async ({ browser }) => {
    await Promise.all(browser.contexts().map((browserContext) => browserContext.close()))
  })

  suite.after(async ({ browser, group }) => {
    // Either may be missing if the setup failed.
    await browser?.close()
    await group?.close()
  })

  return { suite, test: suite }
}

/** Opens the page in a new browser context, so that it shares no storage with other pages. */
async function openPage(
  { browser, group }: PageContext,
  address: string,
  { rejectsWebSockets, ...options }: PageOptions = {},
): Promise<Page> {
  const browserContext = await browser.newContext(options)
  browserContext.setDefaultTimeout(hangLimitMs)
  if (rejectsWebSockets) await browserContext.routeWebSocket('**/websocket', (socket) => socket.close())

  const page = await browserContext.newPage()
  await page.goto(`${group.url(1)}/#/${address}`)
  return page
}
