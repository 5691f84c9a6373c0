import { type ChildProcess, type ChildProcessByStdio, fork, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { constants } from 'node:os'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { hasEnded, read } from '@quorate/test-support/process-state'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { guardProgram } from './guard-program.ts'
import { type LeasedOptions, LeasedProcessError, spawnLeased } from './index.ts'
import { type SystemCalls, systemCalls } from './perl.ts'

const parentScript = fileURLToPath(new URL('./parent.test-support.ts', import.meta.url))
const hourMs = 3_600_000
const fromNow = (ms: number): bigint => process.hrtime.bigint() + BigInt(ms * 1e6)

interface ParentResponse {
  readonly pid: number
  readonly endNs: string
}

/** Tells a parent to let its child's lease expire `ms` from now. */
async function extend(parent: ChildProcess, ms: number): Promise<ParentResponse> {
  parent.send(ms)
  return (await once(parent, 'message'))[0]
}

/** Starts parent.test-support.ts. `beats` grows as long as its child runs. */
function startParent(): { parent: ChildProcess; beats: bigint[] } {
  const parent = fork(parentScript, { silent: true })
  const beats: bigint[] = []
  createInterface(parent.stdout as Readable).on('line', (line) => beats.push(BigInt(line)))
  return { parent, beats }
}

/** Returns the process ids of a parent's guards. */
const findGuards = ({ pid }: ChildProcess): number[] =>
  readdirSync('/proc')
    .map(Number)
    .filter((candidate) => read(`/proc/${candidate}/cmdline`).startsWith(`quorate-guard of process ${pid}`))

for (const fault of ['is paused', 'has a blocked event loop']) {
  test(`a child is killed before its extended lease expires if its parent ${fault}`, async () => {
    const { parent, beats } = startParent()

    await waitUntil(() => beats.length > 0)
    const firstExpiryNs = BigInt((await extend(parent, 3_000)).endNs)
    const { pid, endNs } = await extend(parent, 6_000)
    await waitUntil(() => (beats.at(-1) as bigint) > firstExpiryNs)

    if (fault === 'is paused') parent.kill('SIGSTOP')
    else parent.send('hang')
    await waitUntil(() => hasEnded(pid))
    parent.kill('SIGKILL')
    await once(parent, 'close')

    ok((beats.at(-1) as bigint) < BigInt(endNs), `${beats.at(-1)} < ${endNs}`)
  })
}

test('a child is killed immediately if its parent is killed', async () => {
  const { parent } = startParent()
  const { pid } = await extend(parent, hourMs)

  parent.kill('SIGKILL')
  await waitUntil(() => hasEnded(pid))
})

for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
  test(`a guard that receives ${signal} is replaced`, async () => {
    const { parent } = startParent()
    const { pid } = await extend(parent, hourMs)

    // A guard is found by its process name, which it sets shortly after it starts.
    await waitUntil(() => findGuards(parent).length > 0)
    const [firstGuard] = findGuards(parent) as [number]
    process.kill(firstGuard, signal)
    await waitUntil(() => findGuards(parent).some((guard) => guard !== firstGuard))

    // By the time the parent responds, it has told the new guard about the child.
    await extend(parent, hourMs)
    parent.kill('SIGKILL')
    await waitUntil(() => hasEnded(pid))

    ok(hasEnded(firstGuard))
  })
}

/**
 * Starts a guard, and sends `lines` to it, as a parent does. guard-program.ts describes the lines. Resolves
 * when the guard responds.
 */
async function startGuard(...lines: string[]): Promise<ChildProcessByStdio<Writable, Readable, null>> {
  const guard = spawn('perl', ['-e', guardProgram(process.pid, systemCalls as SystemCalls)], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  guard.stdin.write(lines.map((line) => `${line}\n`).join(''))
  await once(guard.stdout, 'data')
  return guard
}

test('a guard that resumes after SIGSTOP reads the new leases before it kills a child', async () => {
  const child = spawn('sleep', ['1000'], { detached: true })
  const firstExpiryNs = fromNow(3_000)
  const guard = await startGuard(`= -${child.pid} ${randomUUID()} ${firstExpiryNs}`)

  guard.kill('SIGSTOP')
  // Replaces all leases by an empty list, so the guard no longer has a reason to kill the child.
  guard.stdin.write('=\n')
  await waitUntil(() => process.hrtime.bigint() > firstExpiryNs)
  guard.kill('SIGCONT')
  await once(guard.stdout, 'data')

  guard.stdin.end()
  await once(guard, 'exit')

  is(hasEnded(child.pid as number), false)

  child.kill()
})

test("a guard kills a child even if the parent was paused before it could send the child's PID", async () => {
  const mark = randomUUID()
  const otherMark = randomUUID()
  const start = (lease: string): ChildProcess =>
    spawn('sleep', ['1000'], { env: { ...process.env, QUORATE_LEASE: lease } })
  const child = start(mark)
  const bystander = start(otherMark)
  const exited = once(child, 'exit')

  const guard = await startGuard(`= 0 ${mark} ${fromNow(0)}`)
  equal(await exited, [null, 'SIGKILL'])

  guard.stdin.end()
  await once(guard, 'exit')
  is(hasEnded(bystander.pid as number), false)

  bystander.kill()
})

test('if a guard reads several signals together, it sends all of them', async () => {
  const { SIGTERM, SIGCONT } = constants.signals
  for (const signals of [
    [SIGTERM, SIGCONT],
    [SIGCONT, SIGTERM],
  ]) {
    const mark = randomUUID()
    const child = spawn('sleep', ['1000'], { env: { ...process.env, QUORATE_LEASE: mark } })
    const exited = once(child, 'exit')
    const guard = await startGuard(...signals.map((signal) => `${signal} ${process.pid} ${mark}`))

    guard.stdin.end()

    equal(await exited, [null, 'SIGTERM'])
  }
})

/** A one-hour lease that a test can lose. */
function openLease(): { lease: LeasedOptions['lease']; lose: () => void } {
  const controller = new AbortController()
  const endNs = fromNow(hourMs)
  return {
    lease: { signal: controller.signal, expiresAtNs: () => endNs },
    lose: () => controller.abort(new Error('lost')),
  }
}

async function firstLine({ stdout }: ChildProcess): Promise<string> {
  const [line] = await once(stdout as Readable, 'data')
  return `${line}`.trim()
}

for (const detached of [true, false]) {
  const where = detached ? 'in its own process group' : "in its parent's process group"

  test(`if a child is ${where}, a lost lease kills it and its descendants, but no other process`, async () => {
    const { lease, lose } = openLease()
    const bystander = spawn('sleep', ['1000'])
    const ignoreSigterm = "trap '' TERM; echo $$; while :; do sleep 0.1; done"
    const child = spawnLeased('sh', ['-c', 'sh -c "$0"; true', ignoreSigterm], {
      lease,
      killAfterMs: 300,
      detached,
    })
    const pid = Number(await firstLine(child))
    const exited = once(child, 'exit')

    lose()
    // The outer shell exits on SIGTERM.
    equal(await exited, [null, 'SIGTERM'])

    await waitUntil(() => hasEnded(pid))
    is(hasEnded(bystander.pid as number), false)

    bystander.kill()
  })

  test(`child.kill() signals a child ${where} and its descendants`, async () => {
    const { lease } = openLease()
    const script = 'sleep 1000 & echo $!; wait'
    const child = spawnLeased('sh', ['-c', script], { lease, detached })
    const pid = Number(await firstLine(child))

    const exited = once(child, 'exit')
    is(child.kill(), true)
    equal(await exited, [null, 'SIGTERM'])

    await waitUntil(() => hasEnded(pid))
    is(child.kill(), false)
  })
}

test('a lost lease kills a descendant that has another process group and an empty environment', async () => {
  const { lease, lose } = openLease()
  const script = `env -i timeout 1000 sh -c 'echo $$; exec sleep 1000'; true`
  const pid = Number(await firstLine(spawnLeased('sh', ['-c', script], { lease })))

  lose()
  await waitUntil(() => hasEnded(pid))
})

test("a shell's commands can clean up after the shell has exited", async () => {
  const { lease, lose } = openLease()
  const held: Promise<unknown>[] = []
  const hold = (exited: Promise<unknown>) => held.push(exited)
  const job = "trap 'sleep 0.2; echo cleaned; exit' TERM; echo; while :; do sleep 0.01; done"
  const child = spawnLeased('sh', ['-c', 'sh -c "$0"; true', job], { lease: { ...lease, waitUntil: hold } })

  await firstLine(child)
  const cleaned = firstLine(child)
  lose()

  equal(await once(child, 'exit'), [null, 'SIGTERM'])
  is(await cleaned, 'cleaned')

  await Promise.all(held)
})

test('a zombie in the process group of a terminated child does not hold the lease', async () => {
  const { lease, lose } = openLease()
  const held: Promise<unknown>[] = []
  const hold = (exited: Promise<unknown>) => held.push(exited)

  // The first fork leaves the group, and ignores SIGTERM. Its child returns to the group and exits there. The
  // first fork never calls wait(2), so this child stays a zombie.
  const script = `my $group = $$; $| = 1;
    if (!fork) {
      $SIG{TERM} = 'IGNORE'; setpgrp;
      if (!fork) { setpgrp 0, $group; exit }
      select undef, undef, undef, 0.2; print "$$\\n";
    }
    sleep 1000`

  const child = spawnLeased('perl', ['-e', script], { lease: { ...lease, waitUntil: hold } })
  const pid = Number(await firstLine(child))

  lose()
  await Promise.all(held)
  await waitUntil(() => hasEnded(pid))
})

test('a child that ignores SIGTERM receives SIGKILL', async () => {
  const { lease, lose } = openLease()
  const script = `trap '' TERM; echo; while :; do sleep 0.1; done`
  const child = spawnLeased('sh', ['-c', script], { lease, killAfterMs: 100 })

  await firstLine(child)
  lose()

  equal(await once(child, 'exit'), [null, 'SIGKILL'])
})

test('a child receives SIGTERM even if killAfterMs is infinite', async () => {
  const { lease, lose } = openLease()
  const child = spawnLeased('sleep', ['1000'], { lease, killAfterMs: Infinity })

  lose()

  equal(await once(child, 'exit'), [null, 'SIGTERM'])
})

test('if a child exits normally, its descendants keep running', async () => {
  const { lease, lose } = openLease()
  const child = spawnLeased('sh', ['-c', 'sleep 1000 > /dev/null 2>&1 & echo $!'], { lease })
  const closed = once(child, 'close')
  const pid = Number(await firstLine(child))

  await closed
  lose()

  // Terminating another child allows time for a wrong signal to reach the descendant.
  const next = openLease()
  const other = spawnLeased('sleep', ['1000'], { lease: next.lease })
  next.lose()
  await once(other, 'exit')

  is(hasEnded(pid), false)

  process.kill(pid)
})

test('a command that cannot be started causes the same error event as with spawn', async () => {
  const { lease } = openLease()

  // A bare name would give EACCES if a folder in PATH is unreadable.
  const child = spawnLeased('./nosuch', [], { lease })
  const [error] = await once(child, 'error')

  equal([error.code, error.syscall], ['ENOENT', 'spawn ./nosuch'])
})

const throwsCode = (run: () => unknown, code: string): void =>
  throws(run, (error: unknown) => error instanceof LeasedProcessError && error.code === code)

test('nothing is started without a lease, or without a guard', async () => {
  const { lease, lose } = openLease()

  throwsCode(
    () => spawnLeased('true', [], { lease: { ...lease, expiresAtNs: () => fromNow(0) } }),
    'lease-expired',
  )
  throws(
    () => spawnLeased('true', [], { lease, killAfterMs: -1 }),
    /killAfterMs must be at least 0 \(got -1\)/,
  )

  lose()
  throws(() => spawnLeased('true', [], { lease }), /^lost$/)

  // With this PATH, the parent cannot find Perl, which runs the guard.
  const parent = fork(parentScript, { silent: true, env: { ...process.env, PATH: '/nowhere' } })
  let stderr = ''
  parent.stderr?.on('data', (data) => {
    stderr += data
  })
  await once(parent, 'close')
  ok(stderr.includes("code: 'no-guard'"), stderr)
})

test.run()
