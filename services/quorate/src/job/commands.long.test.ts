// Output and exit codes of `quorate job`, with three nodes in this process.

import { text } from 'node:stream/consumers'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes, openTerminal, start, token } from '../program.test-support.ts'
import { openJobNodes } from './nodes.test-support.ts'

const usageExitCode = 2
const notFoundExitCode = 3
const conflictExitCode = 4

const test = suite<{ nodes: Nodes }>('quorate job')

test.before(async (context) => {
  context.nodes = await openJobNodes()
})

test.after(({ nodes }) => nodes.close())

/** Runs a command that must succeed. Returns its output. */
async function jobCommand(...args: string[]): Promise<string> {
  const { code, out, problems } = await finish('job', ...args)
  equal([code, problems], [0, []])
  return out.join('\n')
}

/** Returns the objects that a command prints with `--json`. */
const jobCommandJson = async (...args: string[]) =>
  (await jobCommand(...args, '--json')).split('\n').map((line) => JSON.parse(line))

test('a command is scheduled in one line, and the output says when it will run', async () => {
  const options = ['--cron', '0 2 * * *', '--retries', '3']

  const table = await jobCommand('add', 'backup', ...options, '--', 'echo', "it's", '$HOME')
  match(table, /^JOB .*\nbackup +0 2 \* \* \* +\d{4}-\d\d-\d\dT02:00:00Z +-/)
  match(table, /\nNext times: (\S+T02:00:00Z(, |$)){3}/)

  const [{ spec }] = await jobCommandJson('show', 'backup')
  equal(spec, { cron: '0 2 * * *', command: `echo 'it'\\''s' '$HOME'`, retries: 3 })

  const again = await finish('job', 'add', 'backup', '--', 'true')
  equal([again.code, again.problems.length], [conflictExitCode, 1])
  match(again.problems[0] ?? '', /--replace/)

  await jobCommand('add', 'backup', '--replace', '--', 'exit 3 | cat')
  equal((await jobCommandJson('show', 'backup'))[0].spec, { command: 'exit 3 | cat' })

  is(await jobCommand('delete', 'backup'), 'backup: deleted')
  is((await finish('job', 'delete', 'backup')).code, notFoundExitCode)
})

test('a schedule in another cron dialect is rejected with a suggestion', async () => {
  const { code, problems } = await finish('job', 'add', 'aws', '--cron', '0 2 * * ? *', '--', 'true')
  is(code, usageExitCode)
  match(problems.join('\n'), /AWS.*'0 2 \* \* \*'/)
})

test('a command after -- is not mistaken for the job name', async () => {
  const { code, problems } = await finish(
    'job',
    'add',
    '--cron',
    '0 2 * * *',
    '--',
    'pg_dump',
    '-f',
    'db.sql',
  )

  equal([code, problems[0]], [usageExitCode, 'Write the name of the job before --'])
  is((await finish('job', 'show', 'pg_dump')).code, notFoundExitCode)

  const withDashes = await finish('job', 'add', '--', 'git', 'log', '--', 'file')
  equal([withDashes.code, withDashes.problems[0]], [usageExitCode, 'Write the name of the job before --'])
})

test('a name that starts with a dash can be given between two -- separators', async () => {
  await jobCommand('add', '--', '-x', '--', 'echo', 'a')
  is((await jobCommandJson('ls')).find(({ name }) => name === '-x')?.spec.command, 'echo a')
})

test('a command gets its environment, and --env can be repeated', async () => {
  await jobCommand('add', 'greets', '--env', 'NAME=a=b', '--env', 'EMPTY=', '--', 'echo "$NAME$EMPTY"')
  is(await jobCommand('run', 'greets', '--wait'), 'a=b')
})

test('run --wait prints the output, and returns the exit code of the run', async () => {
  await jobCommand('add', 'fails', '--', 'echo one; printf two; exit 7')

  const run = await finish('job', 'run', 'fails', '--wait')
  equal([run.code, run.out.join('\n')], [7, 'one\ntwo'])
  match(run.problems[0] ?? '', /^Run \d+: failed\. Exit code 7$/)
  is(await jobCommand('logs', 'fails'), 'one\ntwo')

  const [{ id, status, exitCode }] = await jobCommandJson('history', 'fails')
  equal([status, exitCode], ['failed', 7])
  is(await jobCommand('logs', 'fails', `${id}`), 'one\ntwo')
  match(await jobCommand('history', '--text', 'two'), /RUN .*EXIT.*\n.* fails .* failed .* 7 /)

  // Without a match, the table has only its header line.
  is(
    await jobCommand('history', '--text', 'three'),
    (await jobCommand('history', '--text', 'three')).split('\n')[0],
  )
})

test('a warning is printed immediately if no node can run a job', async () => {
  const { code, problems } = await finish('job', 'add', 'foreign', '--user', 'daemon', '--', 'id')
  equal([code, problems.length], [0, 1])
  match(problems[0] ?? '', /^No node can run 'foreign' at present.*job-users/)

  const run = start(['job', 'run', 'foreign', '--wait'])
  await waitUntil(() => run.problems.length > 1)
  match(run.problems[0] ?? '', /^Run \d+: waiting\. Starts as soon as .* command, user daemon$/)
  match(run.problems[1] ?? '', /job-users/)
  equal((await finish('job', 'logs', 'foreign')).problems, ["No run of 'foreign' has started"])

  await jobCommand('stop', 'foreign')
  is(await run.code, 1)
})

test('logs --follow prints the output of a run until the run is stopped', async () => {
  await jobCommand('add', 'lasts', '--', 'echo begun; sleep 1000')
  await jobCommand('run', 'lasts')
  await waitUntil(async () => (await jobCommandJson('show', 'lasts'))[0].last.output.end > 0)

  const logs = start(['job', 'logs', 'lasts', '-f'])
  await waitUntil(() => logs.out.length === 1)
  is(await jobCommand('logs', 'lasts'), 'begun')

  is(await jobCommand('stop', 'lasts'), 'lasts: stopped')
  equal([await logs.code, logs.out], [0, ['begun']])
  is(await jobCommand('stop', 'lasts'), 'lasts: no run to stop')
  is((await jobCommandJson('history', 'lasts'))[0].status, 'stopped')
})

test('show prints a job in the format of `job apply`, without control characters', async () => {
  await jobCommand('add', 'odd', '--every', '1h', '--', 'echo \x9b2J')
  match(
    await jobCommand('show', 'odd'),
    /^odd:\n {2}every: 1h\n {2}command: .*echo \ufffd2J.*\n\nchanged .* by ann\nnext .*\nnodes +1, 2, 3\n/,
  )
})

test('the output of a job cannot control a terminal', async () => {
  await jobCommand('add', 'noisy', '--', String.raw`printf '\033[8mhidden\r\t\033]0;title\007\302\2332J\r\n'`)
  const output = '\x1b[8mhidden\r\t\x1b]0;title\x07\x9b2J\r'
  is(await jobCommand('run', 'noisy', '--wait'), output)

  const shown = '\ufffd[8mhidden\ufffd\t\ufffd]0;title\ufffd\ufffd2J\r\n'
  is(await text(openTerminal('job logs noisy').stdout), shown)
})

test('an unknown job is an error for all commands', async () => {
  for (const name of ['show', 'run', 'stop', 'history', 'logs', 'pause']) {
    const { code, problems } = await finish('job', name, 'missing')
    equal([name, code, problems], [name, notFoundExitCode, ["There is no job 'missing'"]])
  }
})

test("a warning is printed immediately if a job's time has passed", async () => {
  const { code, problems } = await finish('job', 'add', 'late', '--at', '2020-01-01T00:00:00Z', '--', 'true')
  equal([code, problems], [0, ["'late' runs only by hand now, because its time has passed"]])
})

test('a paused job has no next time', async () => {
  await jobCommand('add', 'hourly', '--every', '1h', '--', 'true')
  await jobCommand('pause', 'hourly')
  match(await jobCommand('ls', 'hour'), /hourly +every 1h +paused/)

  await jobCommand('resume', 'hourly')
  match(await jobCommand('ls', 'hour'), /hourly +every 1h +\d{4}-/)
})

test('adding a command without a token is denied, and the error says what to do', async () => {
  delete process.env['QUORATE_TOKEN']
  const { code, problems } = await finish('job', 'add', 'shell', '--', 'id')
  process.env['QUORATE_TOKEN'] = token

  is(code, 1)
  match(problems[0] ?? '', /token.*as root/)
})

for (const [args, message] of [
  [['add', 'x', '--every', 'soon', '--', 'true'], /^every: must be a duration such as 90s.*\nSee/],
  [['add', 'x', '--cron', '* * * *', '--', 'true'], /^The cron expression '\* \* \* \*' must have 5 fields/],
  [
    ['add', 'x', '--at', '2027-12-23T02:00:00', '--', 'true'],
    /^at: must have a time zone, .*2027-12-23T02:00:00Z/,
  ],
  [['add', 'x', '--at', 'noon', '--', 'true'], /^at: must be a time .*'noon'/],
  [['add', 'a b', '--', 'true'], /letters, digits/],
  [
    ['add', 'x', '--cron', '0 2 * * *', '--time-zone', 'Berlin', '--', 'true'],
    /^The time zone must be a name such as Europe\/Berlin \(got 'Berlin'\)\n/,
  ],
  [['add', 'x', '--env', 'PATH', '--', 'true'], /must be like NAME=VALUE/],
  [['add', 'x', '--overlap', 'never', '--', 'true'], /Allowed choices are skip, allow/],
  [['add', 'x'], /missing required argument 'command'/],
  [['run', 'x', '--wait', '--json'], /'--wait' cannot be used with option '--json'/],
] as const) {
  test(`invalid arguments exit with code 2 and an explanation: ${args.join(' ')}`, async () => {
    const { code, problems } = await finish('job', ...args)
    is(code, usageExitCode)
    match(problems.join('\n'), message)
  })
}

test.run()
