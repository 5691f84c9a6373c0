// Test suites that open the web page in a real browser, on three nodes in this process.

import { spawnSync } from 'node:child_process'
import { DevGroup } from '@quorate/server'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import * as uvu from 'uvu'
import { build } from 'vite'
import { type Services, service } from '../../services/quorate/src/serve.ts'

export interface PageContext {
  group: DevGroup<Services>
  browser: Browser

  /** Opens the web page of node 1. `address` is the part of the URL after `#/`, such as `jobs`. */
  show(address: string, options?: BrowserContextOptions & Partial<typeof overHttp>): Promise<Page>
}

/** Makes the page fall back to HTTP, so that a test can intercept individual calls. */
export const overHttp = { rejectsWebSockets: true }

const executablePath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()

type AddTest = (name: string, test: uvu.Callback<PageContext>) => void

/** Returns a suite, and the function that adds tests to it. Without a browser, they are skipped. */
export function pageSuite(name: string): { readonly suite: uvu.Test<PageContext>; readonly test: AddTest } {
  const suite = uvu.suite<PageContext>(name)
  if (executablePath === '') {
    console.log(`"${name}" is skipped. It needs a browser: apt-get install chromium.`)
    return { suite, test: suite.skip }
  }

  suite.before(async (context) => {
    await build({ root: 'packages/page', logLevel: 'warn' })
    context.group = await DevGroup.open(service, { log: null, optionsOf: () => ({ storage: undefined }) })
    context.browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] })

    context.show = async (address, { rejectsWebSockets, ...options } = {}) => {
      const browserContext = await context.browser.newContext(options)
      browserContext.setDefaultTimeout(hangLimitMs)
      if (rejectsWebSockets) await browserContext.routeWebSocket('**/websocket', (socket) => socket.close())

      const page = await browserContext.newPage()
      await page.goto(`${context.group.url(1)}/#/${address}`)
      return page
    }
  })

  suite.after.each(async ({ browser }) => {
    await Promise.all(browser.contexts().map((browserContext) => browserContext.close()))
  })

  suite.after(async ({ browser, group }) => {
    await browser?.close()
    await group?.close()
  })

  return { suite, test: suite }
}
