// `quorate job apply` and `export`, with three nodes in this process.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { temporaryFolder } from '../../../../scripts/temporary-folder.ts'
import { finish, type Nodes, openTerminal, start } from '../program.test-support.ts'
import { openJobNodes } from './nodes.test-support.ts'

const test = suite<{ nodes: Nodes }>('files of jobs')

test.before(async (context) => {
  context.nodes = await openJobNodes()
})
test.after(({ nodes }) => nodes.close())

const exported = async (): Promise<string> => (await finish('job', 'export')).out.join('\n')

async function apply(file: string, ...options: string[]) {
  const { code, out, problems } = start(['job', 'apply', '-', ...options], { input: file })
  return { code: await code, text: out.join('\n'), problems: problems.join('\n') }
}

/** Like `apply`, but leaves out the next times, which depend on the date. */
async function applyTimeless(file: string, ...options: string[]) {
  const result = await apply(file, ...options)
  return { ...result, text: result.text.replace(/\n +# Next times: .*/g, '') }
}

const first = `backup:
  cron: 0 2 * * *
  command: pg_dump
verify:
  after: backup
  command: pg_restore`

test('apply shows the changes that a file causes, and makes them', async () => {
  const added = first.replaceAll(/^/gm, '+')
  equal(await applyTimeless(first, '--dry-run'), { code: 0, text: added, problems: '' })
  is(await exported(), '{}')
  equal(await applyTimeless(first, '--yes'), { code: 0, text: `${added}\n2 jobs changed`, problems: '' })
  is((await apply(await exported(), '--yes')).text, 'All jobs in the file are up to date')

  const second = 'backup: { cron: 0 3 * * *, command: pg_dump }'
  const changed = ' backup:\n-  cron: 0 2 * * *\n+  cron: 0 3 * * *\n   command: pg_dump'
  is((await applyTimeless(second, '--yes')).text, `${changed}\n1 job changed`)
  match((await apply(second, '--prune', '--yes')).text, /^-verify:\n(-.*\n)+1 job changed$/)
  is(await exported(), 'backup:\n  cron: 0 3 * * *\n  command: pg_dump')
})

test('a file without jobs deletes nothing', async () => {
  for (const file of ['', '# Generated\n', '{}']) is((await apply(file, '--prune', '--yes')).code, 1)
  is((await apply('', '--yes')).code, 1)
  is((await apply('{}', '--yes')).code, 0)
  is((await finish('job', 'rm', 'backup')).code, 0)
})

test('apply shows the next three times of each job before it changes anything', async () => {
  const timesOf = async (fields: string): Promise<string | undefined> =>
    /^ {3}# Next times: (.*)$/m.exec((await apply(`a: {command: x, ${fields}}`, '--dry-run')).text)?.[1]
  is(
    await timesOf('cron: 0 0 2 1 1-6 * 2099'),
    '2099-01-01T02:00:00Z, 2099-02-01T02:00:00Z, 2099-03-01T02:00:00Z',
  )
  is(await timesOf("cron: 0 0 2 1 1-6 * 2099, expires: '2099-01-15T00:00:00Z'"), '2099-01-01T02:00:00Z')
  is(await timesOf("at: '2099-01-01T03:00:00+01:00'"), '2099-01-01T02:00:00Z')
  is(await timesOf("at: '2001-01-01T00:00:00Z'"), 'none')
  is(await timesOf('after: b'), undefined)
  const [, added] =
    /Next times: (.*)/.exec((await finish('job', 'add', 'a', '--every', '1d', '--', 'y')).out.join()) ?? []
  is(await timesOf('every: 1d'), added)
  is((await finish('job', 'rm', 'a')).code, 0)
})

test('apply changes nothing without a yes', async () => {
  const unasked = await apply(first)
  equal(
    [unasked.code, unasked.problems.split('\n')[0]],
    [2, 'Add --yes to make these changes without a question.'],
  )
})

test('a file with a mistake is refused as a whole, and the error names the job and the field', async () => {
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
  is(await exported(), '{}')
})

test('a file that does not exist is named with its whole path', async () => {
  for (const command of [['apply'], ['import', 'crontab']]) {
    const { code, problems } = await finish('job', ...command, '/nowhere/jobs.yaml')
    equal([code, problems], [1, ['There is no file /nowhere/jobs.yaml']])
  }
})

test('a crontab whose lines seem to name users is translated only with --system or --user', async () => {
  const translate = async (...options: string[]) => {
    const input = '0 2 * * * root pg_dump\n'
    const { code, out, problems } = start(['job', 'import', 'crontab', '-', ...options], { input })
    return { code: await code, text: out.join('\n'), problems: problems.join('\n') }
  }
  const refused = await translate()
  equal([refused.code, refused.text], [2, ''])
  match(refused.problems, /add --system/)
  match((await translate('--system')).text, /command: pg_dump\n {2}user: root$/)
  match((await translate('--user', 'ann')).text, /command: root pg_dump\n {2}user: ann$/)
})

test('a file can reverse a chain of jobs that run one after the other', async () => {
  const chain = (names: readonly string[]): string =>
    names.map((name, i) => `${name}: {command: x${i === 0 ? '' : `, after: ${names[i - 1]}`}}`).join('\n')
  const names = Array.from({ length: 40 }, (_, i) => `job${i}`)
  is((await apply(chain(names), '--yes')).problems, '')
  is((await apply(chain(names.toReversed()), '--yes')).problems, '')
  is((await apply('last: {command: x}', '--prune', '--yes')).problems, '')
})

test('after a change has failed, no further change begins, and the error says what to do', async () => {
  const jobs = Array.from({ length: 200 }, (_, i) => `job${i}: {command: x}`)
  const running = start(['job', 'apply', '-'], {
    isStdinTerminal: true,
    input: jobs.join('\n'),
    // Somebody else adds a job while the question is open.
    ask: async () => {
      await finish('job', 'add', 'job0', '--', 'y')
      return 'yes'
    },
  })
  is(await running.code, 4)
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

test('on a terminal, apply asks for confirmation, and ends after the changes', async () => {
  await finish('job', 'add', 'old', '--', 'true')
  const file = join(temporaryFolder('jobs'), 'jobs.yaml')
  writeFileSync(file, 'new: {command: x}')
  const terminal = openTerminal(`job apply ${file} --prune`)
  // The terminal stays open, but `apply` must not wait for more input.
  terminal.stdin.write('yes\n')
  match(await text(terminal.stdout), /Change \d+ jobs?\? \[y\/N\] .* changed\r\n$/s)
  is(await exported(), 'new:\n  command: x')
})

test('import warns about a password, without repeating it', async () => {
  const input = 'PGPASSWORD=hunter2\n0 2 * * * pg_dump\n'
  const { code, problems } = start(['job', 'import', 'crontab', '-'], { input })
  equal([await code, problems.length], [0, 1])
  match(problems[0] ?? '', /^PGPASSWORD looks like a password(?!.*hunter2).*envFiles/)
})

test.run()
