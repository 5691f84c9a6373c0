// Tests `quorate config`, and the Settings tab in a real browser.

import type { Setting } from '@quorate/client'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, openNodes } from '../../services/quorate/src/program.test-support.ts'
import { pageSuite } from '../browser/page.test-support.ts'

const usageExitCode = 2
const notFoundExitCode = 3

test('the CLI shows, changes and completes the settings of all services', async () => {
  await using nodes = await openNodes()
  const config = async (nodeid: number, ...args: string[]) => {
    const { code, out } = await finish('config', ...args, '--url', nodes.url(nodeid))
    return { code, out: out.join('\n') }
  }

  const settings: Setting[] = JSON.parse((await config(1, 'ls', '--json')).out)
  equal([...new Set(settings.map(({ name, scope }) => `${name.split('.')[0]} ${scope}`))].sort(), [
    'http node',
    'jobs group',
    'jobs node',
    'limits node',
    'locks group',
    'store group',
    'timeouts node',
  ])
  match(
    (await config(1, 'ls', 'store.')).out,
    /^NAME.*\nstore\.bytesMax .*\n\nAdvanced settings:\nNAME.*\nstore\.operationsMax /s,
  )

  is((await config(2, 'set', 'jobs.jobsMax', '7')).out, 'jobs.jobsMax is 7 on all nodes')
  is((await config(3, 'get', 'jobs.jobsMax')).out, '7')
  match(
    (await config(3, 'ls', 'jobs.', '--changed')).out,
    /^NAME.*\njobs\.jobsMax +7 +20000 +\S+ on node 2 +group .*$/,
  )
  is((await config(3, 'unset', 'jobs.jobsMax')).out, 'jobs.jobsMax is 20000 (the default) on all nodes')
  match((await config(2, 'set', 'jobs.tags.a/b', 'ssd')).out, /^jobs\.tags\.a\/b is ssd on node 2 only/)

  // A node's setting needs a single URL, whereas a group setting can go to any node.
  const twoUrls = ['--url', nodes.url(1), '--url', nodes.url(2)]
  is((await finish('config', 'set', 'jobs.tags.disk', 'ssd', ...twoUrls)).code, usageExitCode)
  is((await finish('config', 'unset', 'jobs.jobsMax', ...twoUrls)).code, 0)

  is((await config(2, 'set', 'jobs.jobsMax', 'many')).code, usageExitCode)
  is((await config(2, 'get', 'jobsMax')).code, notFoundExitCode)
  is((await config(2, 'ls', 'lcks')).code, notFoundExitCode)

  const { out } = await finish('complete', '--', 'config', 'set', '--url', nodes.url(1), 'locks.ttl')
  equal(out, ['locks.ttlMsMax', 'locks.ttlMsMin'])
})

test.run()

const { suite, test: inBrowser } = pageSuite('settings on the web page')

inBrowser(
  'an operator changes a setting, sees why a value is rejected, and restores the default',
  async (context) => {
    const ttlMsMax = (): number => context.group.node(1).replica.state.locks.settings.ttlMsMax
    const page = await context.show('settings')

    await page.getByRole('button', { name: 'Change locks.ttlMsMax' }).click()
    await page.getByLabel('Value').fill('1000')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText('ttlMsMin must be at most ttlMsMax').waitFor()

    await page.getByLabel('Value').fill('600000')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText(/on node 1, .*default: 5m/).waitFor()
    is(ttlMsMax(), 600_000)

    const advanced = page.locator('section', { hasText: 'Advanced settings of the group' })
    await advanced.getByRole('button', { name: 'Change locks.auditMax' }).waitFor()

    await page.getByLabel('Changed only').check()
    await page.getByRole('button', { name: 'Change locks.ttlMsMax' }).click()
    await page.getByRole('button', { name: 'Use the default' }).click()
    await page.getByText('All settings have their defaults.').waitFor()
    is(ttlMsMax(), 300_000)
  },
)

suite.run()
