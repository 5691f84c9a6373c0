// Test suites that open the web page in a real browser. `pageSuite` also runs three nodes in this process.

import { spawnSync } from 'node:child_process'
import { DevGroup } from '@quorate/server'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import * as uvu from 'uvu'
import { build } from 'vite'
import { type Services, service } from '../../services/quorate/src/serve.ts'

type PageOptions = BrowserContextOptions & Partial<typeof overHttp>

export interface BrowserSuiteContext {
  browser: Browser

  /** Opens a URL in a new browser context, so that it shares no storage with other pages. */
  open(url: string, options?: PageOptions): Promise<Page>
}

export interface PageContext extends BrowserSuiteContext {
  group: DevGroup<Services>

  /** Opens the web page of node 1. `address` is the part of the URL after `#/`, such as `jobs`. */
  show(address: string, options?: PageOptions): Promise<Page>
}

/** Makes the page fall back to HTTP, so that a test can intercept individual calls. */
export const overHttp = { rejectsWebSockets: true }

/** Empty if Chromium is not installed. */
const chromiumPath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()

/** The name `node.example` lets a test open the page as if from another host. */
const chromiumArgs = ['--no-sandbox', '--host-resolver-rules=MAP node.example 127.0.0.1']

interface Suite<Context> {
  readonly suite: uvu.Test<Context>

  /** Adds a test to the suite. Without a browser, the test is skipped. */
  test(name: string, test: uvu.Callback<Context>): void
}

/** Returns a suite whose tests start their own nodes. `args` are additional arguments for Chromium. */
export function browserSuite<Context extends BrowserSuiteContext = BrowserSuiteContext>(
  name: string,
  args: readonly string[] = [],
): Suite<Context> {
  const suite = uvu.suite<Context>(name)
  if (chromiumPath === '') {
    console.log(`"${name}" is skipped. It needs a browser: apt-get install chromium.`)
    return { suite, test: suite.skip }
  }

  suite.before(async (context) => {
    await build({ root: 'services/page', logLevel: 'warn' })
    context.browser = await chromium.launch({
      executablePath: chromiumPath,
      args: [...chromiumArgs, ...args],
    })
    context.open = (url, options) => openPage(context.browser, url, options)
  })

  suite.after.each(async ({ browser }) => {
    await Promise.all(browser.contexts().map((browserContext) => browserContext.close()))
  })

  // The browser is missing if the setup failed.
  suite.after(({ browser }) => browser?.close())

  return { suite, test: suite }
}

/** Returns a suite whose tests share one group. */
export function pageSuite(name: string, args: readonly string[] = []): Suite<PageContext> {
  const { suite, test } = browserSuite<PageContext>(name, args)
  if (chromiumPath === '') return { suite, test }

  suite.before(async (context) => {
    context.group = await DevGroup.open(service, { log: null, optionsOf: () => ({ storage: undefined }) })
    context.show = (address, options) => context.open(`${context.group.url(1)}/#/${address}`, options)
  })

  // The group is missing if the setup failed.
  suite.after(({ group }) => group?.close())

  return { suite, test }
}

async function openPage(
  browser: Browser,
  url: string,
  { rejectsWebSockets, ...options }: PageOptions = {},
): Promise<Page> {
  const browserContext = await browser.newContext(options)
  browserContext.setDefaultTimeout(hangLimitMs)
  if (rejectsWebSockets) await browserContext.routeWebSocket('**/websocket', (socket) => socket.close())

  const page = await browserContext.newPage()
  await page.goto(url)
  return page
}

/** Shows a tab by clicking its link. */
export function openTab(page: Page, title: string): Promise<void> {
  return page.getByLabel('Tabs').getByRole('link', { name: title }).click()
}

/**
 * Holds back the page's next command, such as `store/put`, until the returned function is called. The page must
 * have been opened with `overHttp`.
 */
export async function delayCommand(page: Page, command: string): Promise<() => void> {
  const released = Promise.withResolvers<void>()
  await page.route(`**/commands/${command}`, (route) => released.promise.then(() => route.continue()))

  return released.resolve
}
