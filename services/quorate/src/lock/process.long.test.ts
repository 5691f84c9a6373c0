// Tests `quorate lock run` as a real process: signals, unwritable output and pauses.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, openSync, readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { LockClient } from '@quorate/client'
import { sameSignalMs } from '@quorate/server/internal/command-line'
import { Relay } from '@quorate/test-support/relay'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { type Nodes, openNodes, timeouts, urlsOf } from '../program.test-support.ts'

const lockLostExitCode = 123
const sigintExitCode = 130
const sigtermExitCode = 128 + 15

interface Context {
  nodes: Nodes
  client: LockClient
}

const test = suite<Context>('quorate lock run as a process')
const cliArgs = [...process.execArgv, fileURLToPath(new URL('../main.ts', import.meta.url))]

/** Options for a session that does not expire on a slow host. */
const longTtl = ['--ttl', '60']

/** A command that prints its process id and ignores SIGTERM. */
const ignoreSigterm = ['sh', '-c', "trap '' TERM; echo $$; while :; do sleep 0.1; done"]

test.before(async (context) => {
  context.nodes = await openNodes()
  const urls = urlsOf(context.nodes)
  process.env['QUORATE_URL'] = urls.join(' ')
  context.client = new LockClient({ urls, ...timeouts })
})

test.after(async ({ client, nodes }) => {
  await client.close()
  await nodes.close()
})

/** @param output streams for stdout and stderr */
function start(output: readonly ('pipe' | number)[], ...args: string[]): ChildProcess {
  return spawn(process.execPath, [...cliArgs, 'lock', ...args], { stdio: ['ignore', ...output] })
}

/** True if a process has exited, even if its parent has not reaped it yet. */
function hasExited(pid: number): boolean {
  try {
    return /\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'))
  } catch {
    return true
  }
}

async function firstLine({ stdout }: ChildProcess): Promise<string> {
  const [line] = await once(stdout as NonNullable<typeof stdout>, 'data')
  return `${line}`.trim()
}

test('losing a lock also kills the command of a nested `quorate lock run`, even if stderr is unwritable', async (context) => {
  const output = ['pipe', openSync('/dev/full', 'w')] as const
  const nested = [process.execPath, ...cliArgs, 'lock', 'run', 'further', ...longTtl, '--', ...ignoreSigterm]
  const running = start(output, 'run', 'mute', ...longTtl, '--grace', '0.2', '--', ...nested)
  const pid = Number(await firstLine(running))
  const exited = once(running, 'exit')

  await context.client.forceRelease('mute')

  equal(await exited, [lockLostExitCode, null])
  await waitUntil(() => hasExited(pid))
})

test('if quorate is paused, its command is killed before another client gets the lock', async (context) => {
  const running = start(['pipe', 'pipe'], 'run', 'late', '--ttl', '15', '--', ...ignoreSigterm)
  const exited = once(running, 'exit')
  const pid = Number(await firstLine(running))

  running.kill('SIGSTOP')
  await using session = await context.client.openSession({ ttlMs: 60_000 })
  await using _ = await session.acquire('late')
  ok(hasExited(pid))

  running.kill('SIGCONT')
  equal(await exited, [lockLostExitCode, null])
})

test('if a signal kills a shell, its children can clean up before another client gets the lock', async (context) => {
  const job = "trap 'sleep 0.2; echo cleaned' TERM; echo $$; while :; do sleep 0.1; done"
  const script = ['sh', '-c', 'sh -c "$0"; true', job]
  const running = start(['pipe', 'pipe'], 'run', 'cleaned', ...longTtl, '--grace', '2', '--', ...script)
  const exited = once(running, 'exit')
  const pid = Number(await firstLine(running))
  const remainingOutput = text(running.stdout as NonNullable<typeof running.stdout>)

  running.kill('SIGTERM')
  await using session = await context.client.openSession({ ttlMs: 60_000 })
  await using _ = await session.acquire('cleaned')

  ok(hasExited(pid))
  equal([await remainingOutput, await exited], ['cleaned\n', [sigtermExitCode, null]])
})

test("Ctrl-C after another signal does not kill a shell's children while they clean up", async () => {
  const job = "trap 'sleep 1; echo cleaned' TERM; echo $$; while :; do sleep 0.1; done"
  const script = ['sh', '-c', 'sh -c "$0"; true', job]
  const running = start(['pipe', 'pipe'], 'run', 'twice', ...longTtl, '--grace', '50', '--', ...script)
  const exited = once(running, 'exit')
  await firstLine(running)
  const remainingOutput = text(running.stdout as NonNullable<typeof running.stdout>)

  running.kill('SIGTERM')

  // main.ts ignores a signal that follows another one within half a second.
  await sleep(600)
  running.kill('SIGINT')

  equal([await remainingOutput, await exited], ['cleaned\n', [sigtermExitCode, null]])
})

test('killing quorate kills its command', async () => {
  const running = start(['pipe', 'pipe'], 'run', 'killed', ...longTtl, '--', ...ignoreSigterm)
  const pid = Number(await firstLine(running))

  running.kill('SIGKILL')
  await waitUntil(() => hasExited(pid))
})

test("killing quorate kills a shell's children, even if a signal has already killed the shell", async () => {
  const script = ['sh', '-c', 'echo $$; sh -c "$0"; true', `${ignoreSigterm[2]}`]
  const running = start(['pipe', 'pipe'], 'run', 'shell', ...longTtl, '--grace', '50', '--', ...script)
  const lines = createInterface(running.stdout as NonNullable<typeof running.stdout>)[Symbol.asyncIterator]()
  const shell = Number((await lines.next()).value)
  const command = Number((await lines.next()).value)

  running.kill('SIGTERM')
  await waitUntil(() => !existsSync(`/proc/${shell}`))

  running.kill('SIGKILL')
  await waitUntil(() => hasExited(command))
})

test('a failure to write the output is reported', async (context) => {
  await using session = await context.client.openSession({ ttlMs: 60_000 })
  await session.acquire('listed')

  const listing = start([openSync('/dev/full', 'w'), 'pipe'], 'ls')
  const errorOutput = text(listing.stderr as NonNullable<typeof listing.stderr>)
  equal(await once(listing, 'exit'), [1, null])
  match(await errorOutput, /^The output could not be written: ENOSPC/)
})

/**
 * Script that prints its parent's process id, and then each signal. It exits 100 ms after SIGUSR2, so that it
 * still prints other pending signals.
 */
const signalLogger = `
  for (const name of ['SIGTERM', 'SIGUSR2']) process.on(name, () => console.log(name))
  process.on('SIGUSR2', () => setTimeout(process.exit, 100))
  setInterval(() => {}, 1e6)
  console.log(String(process.ppid))`

/** Returns whether a signal has been sent to the process and not been handled yet (proc(5), `status`). */
const isPending = (pid: number): boolean =>
  /^(Sig|Shd)Pnd:.*[1-9a-f]/m.test(readFileSync(`/proc/${pid}/status`, 'latin1'))

for (const hasTerminal of [false, true]) {
  test(`a signal to the whole process group reaches a command once${hasTerminal ? ', at a terminal too' : ''}`, async () => {
    const quorate = [process.execPath, ...cliArgs, 'lock', 'run', 'group', ...longTtl].join(' ')
    const env = { ...process.env, COUNTING: signalLogger }
    const line = `exec ${quorate} -- ${process.execPath} -e "$COUNTING"`
    const [file, args] = hasTerminal ? ['script', ['-qec', line, '/dev/null']] : ['sh', ['-c', line]]
    const running = spawn(file, args, { env, detached: true, stdio: ['ignore', 'pipe', 'inherit'] })
    const exited = once(running, 'exit')
    const lines: string[] = []

    for await (const outputLine of createInterface(running.stdout)) {
      lines.push(outputLine.trim())
      const pid = Number(lines[0])

      if (lines.length === 1) {
        // A terminal signals only the whole group. Without a terminal, act like timeout(1), which signals the
        // process and then the group.
        if (!hasTerminal) process.kill(pid, 'SIGTERM')
        process.kill(-pid, 'SIGTERM')
      }

      if (lines.length === 2) {
        await waitUntil(() => !isPending(pid))
        process.kill(pid, 'SIGUSR2')
      }
    }

    await exited

    equal(lines.slice(1), ['SIGTERM', 'SIGUSR2'])
  })
}

test('at a terminal, the command receives each signal once, whether it was sent to quorate alone or to the whole group', async () => {
  const quorate = [process.execPath, ...cliArgs, 'lock', 'run', 'alone', ...longTtl].join(' ')
  const line = `exec ${quorate} -- ${process.execPath} -e "$COUNTING"`
  const env = { ...process.env, COUNTING: signalLogger }
  const running = spawn('script', ['-qec', line, '/dev/null'], { env, stdio: ['ignore', 'pipe', 'inherit'] })
  const exited = once(running, 'exit')
  const lines: string[] = []

  for await (const outputLine of createInterface(running.stdout)) {
    lines.push(outputLine.trim())
    const pid = Number(lines[0])
    if (lines.length === 1) process.kill(-pid, 'SIGTERM')

    if (lines.length === 2) {
      // Quorate ignores this signal as a repetition of the first. But the signal still kills the `cat` that
      // detects signals to the whole group (see `GroupWitness`). Quorate must still forward the third signal,
      // which goes to quorate alone.
      await sleep(sameSignalMs / 2)
      process.kill(-pid, 'SIGTERM')
    }

    if (lines.length === 3) {
      await sleep(2 * sameSignalMs)
      process.kill(pid, 'SIGTERM')
    }

    if (lines.length === 4) {
      await sleep(2 * sameSignalMs)
      process.kill(-pid, 'SIGTERM')
      await waitUntil(() => !isPending(pid))
      process.kill(pid, 'SIGUSR2')
    }
  }

  await exited

  is(lines.filter((outputLine) => outputLine === 'SIGTERM').length, 4)
})

test('a signal cancels the wait, and the request leaves the queue', async (context) => {
  await using session = await context.client.openSession({ ttlMs: 60_000 })
  await using _ = await session.acquire('busy')

  for (const [signal, number] of [
    ['SIGQUIT', 3],
    ['SIGUSR1', 10],
    ['SIGUSR2', 12],
  ] as const) {
    const waiting = start(['pipe', 'pipe'], 'run', 'busy', ...longTtl, '--', 'true')

    await waitUntil(async () => (await context.client.get('busy')).waiting > 0)
    waiting.kill(signal)

    equal(await once(waiting, 'exit'), [128 + number, null])
    is((await context.client.get('busy')).waiting, 0)
  }
})

test('if its only node hangs, quorate exits soon after a signal, and immediately after a second Ctrl-C', async (context) => {
  const relay = await Relay.open(context.nodes.url(1))
  const run = (...args: string[]) =>
    start(['pipe', 'pipe'], 'run', '--url', relay.url, ...longTtl, 'hung', '--', ...args)
  const holder = run('sh', '-c', 'echo; exec sleep 60')
  await firstLine(holder)
  const patient = run('true')
  const impatient = run('true')
  await waitUntil(async () => (await context.client.get('hung')).waiting >= 2)

  relay.hang()
  const signalledMs = performance.now()
  const exits = [holder, patient, impatient].map((child) => once(child, 'exit'))
  for (const child of [holder, patient]) child.kill('SIGINT')
  const repeat = setInterval(() => impatient.kill('SIGINT'), 100)
  const first = await Promise.race(exits.map(async (exit, index) => [index, await exit]))
  clearInterval(repeat)

  // `impatient`, at index 2, exits first.
  equal(first, [2, [sigintExitCode, null]])
  for (const exit of exits) equal(await exit, [sigintExitCode, null])
  // Without a signal, the client tries for more than 10 s to close its session.
  ok(performance.now() - signalledMs < 10_000)

  await relay.close()
})

test('nesting `lock run` on the same lock fails, even with another lock in between', async () => {
  const nested = (lock: string, ...options: string[]) => [
    process.execPath,
    ...cliArgs,
    'lock',
    'run',
    lock,
    ...longTtl,
    ...options,
    '--',
  ]

  const running = start(
    ['pipe', 'pipe'],
    'run',
    'outer',
    ...longTtl,
    '--',
    ...nested('between'),
    ...nested('outer'),
    'true',
  )
  match(
    await text(running.stderr as NodeJS.ReadableStream),
    /runs inside another one that holds the lock 'outer'/,
  )

  // Nesting is allowed if both commands only share the lock.
  const sharing = start(
    ['pipe', 'pipe'],
    'run',
    'both',
    '--shared',
    ...longTtl,
    '--',
    ...nested('both', '--shared'),
    'true',
  )
  equal(await once(sharing, 'exit'), [0, null])
})

test('a `lock run` that waits for five seconds says who holds the lock', async ({ client }) => {
  await using session = await client.openSession({ application: 'the holder', ttlMs: 60_000 })
  await session.acquire('busy')

  const waiting = start(['pipe', 'pipe'], 'run', 'busy', ...longTtl, '--', 'true')
  match(
    `${await once(waiting.stderr as NodeJS.ReadableStream, 'data')}`,
    "Waiting for the lock 'busy': held by the holder",
  )

  await session.close()
  await once(waiting, 'exit')
})

test.run()
