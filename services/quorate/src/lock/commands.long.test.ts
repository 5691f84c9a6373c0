// Output and exit codes of `quorate lock`, with three nodes in this process.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { LockClient, type LockSession } from '@quorate/client'
import { Relay } from '@quorate/test-support/relay'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes, openNodes, start, timeouts, urlsOf } from '../program.test-support.ts'

const usageExitCode = 2
const notFoundExitCode = 3
const conflictExitCode = 4
const lockLostExitCode = 123
const timeoutExitCode = 124
const rejectedExitCode = 125
const notRunnableExitCode = 126
const commandNotFoundExitCode = 127
const sigintExitCode = 128 + 2
const sigkillExitCode = 128 + 9

interface Context {
  nodes: Nodes
  urls: readonly string[]
  client: LockClient
  session: LockSession
}

const test = suite<Context>('quorate lock')

/** Options for a session that does not expire on a slow host. */
const longTtl = ['--ttl', '60']
const folder = mkdtempSync(join(tmpdir(), 'quorate-lock-'))
const file = join(folder, 'output')

test.before(async (context) => {
  context.nodes = await openNodes()
  context.urls = urlsOf(context.nodes)
  process.env['QUORATE_URL'] = context.urls.join(' ')
  context.client = new LockClient({ urls: context.urls, ...timeouts })
  context.session = await context.client.openSession({ ttlMs: 60_000 })
})

test.after(async ({ client, nodes }) => {
  await client.close()
  await nodes.close()
  rmSync(folder, { recursive: true })
})

const readOrEmpty = (path: string): string => {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}

test("run holds the lock while the command runs, and returns the command's exit code", async (context) => {
  const script = `echo $QUORATE_LOCK_NAME $QUORATE_LOCK_TOKEN > ${file}; exit 7`

  equal(await finish('lock', 'run', 'a/b', '--', 'sh', '-c', script), { code: 7, out: [], problems: [] })

  const [name, token] = readFileSync(file, 'utf8').trim().split(' ')
  equal([name, Number(token) > 0], ['a/b', true])
  is((await context.client.get('a/b')).holders.length, 0)
  is((await finish('lock', 'run', 'a/b', '--', 'sh', '-c', 'kill -9 $$')).code, sigkillExitCode)
})

test('the command inherits QUORATE_TOKEN only with --pass-token', async () => {
  const command = ['--', 'sh', '-c', `echo "token: $QUORATE_TOKEN" >> ${file}.token`]
  process.env['QUORATE_TOKEN'] = 'secret'

  try {
    for (const options of [[], ['--pass-token']]) await finish('lock', 'run', 'a', ...options, ...command)
  } finally {
    delete process.env['QUORATE_TOKEN']
  }

  is(readOrEmpty(`${file}.token`), 'token: \ntoken: secret\n')
})

test('run reports why it could not run the command', async (context) => {
  await using _ = await context.session.acquire('taken')

  const late = await finish('lock', 'run', 'taken', '--timeout', '0.02', '--', 'true')
  equal([late.code, late.problems.length], [timeoutExitCode, 1])
  match(late.problems[0] ?? '', /: held by .* on .* \(pid \d+\)/)

  // A bare name would give 126 if a folder in PATH is unreadable, as with flock(1).
  const absent = await finish('lock', 'run', 'x', '--', './nosuch')
  equal([absent.code, absent.problems], [commandNotFoundExitCode, ['quorate: Command not found: ./nosuch']])

  const directory = await finish('lock', 'run', 'x', '--', '/')
  equal([directory.code, directory.problems], [notRunnableExitCode, ['quorate: Cannot execute /: EACCES']])

  const waiting = start(['lock', 'run', 'taken', ...longTtl, '--', 'true'])
  await waitUntil(async () => (await context.client.get('taken')).waiting > 0)
  const connecting = start(['lock', 'run', '--url', 'http://127.0.0.1:1', 'x', '--', 'true'])
  for (const running of [waiting, connecting]) {
    running.interrupt()
    is(await running.code, sigintExitCode)
  }

  is((await context.client.get('taken')).waiting, 0)
})

test("other clients see the holder's host and command name, but not its arguments", async () => {
  rmSync(file, { force: true })
  const script = `echo > ${file}; sleep 60; : secret`
  const holder = start(['lock', 'run', 'seen', ...longTtl, '--', 'sh', '-c', script])
  await waitUntil(() => readOrEmpty(file) !== '')

  const description = `sh on ${hostname()} (pid ${process.pid})`
  const late = await finish('lock', 'run', 'seen', '--timeout', '0', '--', 'true')
  match(late.problems[0] ?? '', `: held by ${description}`)

  const [line = ''] = (await finish('lock', 'ls', 'seen')).out
  is(line.endsWith(`: ${description}`), true, line)

  await finish('lock', 'release', 'seen', '--force')
  is(await holder.code, lockLostExitCode)
})

test('release --if-token takes the lock only from the holder with that token', async ({ session }) => {
  const { token } = await session.acquire('guarded')
  const release = (expected: number) =>
    finish('lock', 'release', 'guarded', '--force', '--if-token', `${expected}`)

  is((await release(token - 1)).code, conflictExitCode)
  equal((await release(token)).out, ['guarded: taken from 1 holder'])
})

test('run keeps waiting while no node responds', async (context) => {
  const taken = await context.session.acquire('away')
  const relay = await Relay.open(context.urls[0] ?? '')

  // The client gives up its session when no node has responded for 10 s: `--ttl` minus `--grace`.
  const times = ['--ttl', '11', '--grace', '1']
  const run = () => start(['lock', 'run', '--url', relay.url, 'away', ...times, '--', 'sh', '-c', 'exit 7'])
  const running = run()
  const interrupted = run()
  await waitUntil(async () => (await context.client.get('away')).waiting >= 2)

  relay.hang()
  interrupted.interrupt()
  equal([await interrupted.code, interrupted.problems], [sigintExitCode, []])

  const problems = (): string[] => running.problems.filter((line) => !line.startsWith('quorate: Waiting for'))
  await waitUntil(() => problems().length > 0)
  match(problems()[0] ?? '', /^quorate: Lost the place in the queue for 'away'/)

  const { state, submit } = context.nodes.node(1).replica.part('locks')

  // With this limit, no new session can open until the old ones have expired. `run` must try until then.
  await submit.$settings({ ...state.settings, sessionsPerClientMax: 2 })
  relay.goOn()
  await taken.release()
  await running.code
  await submit.$settings(state.settings)
  await relay.close()

  match(problems()[1] ?? '', /^quorate: Still waiting: .* 2 sessions/)
  equal([await running.code, problems().length], [7, 2])
})

test("run keeps waiting while the lock's queue is full", async ({ nodes, urls, client, session }) => {
  const { state, submit } = nodes.node(1).replica.part('locks')
  const taken = await session.acquire('full')
  const first = session.acquire('full')
  await waitUntil(async () => (await client.get('full')).waiting === 1)
  await submit.$settings({ ...state.settings, waitersPerLockMax: 1 })

  const running = start([
    'lock',
    'run',
    '--url',
    `${urls[0]}`,
    'full',
    ...longTtl,
    '--',
    'sh',
    '-c',
    'exit 7',
  ])
  await waitUntil(() => running.problems.length === 1)
  await taken.release()
  await (await first).release()
  await submit.$settings(state.settings)

  equal([await running.code, running.problems.length], [7, 1])
})

for (const isStdinTerminal of [false, true]) {
  test(`a command and its children are killed when the lock is lost${isStdinTerminal ? ', at a terminal too' : ''}`, async () => {
    const ignoreSigterm = `trap "" TERM; echo $$ > ${file}; while :; do sleep 1; done`
    rmSync(file, { force: true })
    const script = `sh -c '${ignoreSigterm}'; true`
    const args = ['lock', 'run', 'lost', ...longTtl, '--grace', '0.1', '--', 'sh', '-c', script]
    const running = start(args, { isStdinTerminal })
    await waitUntil(() => readOrEmpty(file) !== '')

    equal((await finish('lock', 'release', 'lost', '--force')).out, ['lost: taken from 1 holder'])
    is(await running.code, lockLostExitCode)
    match(running.problems[0] ?? '', /^quorate: The lock 'lost' is lost, .* operator/)

    // A process that has exited remains a zombie until its parent reaps it.
    await waitUntil(() => /^$|\) Z /.test(readOrEmpty(`/proc/${readOrEmpty(file).trim()}/stat`)))
  })
}

for (const isStdinTerminal of [false, true]) {
  test(`run says how to kill a command that runs as another user${isStdinTerminal ? ', at a terminal too' : ''}`, async () => {
    rmSync(file, { force: true })
    const script = `echo $$ > ${file}; exec sleep 60`
    const args = ['lock', 'run', 'foreign', ...longTtl, '--grace', '30', '--', 'sh', '-c', script]
    const running = start(args, { isStdinTerminal })
    await waitUntil(() => readOrEmpty(file).endsWith('\n'))
    const pid = Number(readOrEmpty(file))

    // Simulates a command under sudo: only root may signal it.
    const { kill } = process
    process.kill = (to, signal) => {
      if (Math.abs(to) === pid) throw Object.assign(new Error('kill EPERM'), { code: 'EPERM' })
      return kill(to, signal)
    }

    try {
      await finish('lock', 'release', 'foreign', '--force')
      is(await running.code, lockLostExitCode)
      match(running.problems.at(-1) ?? '', / another user\. To kill it: sudo kill -KILL -- -?\d+$/)
    } finally {
      process.kill = kill
      process.kill(pid, 'SIGKILL')
    }
  })
}

test('run can share a lock and take permits of a semaphore', async (context) => {
  await using _ = await context.session.acquire([
    { mode: 'shared', lock: 's' },
    { mode: 'permits', lock: 'p', count: 1, of: 2 },
  ])

  for (const [options, code] of [
    [['s', '--shared'], 0],
    [['s'], timeoutExitCode],
    [['p', '--permits', '1', '--of', '2'], 0],
    [['p', '--permits', '2', '--of', '2'], timeoutExitCode],
  ] as const) {
    is(
      (await finish('lock', 'run', ...options, '--timeout', '0', '--', 'true')).code,
      code,
      options.join(' '),
    )
  }
})

test('ls, show and watch print who holds what', async (context) => {
  await using lock = await context.session.acquire('listed', { value: 'host3' })

  const line = `listed: held by ${context.session.id} (token ${lock.token}): host3`
  equal((await finish('lock', 'ls', 'list')).out, [line])
  equal((await finish('lock', 'show', 'listed')).out, [
    `${line}\n  holder  ${context.session.id} (exclusive, token ${lock.token}): host3`,
  ])
  is(JSON.parse((await finish('lock', 'show', 'listed', '--json')).out[0] ?? '').holders[0].value, 'host3')

  const watch = start(['lock', 'watch', 'listed'])
  await waitUntil(() => watch.out.length === 1)
  await lock.release()
  await waitUntil(() => watch.out.length === 2)
  watch.interrupt()
  equal([await watch.code, watch.out], [sigintExitCode, [line, 'listed: free']])
})

test('show prints how many permits each holder has', async (context) => {
  await using _ = await context.session.acquire([
    { mode: 'permits', lock: 'one', count: 1, of: 2 },
    { mode: 'permits', lock: 'two', count: 2, of: 2 },
  ])

  match((await finish('lock', 'show', 'one')).out[0] ?? '', /\(1 permit, /)
  match((await finish('lock', 'show', 'two')).out[0] ?? '', /\(2 permits, /)
})

test('ls says why nobody gets a lock that is blocked after its holder was lost', async ({ client, urls }) => {
  const session = await client.openSession({ ttlMs: 60_000, lockDelayMs: 60_000 })
  await session.acquire('delayed')

  await fetch(`${urls[0]}/commands/locks/endSession`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ session: session.id }),
  })

  equal((await finish('lock', 'ls', 'delayed')).out, [
    'delayed: held by nobody; blocked for a while, because a holder lost its session',
  ])
})

test('control characters in names do not reach the terminal', async (context) => {
  await using _ = await context.session.acquire('odd\x1b[2J')
  match((await finish('lock', 'ls', 'odd')).out[0] ?? '', /^odd\ufffd\[2J: held/)
})

test('`lock elect` leads until it is interrupted, and observers see the change', async () => {
  const observer = start(['lock', 'elect', 'chief'])
  await waitUntil(() => observer.out.length === 1)

  const leader = start(['lock', 'elect', 'chief', 'host3'])
  await waitUntil(() => observer.out.length === 2)
  leader.interrupt()
  is(await leader.code, sigintExitCode)

  await waitUntil(() => observer.out.length === 3)
  observer.interrupt()
  is(await observer.code, sigintExitCode)
  match(observer.out.join('\n'), /^no leader\nleader: \S+ \(token \d+\): host3\nno leader$/)
})

test('observers see a leader without a value', async ({ session }) => {
  await using lock = await session.acquire('nameless')
  const observer = start(['lock', 'elect', 'nameless'])

  await waitUntil(() => observer.out.length === 1)
  observer.interrupt()
  await observer.code

  equal(observer.out, [`leader: ${session.id} (token ${lock.token})`])
})

test('elect exits if its lock expires while it prints that it was elected', async () => {
  const { code } = start(['lock', 'elect', 'paused', 'host3', '--ttl', '2'], {
    printed: async () => {
      // Simulates a pause of the whole process. Afterwards, its timers run.
      const endMs = performance.now() + 2_000
      while (performance.now() < endMs);
      await sleep(1)
    },
  })

  is(await code, 1)
})

test('a name that starts with - can be given after --', async (context) => {
  equal(await finish('lock', 'run', '--', '-x', '--', 'sh', '-c', 'exit 7'), {
    code: 7,
    out: [],
    problems: [],
  })

  await using _ = await context.session.acquire('-x')
  match((await finish('lock', 'show', '--', '-x')).out[0] ?? '', /^-x: held by/)
  equal((await finish('lock', 'release', '--force', '--', '-x')).out, ['-x: taken from 1 holder'])
  is((await finish('lock', 'release', '-x', '--force')).code, usageExitCode)
})

test('run and release print one line that says why they failed', async () => {
  const long = await finish('lock', 'run', 'x', '--ttl', '1200', '--grace', '400', '--', 'true')
  equal([long.code, long.problems.length], [rejectedExitCode, 1])
  match(long.problems[0] ?? '', /ttlMs must be from 2000 to 300000 \(got 1200000\)/)

  equal(await finish('lock', 'release', 'nobody', '--force'), {
    code: notFoundExitCode,
    out: [],
    problems: ["Nobody holds 'nobody'"],
  })
})

for (const args of [
  [],
  ['sing'],
  ['run', 'x'],
  ['run', '--', 'true'],
  ['run', 'x', '--permits', '2', '--', 'true'],
  ['run', 'x', '--permits', '3', '--of', '2', '--', 'true'],
  ['run', 'x', '--timeout', 'soon', '--', 'true'],
  ['run', 'x', '--ttl', '15', '--grace', '15', '--', 'true'],
  ['release', 'x'],
  ['show'],
  ['ls', '--shared'],
]) {
  test(`invalid arguments exit with code 2 and an explanation: ${args.join(' ')}`, async () => {
    const { code, out, problems } = await finish('lock', ...args)
    equal([code, out], [usageExitCode, []])
    match(problems.join('\n'), /^(Usage: quorate lock|.+\n(.+\n)*See quorate lock( \w+)? --help\.$)/)
  })
}

test.run()
