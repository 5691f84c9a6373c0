// The web page in a real browser: what it shows disappears with its cause.

import { LockClient } from '@quorate/client'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import { is } from 'uvu/assert'
import { type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('outdated content on the web page')

/** Creates a job that no worker handles, and starts a run, which therefore stays open. Returns its id. */
async function startRun({ group }: PageContext, job: string): Promise<number> {
  const { app } = group.node(1)
  await app.inject({ method: 'POST', url: '/commands/jobs/put', body: { job, spec: { handler: 'none' } } })

  const response = await app.inject({ method: 'POST', url: '/commands/jobs/run', body: { job } })
  return response.json().result.runs[0]
}

test('a closed session no longer holds its lock', async ({ group, show }) => {
  await using client = new LockClient({ urls: [group.url(1)], deadlineMs: hangLimitMs })
  const session = await client.openSession()
  await session.acquire('backup')
  const page = await show('sessions')
  await page.getByRole('listbox').getByRole('option').click()
  await page.getByText('holds', { exact: true }).waitFor()

  await session.close()

  await page.getByText('holds', { exact: true }).waitFor({ state: 'hidden' })
  is(await page.getByRole('button', { name: 'Close …' }).isDisabled(), true)
})

test('a search for keys follows their changes', async ({ group, show }) => {
  const page = await show('keys')
  await page.getByRole('searchbox').fill('café')
  await page.getByText('No key contains “café”.').waitFor()

  await group.node(1).app.inject({ method: 'PUT', url: encodeURI('/keys/café'), body: 'open' })

  await page.getByRole('treeitem', { name: 'café' }).waitFor()
})

test('the reason why a job cannot start disappears when its run has finished', async (context) => {
  const run = await startRun(context, 'slow')
  const page = await context.show('jobs/slow')
  await page.getByRole('button', { name: 'Run now' }).click()
  const problem = page.getByRole('alert').getByText(`Run ${run} has not finished`)
  await problem.waitFor()

  await context.group.node(1).app.inject({ method: 'POST', url: '/commands/jobs/stop', body: { run } })

  await problem.waitFor({ state: 'hidden' })
})

test("a job does not show another job's run", async (context) => {
  await startRun(context, 'mine')
  const run = await startRun(context, 'other')

  const page = await context.show(`jobs/mine/${run}`)

  await page.getByText(`Run ${run} belongs to the job other.`).waitFor()
  is(await page.getByRole('button', { name: /^Stop/ }).count(), 0)
})

suite.run()
