// The Jobs tab of the web page in a real browser. The jobs run commands on this host.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { JobSpec } from '@quorate/client'
import { equal, is, match } from 'uvu/assert'
import { overHttp, type PageContext, pageSuite } from './page.test-support.ts'

const { suite, test } = pageSuite('jobs on the web page')

const putJob = ({ group }: PageContext, name: string, spec: JobSpec): Promise<unknown> =>
  group.node(2).replica.part('jobs').submit.put({ name, spec, condition: 'any', by: 'somebody else' })

const specOf = ({ group }: PageContext, name: string): JobSpec | undefined =>
  group.nodes[0]?.replica.state.jobs.jobs.get(name)?.spec

test('a newcomer can create and run a job once the page has the token that --dev prints', async (context) => {
  await context.group.createToken('developer', { role: 'operator', token: 'secret' })
  const page = await context.show('jobs')

  await page.getByRole('link', { name: 'Create the first job' }).click()
  await page.getByText('jobs with a command or an HTTP request only from people whom they know').waitFor()
  is(await page.getByRole('button', { name: 'Create' }).isDisabled(), true)

  await page.goto(`${context.group.url(1)}/#token=secret`)
  await page.waitForURL((url) => !url.hash.includes('secret'))

  await page.getByLabel('Tabs').getByRole('link', { name: 'Jobs' }).click()
  await page.getByRole('button', { name: 'New job' }).click()
  await page.getByRole('textbox', { name: 'Name', exact: true }).fill('hello')
  await page.getByRole('textbox', { name: 'Command' }).fill('echo "Hello, $QUORATE_JOB"; echo Good bye')
  await page.getByRole('button', { name: 'Create' }).click()

  await page.getByRole('button', { name: 'Run now' }).click()
  await page.getByText('Hello, hello').waitFor()
  await page.getByText('Run 1 succeeded').waitFor()

  await page.getByLabel('Search in the output').fill('good')
  is(await page.locator('mark').textContent(), 'Good')
  equal(specOf(context, 'hello'), { every: '1h', command: 'echo "Hello, $QUORATE_JOB"; echo Good bye' })
})

test('the form shows what a schedule means while it is typed', async ({ show }) => {
  const page = await show('new-job', { timezoneId: 'Europe/Berlin' })

  await page.getByText('Calendar').click()
  await page.getByLabel('Minute, hour').fill('30 4 * * MON')
  await page.getByText('At 04:30, only on Monday, Europe/Berlin').waitFor()
  match((await page.locator('.times time').first().textContent()) ?? '', /04:30$/)

  await page.getByLabel('Minute, hour').fill('30 4 * *')
  const problem = page.locator('.problem')
  match((await problem.textContent()) ?? '', /must have 5 fields.*got 4/)
  is(await page.getByRole('button', { name: 'Create' }).isDisabled(), true)

  await page.getByText('After a job').click()
  await problem.waitFor({ state: 'detached' })
})

test('an error from the nodes disappears when the user edits the job again', async ({ show }) => {
  const page = await show('new-job')

  await page.getByRole('textbox', { name: 'Name', exact: true }).fill('hasty')
  await page.getByText('Handler').click()
  await page.getByLabel('Name of the function').fill('hurry')
  await page.getByLabel('Time between two starts').fill('500ms')
  await page.getByRole('button', { name: 'Create' }).click()

  const problem = page.locator('.problem')
  match((await problem.textContent()) ?? '', /at least 1s/)

  await page.getByText('After a job').click()
  await problem.waitFor({ state: 'detached' })
})

test('the form shows the defaults that fit the job', async (context) => {
  await putJob(context, 'hourly', { every: '1h', command: 'true', overlap: 'skip' })
  await putJob(context, 'next', { after: 'hourly', request: { url: 'http://127.0.0.1:1' } })
  // Returns the selected overlap policy, and the placeholder of the timeout.
  const readDefaults = async (job: string): Promise<(string | null)[]> => {
    const page = await context.show(`jobs/${job}`)
    await page.getByRole('button', { name: 'Edit' }).click()
    const overlap = page.getByLabel('If the last run has not finished').locator('option:checked')
    return [
      await overlap.textContent(),
      await page.getByLabel('Longest time of an attempt').getAttribute('placeholder'),
    ]
  }

  equal(await readDefaults('hourly'), ['skip', '1d'])
  equal(await readDefaults('next'), ['run both', '5m'])
})

test("a run's output keeps streaming after the node that serves the page dies", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-'))
  const file = join(folder, 'go')
  await putJob(context, 'long', {
    command: `echo begun; while ! [ -e ${file} ]; do sleep 0.1; done; echo continued`,
  })

  const page = await context.show('jobs/long')
  await page.getByRole('button', { name: 'Run now' }).click()
  await page.getByText('begun').waitFor()

  await context.group.crash(1)
  writeFileSync(file, '')
  await page.getByText('continued').waitFor()
  await page.getByText(/Run \d+ succeeded/).waitFor()

  await context.group.restart(1)
  rmSync(folder, { recursive: true })
})

test('each attempt of a run shows its own outcome and coloured output', async (context) => {
  // Prints green text with an HTML tag that must stay text. Only the second attempt succeeds.
  const command = 'printf "\\033[32m<b>try $QUORATE_ATTEMPT\\033[0m"; [ $QUORATE_ATTEMPT = 2 ] || exit 7'
  await putJob(context, 'retried', { command, retries: 1, retryAfter: '1s' })
  const page = await context.show('jobs/retried')

  await page.getByRole('button', { name: 'Run now' }).click()
  await page.getByText(/Run \d+ succeeded/).waitFor()
  await page.getByText('try 2').waitFor()

  equal(await page.locator('.attempt .coloured').allTextContents(), ['<b>try 2', '<b>try 1'])
  // The summary's cells run together: attempt, status, node, duration and exit code.
  match(
    (await page.locator('.attempt summary').last().textContent()) ?? '',
    /Attempt 1failednode \d.*\dm?s.*7/,
  )
})

test('the list shows the state of each job, and the totals filter it', async (context) => {
  await putJob(context, 'broken', { command: 'false' })
  await putJob(context, 'unused', { command: 'true' })
  await context.group.node(2).replica.part('jobs').submit.run({ name: 'broken', by: 'ann' })

  const page = await context.show('jobs')
  await page.getByRole('option', { name: /^unused ?new/ }).waitFor()

  await page.getByRole('button', { name: '1 failed' }).click()
  await page.getByRole('option', { name: 'unused' }).waitFor({ state: 'detached' })
  await page.getByRole('option', { name: /^broken ?failed/ }).waitFor()
})

test('a new job appears in the list immediately, before the node reports the change', async (context) => {
  await putJob(context, 'older', { command: 'true' })
  const page = await context.show('overview', overHttp)
  // The request is never completed, so the page receives no changes.
  await page.route('**/watches/jobs/changes', () => undefined)

  await page.goto(`${context.group.url(1)}/#/new-job`)
  await page.getByRole('option', { name: 'older' }).waitFor()

  await page.getByText('Handler').click()
  await page.getByRole('textbox', { name: 'Name', exact: true }).fill('fresh')
  await page.getByLabel('Name of the function').fill('mail')
  await page.getByRole('button', { name: 'Create' }).click()
  await page.getByRole('option', { name: 'fresh' }).waitFor()
})

test('the page warns about a job that runs after a job that does not exist', async (context) => {
  await putJob(context, 'follower', { after: 'typo', command: 'true' })
  const page = await context.show('jobs/follower')
  const warning = page.getByText('there is no job “typo”')
  await warning.waitFor()

  await putJob(context, 'typo', { command: 'true' })
  await warning.waitFor({ state: 'detached' })
})

test('a run is stopped only after a second click', async (context) => {
  await putJob(context, 'endless', { command: 'echo begun; sleep 1000' })
  const page = await context.show('jobs/endless')
  await page.getByRole('button', { name: 'Run now' }).click()
  await page.getByText('begun').waitFor()

  await page.getByRole('button', { name: /^Stop run/ }).click()
  await page.getByRole('button', { name: /^Really stop run/ }).click()
  await page.getByText(/Run \d+ stopped/).waitFor()
})

test('the timeline leads to a run with one click', async (context) => {
  await putJob(context, 'timed', { command: 'echo On time' })
  await context.group.node(2).replica.part('jobs').submit.run({ name: 'timed', by: 'ann' })

  const page = await context.show('timeline')
  await page.getByRole('option', { name: 'timed' }).getByRole('link').click()
  await page.getByText('On time').waitFor()
})

test('the timeline marks the current time only while it is in view', async (context) => {
  await putJob(context, 'regular', { every: '1m', command: 'true' })
  const page = await context.show('timeline')
  const row = page.getByRole('option', { name: 'regular' })
  await row.locator('.now').waitFor()

  for (const _ of [1, 2]) await page.getByLabel('Later').click()
  await row.locator('.now').waitFor({ state: 'detached' })
  await row.waitFor()
})

test("the editor asks before it overwrites somebody else's change", async (context) => {
  await putJob(context, 'shared', { every: '1h', handler: 'mail' })
  const page = await context.show('jobs/shared/edit')
  await page.getByLabel('Time between two starts').fill('2h')

  await putJob(context, 'shared', { every: '3h', handler: 'letter' })
  await page.getByText('Somebody has changed this job').waitFor()
  is(await page.getByRole('button', { name: 'Save' }).isDisabled(), true)

  await page.getByRole('button', { name: 'Keep my text' }).click()
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText('Saved shared.').waitFor()
  equal(specOf(context, 'shared'), { every: '2h', handler: 'letter' })
})

test('a job is deleted after a warning', async (context) => {
  await putJob(context, 'old', { command: 'true' })
  const page = await context.show('jobs/old')

  await page.getByRole('button', { name: 'Delete …' }).click()
  await page.getByRole('button', { name: 'Delete the job' }).click()
  await page.getByText('Deleted old.').waitFor()

  is(specOf(context, 'old'), undefined)
})

test('readers see why they cannot start or change a job', async (context) => {
  await putJob(context, 'seen', { command: 'true' })
  await context.group.createToken('eve', { role: 'reader', token: 'eve' })

  const page = await context.show('')
  await page.goto(`${context.group.url(1)}/#token=eve`)
  await page.getByLabel('Tabs').getByRole('link', { name: 'Jobs' }).click()
  await page.getByRole('option', { name: 'seen' }).click()

  for (const [name, role] of [
    ['Run now', 'client'],
    ['Pause', 'operator'],
    ['Edit', 'operator'],
  ] as const) {
    const button = page.getByRole('button', { name, exact: true })
    is(await button.isDisabled(), true)
    match((await button.getAttribute('title')) ?? '', `needs the role ${role}`)
  }
})

test('in the timeline, a failure on one node covers the successes of the others', async (context) => {
  // The three runs have consecutive ids, so exactly one of them fails.
  await putJob(context, 'fleet', { nodes: 'every', command: '[ $((QUORATE_RUN % 3)) = 0 ] && exit 1; true' })
  await context.group.node(2).replica.part('jobs').submit.run({ name: 'fleet', by: 'ann' })

  const row = (await context.show('timeline')).getByRole('option', { name: 'fleet' })
  await row.locator('a.succeeded').nth(1).waitFor()
  await row.locator('a.failed').waitFor()

  // The last link is drawn on top of the others.
  is(await row.getByRole('link').last().getAttribute('class'), 'failed')
})

test('the timeline blames its search, and not its time, if no job matches', async ({ show }) => {
  const page = await show('timeline')

  await page.getByRole('searchbox').fill('no such job')

  await page.getByText('No job that matches the search runs in this time.').waitFor()
})

suite.run()
