// `quorate job apply` and `export`, with three nodes in this process.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { mock } from 'node:test'
import type { Replica } from '@quorate/core'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes, openTerminal, start } from '../program.test-support.ts'
import { openJobNodes } from './nodes.test-support.ts'
import { parseJobFile } from './yaml.ts'

const usageExitCode = 2
const conflictExitCode = 4

const test = suite<{ nodes: Nodes }>('job files')

test.before(async (context) => {
  context.nodes = await openJobNodes()
})

test.after(({ nodes }) => nodes.close())

const exportJobs = async (): Promise<string> => (await finish('job', 'export')).out.join('\n')

async function apply(file: string, ...options: string[]) {
  const { code, out, problems } = start(['job', 'apply', '-', ...options], { input: file })
  return { code: await code, text: out.join('\n'), problems: problems.join('\n') }
}

/** Like `apply`, but leaves out the next times, which depend on the date. */
async function applyWithoutTimes(file: string, ...options: string[]) {
  const result = await apply(file, ...options)
  return { ...result, text: result.text.replace(/\n +# Next times: .*/g, '') }
}

const first = `backup:
  cron: 0 2 * * *
  command: pg_dump
verify:
  after: backup
  command: pg_restore`

test("apply shows a file's changes and then makes them", async () => {
  const added = first.replaceAll(/^/gm, '+')
  equal(await applyWithoutTimes(first, '--dry-run'), { code: 0, text: added, problems: '' })
  is(await exportJobs(), '{}')

  equal(await applyWithoutTimes(first, '--yes'), { code: 0, text: `${added}\n2 jobs changed`, problems: '' })
  is((await apply(await exportJobs(), '--yes')).text, 'All jobs in the file are up to date')

  const second = 'backup: { cron: 0 3 * * *, command: pg_dump }'
  const changed = ' backup:\n-  cron: 0 2 * * *\n+  cron: 0 3 * * *\n   command: pg_dump'
  is((await applyWithoutTimes(second, '--yes')).text, `${changed}\n1 job changed`)
  match((await apply(second, '--prune', '--yes')).text, /^-verify:\n(-.*\n)+1 job changed$/)
  is(await exportJobs(), 'backup:\n  cron: 0 3 * * *\n  command: pg_dump')
})

test('a file without jobs deletes nothing', async () => {
  for (const file of ['', '# Generated\n', '{}']) is((await apply(file, '--prune', '--yes')).code, 1)
  is((await apply('', '--yes')).code, 1)
  is((await apply('{}', '--yes')).code, 0)

  // The job from the previous test still exists.
  is((await finish('job', 'delete', 'backup')).code, 0)
})

test('apply shows the next three times of each job before it changes anything', async () => {
  const previewTimes = async (fields: string): Promise<string | undefined> =>
    /^ {3}# Next times: (.*)$/m.exec((await apply(`a: {command: x, ${fields}}`, '--dry-run')).text)?.[1]

  is(
    await previewTimes('cron: 0 0 2 1 1-6 * 2099'),
    '2099-01-01T02:00:00Z, 2099-02-01T02:00:00Z, 2099-03-01T02:00:00Z',
  )
  is(await previewTimes("cron: 0 0 2 1 1-6 * 2099, expires: '2099-01-15T00:00:00Z'"), '2099-01-01T02:00:00Z')
  is(await previewTimes("at: '2099-01-01T03:00:00+01:00'"), '2099-01-01T02:00:00Z')
  is(await previewTimes("at: '2001-01-01T00:00:00Z'"), 'none')
  is(await previewTimes('after: b'), undefined)

  // An unchanged interval keeps the times of the existing job.
  const [, added] =
    /Next times: (.*)/.exec((await finish('job', 'add', 'a', '--every', '1d', '--', 'y')).out.join()) ?? []
  is(await previewTimes('every: 1d'), added)
  is((await finish('job', 'delete', 'a')).code, 0)
})

test('apply changes nothing without confirmation', async () => {
  const unconfirmed = await apply(first)
  equal(
    [unconfirmed.code, unconfirmed.problems.split('\n')[0]],
    [usageExitCode, 'Add --yes to make these changes without confirmation.'],
  )
})

test('an invalid file is rejected as a whole, and the error names the job and the field', async () => {
  for (const [file, problem] of [
    [
      'good: {command: x}\nbad: {command: x, retries: many}',
      /^The standard input is invalid.*\n {2}bad\.retries: .*number/,
    ],
    ['good: {command: x}\nbad: {comand: x}', /\n {2}bad: .*comand/],
    ['good: {command: x}\nbad name: {command: x}', /\n {2}bad name: must have 1 to 100 letters/],
    [
      'good: {command: x}\na: {command: x, after: b}\nb: {command: x, after: a}',
      /'a' would run after itself/,
    ],
    ['good: {command: x}\nbad:\n  cron: * * * * *', /line 3[\s\S]*need quotes/],
  ] as const) {
    const { code, problems } = await apply(file, '--yes')
    is(code, 1)
    match(problems, problem)
  }
  is(await exportJobs(), '{}')
})

test('the error for a missing file shows its full path', async () => {
  for (const command of [['apply'], ['import', 'crontab']]) {
    const { code, problems } = await finish('job', ...command, '/nowhere/jobs.yaml')
    equal([code, problems], [1, ['There is no file /nowhere/jobs.yaml']])
  }
})

test("a crontab outside of cron's directories is translated only with --system or --user", async () => {
  const translate = async (...options: string[]) => {
    const input = '0 2 * * * root pg_dump\n'
    const { code, out, problems } = start(['job', 'import', 'crontab', '-', ...options], { input })
    return { code: await code, text: out.join('\n'), problems: problems.join('\n') }
  }

  const rejected = await translate()

  equal([rejected.code, rejected.text], [usageExitCode, ''])
  match(rejected.problems, /add --system/)
  match((await translate('--system')).text, /command: pg_dump\n {2}user: root\n/)
  match((await translate('--user', 'ann')).text, /command: root pg_dump\n {2}user: ann\n/)
})

test('a file can reverse a chain of jobs that run one after the other', async () => {
  const chain = (names: readonly string[]): string =>
    names.map((name, i) => `${name}: {command: x${i === 0 ? '' : `, after: ${names[i - 1]}`}}`).join('\n')
  const names = Array.from({ length: 40 }, (_, i) => `job${i}`)

  is((await apply(chain(names), '--yes')).problems, '')
  is((await apply(chain(names.toReversed()), '--yes')).problems, '')
  is((await apply('last: {command: x}', '--prune', '--yes')).problems, '')
})

test('apply starts no further changes after one fails, and the error says what to do', async () => {
  const jobs = Array.from({ length: 200 }, (_, i) => `job${i}: {command: x}`)

  const running = start(['job', 'apply', '-'], {
    isStdinTerminal: true,
    input: jobs.join('\n'),
    // Somebody else adds a job while the prompt is open.
    ask: async () => {
      await finish('job', 'add', 'job0', '--', 'y')
      return 'yes'
    },
  })

  is(await running.code, conflictExitCode)
  match(
    running.problems.join('\n'),
    /^Only \d{1,2} of 200 changes were confirmed\nSomebody else has just changed 'job0'/,
  )
})

test('apply warns if a job is to run after a job that does not exist', async () => {
  match(
    (await apply('late: {command: x, after: typo}', '--yes')).problems,
    /'late'.* there is no job 'typo'$/,
  )

  await apply('backup: {command: x}\nverify: {command: x, after: backup}', '--yes')
  match(
    (await apply('dump: {command: x}\nverify: {command: x, after: backup}', '--prune', '--yes')).problems,
    /'verify'.* there is no job 'backup'$/,
  )
})

test('on a terminal, apply asks for confirmation and exits after the changes', async () => {
  await finish('job', 'add', 'old', '--', 'true')
  const file = join(temporaryFolder('jobs'), 'jobs.yaml')
  writeFileSync(file, 'new: {command: x}')
  const terminal = openTerminal(`job apply ${file} --prune`)

  // The terminal stays open, but `apply` must not wait for more input.
  terminal.stdin.write('yes\n')

  match(await text(terminal.stdout), /Change \d+ jobs?\? \[y\/N\] .* changed\r\n$/s)
  is(await exportJobs(), 'new:\n  command: x')
})

test('import warns about a password without printing it', async () => {
  const input = 'PGPASSWORD=hunter2\n0 2 * * * pg_dump\n'

  const { code, problems } = start(['job', 'import', 'crontab', '-', '--user', 'ann'], { input })

  equal([await code, problems.length], [0, 1])
  match(problems[0] ?? '', /^PGPASSWORD looks like a password(?!.*hunter2).*envFiles/)
})

test('import warns about a line that does nothing under systemd', async () => {
  const input = '0 2 * * * test -e /run/systemd/system || scrub\n0 3 * * * backup\n'

  const { code, problems } = start(['job', 'import', 'crontab', '-', '--user', 'ann'], { input })

  equal([await code, problems.length], [0, 1])
  match(problems[0] ?? '', /^The job 'scrub' .*systemd/)
})

test('a job file can set, export and preserve the paused state', async () => {
  const show = async (): Promise<string> => (await finish('job', 'export', 'nap')).out.join('\n')

  await apply('nap: { command: sleep, paused: true }', '--yes')
  is(await show(), 'nap:\n  command: sleep\n  paused: true')
  for (const file of [await show(), 'nap: { command: sleep }']) {
    match((await apply(file, '--yes')).text, 'up to date')
  }

  match(
    (await apply('nap: { command: sleep, paused: false }', '--yes')).text,
    '-  paused: true\n+  paused: false',
  )
  is(await show(), 'nap:\n  command: sleep')
})

test('a file may have merge keys, and unquoted numbers where a job needs strings', async () => {
  const file = `web-a: &web { command: true, retries: 2, env: { PORT: 8080, VERSION: 1.10, DEBUG: true } }
web-b: { <<: *web, retries: 3 }`

  is((await apply(file, '--yes')).problems, '')

  const { spec } = JSON.parse((await finish('job', 'show', 'web-b', '--json')).out[0] ?? '')
  equal(spec, { command: 'true', env: { PORT: '8080', VERSION: '1.10', DEBUG: 'true' }, retries: 3 })
})

test('a definition that cannot work is rejected', async () => {
  const request = (headers: string): string => `request: { url: 'http://a', ${headers} }`

  for (const [fields, problem] of [
    ['command: a, every: 1m, delay: 2m', /'delay' must not be longer/],
    ["command: a, cron: '0,5 * * * *', delay: 10m", /'delay' must not be longer/],
    ["command: a, cron: '@daily', overdueAfter: 1h", /'overdueAfter' must not be shorter/],
    ['command: a, at: 2030-01-02T00:00:00Z, expires: 2030-01-01T00:00:00Z', /would never run/],
    [request("headers: { 'X Key': a }"), /name of a header/],
    [request("headerFiles: { 'X-Key:': /a }"), /name of a header/],
    [request('headers: { X-Key: "a\\nb" }'), /one line/],
  ] as const) {
    match((await apply(`wrong: { ${fields} }`, '--dry-run')).problems, problem)
  }
  is((await apply('spread: { command: a, every: 1m, delay: 2m, overlap: allow }', '--dry-run')).code, 0)
})

test('a job whose trigger can never occur is reported', async () => {
  const file = `cause: { command: a }
cause-next: { command: a, after: cause }
cause-late: { command: a, after: cause, on: overdue }`

  match((await apply(file, '--yes')).problems, /'cause-late' .* 'cause' has no overdueAfter/)
  match((await finish('job', 'delete', 'cause')).problems.join(), /'cause-next' .* there is no job 'cause'/)
  match((await finish('job', 'ls', 'cause-next')).out.join(), "but there is no job 'cause'")

  await waitUntil(async () => (await finish('status')).out.join().includes("'cause-next' never starts"))
})

test('apply and delete make the nodes describe no unrelated job', async ({ nodes }) => {
  await apply("unrelated: { command: a, cron: '@yearly' }", '--yes')

  // A node looks up the next time of each job that it describes.
  const prototype: Replica = Object.getPrototypeOf(nodes.node(1).replica)
  const timesOf = mock.method(prototype, 'timesOf')
  await apply("mine: { command: a, cron: '@yearly' }\nmine-next: { command: a, after: mine }", '--yes')
  await finish('job', 'delete', 'mine')
  timesOf.mock.restore()

  const timers = timesOf.mock.calls.map((call) => call.arguments[0])
  equal([...new Set(timers)].sort(), ['due mine', 'due mine-next'])
})

test('apply finds a cycle that leads through jobs outside the file', async () => {
  const chain = 'one: { command: a }\ntwo: { command: a, after: one }\nthree: { command: a, after: two }'
  await apply(chain, '--yes')

  const { problems } = await apply('one: { command: a, after: three }', '--dry-run')

  match(problems, 'one after three after two after one')
})

test('importing a directory reads the same files as cron does', async () => {
  const directory = join(temporaryFolder('cron'), 'etc/cron.d')
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'one'), 'MODE=fast\n0 1 * * * ann backup\n')
  for (const name of ['two', 'two.dpkg-old']) writeFileSync(join(directory, name), '0 2 * * * bob backup\n')

  const { out, problems } = await finish('job', 'import', 'crontab', directory, '--time-zone', 'UTC')

  equal(parseJobFile(out.join('\n'), 'imported'), {
    one: { cron: '0 1 * * *', command: 'backup', user: 'ann', env: { MODE: 'fast' }, whenLost: 'fail' },
    two: { cron: '0 2 * * *', command: 'backup', user: 'bob', whenLost: 'fail' },
  })
  match(problems.join(), /Skipped .*two\.dpkg-old/)
  match((await finish('job', 'apply', directory)).problems.join(), /is a directory/)
})

test('for a job on every node, logs prints the run that failed', async () => {
  const marker = join(temporaryFolder('every'), 'first')
  const command = `echo run $QUORATE_RUN; [ $((QUORATE_RUN % 3)) != $(cat ${marker}) ]`
  await apply(JSON.stringify({ fleet: { nodes: 'every', command } }), '--yes')

  // A different run fails each time, so the newest is not always the failed one.
  for (const remainder of [0, 1]) {
    writeFileSync(marker, `${remainder}`)
    await finish('job', 'run', 'fleet', '--wait')
    const { out, problems } = await finish('job', 'logs', 'fleet')

    is(Number(out[0]?.slice(4)) % 3, remainder)
    match(problems.join(), /on node \d: failed/)
  }
})

test.run()
