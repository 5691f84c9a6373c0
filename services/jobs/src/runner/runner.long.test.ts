import dns from 'node:dns'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { getPriority, hostname } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { HandlerRun, JobSpec } from '@quorate/client'
import { MemoryNetwork, openReplica } from '@quorate/core'
import type { HeldLock } from '@quorate/locks'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { type JobsReplica, jobs, type ReportInput } from '../machine/machine.ts'
import { outputOf } from '../machine/output.ts'
import { type Run, runKey } from '../machine/state.ts'
import { Applications } from './applications.ts'
import type { RunAttempt } from './attempt.ts'
import { Reports } from './reports.ts'
import { runJobs } from './runner.ts'

interface Context {
  replica: JobsReplica
  applications: Applications

  /** Locks that jobs hold or wait for. Abort one to take the lock away. */
  locks: Map<string, AbortController>

  /** Resolves when jobs can acquire their locks. */
  lockFreed: Promise<void>
}

const test = suite<Context>('runner')

test.before(async (context) => {
  const network = new MemoryNetwork({ nodes: [1] })

  context.replica = await openReplica({
    machine: jobs,
    group: 'jobs',
    transport: network.node(1),
    voters: [1],
  })
  await context.replica.ready()

  context.locks = new Map()
  context.lockFreed = Promise.resolve()
  const holdLock = async (lock: string): Promise<HeldLock> => {
    const lost = new AbortController()
    context.locks.set(lock, lost)
    await context.lockFreed
    const release = (): void => void context.locks.delete(lock)
    return { token: 7, signal: lost.signal, expiresAtNs: () => 2n ** 63n, release }
  }

  context.applications = runJobs(context.replica, {
    kinds: ['command', 'request', 'handler'],
    holdLock,
    pageUrl: () => 'https://proxy.example/quorate/',
  })
})

test.after(({ replica }) => replica.close())

/** Starts a job. Returns the id of its run. */
async function start({ replica }: Context, spec: JobSpec): Promise<number> {
  const name = `job-${replica.state.lastRun}`
  await replica.submit.put({ name, spec, condition: 'any', by: 'ann' })
  const { runs } = await replica.submit.run({ name, by: 'ann' })
  return runs[0] as number
}

const getRun = ({ replica }: Context, id: number): Run => replica.state.runs.get(runKey(id)) as Run
const readOutput = (context: Context, id: number): string =>
  outputOf(context.replica.state, getRun(context, id))

/** Waits until a run finishes. */
async function waitForResult(context: Context, id: number): Promise<Run & { text: string }> {
  const run = await waitUntil(() => getRun(context, id).endedMs !== null && getRun(context, id))
  return { ...run, text: readOutput(context, id) }
}

const runOnce = async (context: Context, spec: JobSpec) => waitForResult(context, await start(context, spec))

// Shell commands

test("a command runs with its job's environment and directory, and its stdout and stderr are captured", async (context) => {
  const command =
    'echo "$QUORATE_JOB $QUORATE_RUN $QUORATE_ATTEMPT $WHO"; echo "$QUORATE_RUN_TOKEN"; pwd >&2; exit 3'

  const { job, id, token, status, exitCode, message, text } = await runOnce(context, {
    command,
    directory: '/usr',
    env: { WHO: 'mä' },
  })

  equal([status, exitCode, message], ['failed', 3, 'Exit code 3'])
  is(text, `${job} ${id} 1 mä\n${token}\n/usr\n`)
})

test('output that is cut off within a UTF-8 character shows a replacement character', async (context) => {
  is((await runOnce(context, { command: "printf 'caf\\351'" })).text, 'caf\uFFFD')
})

test("a command does not see the service's secrets", async (context) => {
  process.env['QUORATE_TOKEN'] = 'secret'
  const { text } = await runOnce(context, { command: 'env' })
  delete process.env['QUORATE_TOKEN']

  is(text.includes('secret'), false)
})

test('limits apply to a command', async (context) => {
  const limits = { cpu: '7s', memoryMb: 1_000, nice: 5 }

  const { text } = await runOnce(context, { command: 'ulimit -t; ulimit -v; nice', limits })

  // `ulimit -v` prints KiB, and 19 is the highest nice value.
  is(text, `7\n1024000\n${Math.min(getPriority() + limits.nice, 19)}\n`)

  // The binaries that apply the limits need not be in the job's PATH.
  is((await runOnce(context, { command: 'echo done', env: { PATH: '/nowhere' }, limits })).text, 'done\n')
})

/** True if a process has exited, even if its parent has not reaped it yet. */
function hasExited(pid: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') Z ')
  } catch {
    return true
  }
}

test('stopping a run kills every process that it started', async (context) => {
  const id = await start(context, { command: 'sleep 1000 & echo $!; setsid sleep 1000 & echo $!; wait' })
  const pids = await waitUntil(() => /^(\d+)\n(\d+)\n$/.exec(readOutput(context, id))?.slice(1))

  await context.replica.submit.stopRun({ run: id, by: 'ann' })

  is((await waitForResult(context, id)).status, 'stopped')
  await waitUntil(() => pids.every(hasExited))
})

test('a run is stopped when it exceeds its timeout', async (context) => {
  const { status, message } = await runOnce(context, { command: 'sleep 1000', timeout: '50ms' })
  equal([status, message], ['timed-out', 'It took longer than its timeout of 50ms'])
})

test('a command that was terminated early does not succeed, even with exit code 0', async (context) => {
  const command = 'trap "exit 0" TERM; echo begun; while :; do sleep 0.01; done'
  is((await runOnce(context, { command, timeout: '1s' })).status, 'timed-out')

  const id = await start(context, { command, lock: 'disk', whenLost: 'fail' })
  await waitUntil(() => readOutput(context, id) === 'begun\n')
  context.locks.get('disk')?.abort(new Error('The lock is lost'))
  is((await waitForResult(context, id)).status, 'lost')
})

test('a run is retried if the helper process that started its command is killed', async (context) => {
  // The parent of the shell is the helper process.
  const command = 'test "$QUORATE_ATTEMPT" = 2 || { kill -KILL $PPID; sleep 1000; }'

  const { status, attempt } = await runOnce(context, { command })

  equal([status, attempt], ['succeeded', 2])
})

test('a run that loses its lock is stopped and counts as lost', async (context) => {
  const command = 'echo $QUORATE_LOCK_TOKEN; sleep 1000'
  const id = await start(context, { command, lock: 'disk', whenLost: 'fail' })

  // The fake `holdLock` grants every lock with token 7.
  await waitUntil(() => readOutput(context, id) === '7\n')
  context.locks.get('disk')?.abort(new Error('The lock is lost'))
  const { status, message } = await waitForResult(context, id)

  equal([status, message, context.locks.size], ['lost', 'The lock is lost', 0])
})

test('a run is retried if its node is cut off while it waits for a lock', async (context) => {
  let cutOff = (_: Error): void => {}
  context.lockFreed = new Promise((_, reject) => {
    cutOff = reject
  })

  const id = await start(context, { command: 'true', lock: 'disk', whenLost: 'fail' })
  await waitUntil(() => context.locks.has('disk'))
  context.lockFreed = Promise.resolve()
  cutOff(new Error('This node was cut off'))
  const { status, attempt } = await waitForResult(context, id)

  equal([status, attempt], ['succeeded', 2])
})

test('endless output is reported in small chunks, with pauses between them', async (context) => {
  const id = await start(context, { command: 'yes' })
  const sizes: number[] = []
  const startedAtMs = performance.now()
  const unsubscribe = context.replica.subscribe(
    () => getRun(context, id).output.end,
    // Omitted characters move the start beyond the last end.
    (end, before) => end > before && sizes.push(end - Math.max(before, getRun(context, id).output.start)),
  )

  await waitUntil(() => sizes.length > 3)
  const tookMs = performance.now() - startedAtMs
  unsubscribe()
  await context.replica.submit.stopRun({ run: id, by: 'ann' })
  await waitForResult(context, id)

  // A report has at most 16,384 characters, and four reports have three pauses of 500 ms between them.
  ok(Math.max(...sizes) < 17_000, `${sizes}`)
  ok(tookMs > 3 * 490, `${tookMs}`)
})

test('closing an output returns its unreported text, and sends no empty report', async () => {
  const sent: ReportInput['output'][] = []
  const report = async ({ output }: ReportInput) => {
    sent.push(output)
    return { begun: [] }
  }
  const reports = new Reports({ submit: { report } } as never)
  const output = reports.open({ run: 1, token: 1 })

  output.add('reported')
  await waitUntil(() => sent.length === 1)
  output.add('returned')
  is((await reports.close(output)).text, 'returned')

  // Longer than the time between two reports.
  await sleep(700)
  equal(sent, [[{ run: 1, token: 1, text: 'reported', omitted: 0 }]])
})

test("during an outage, an attempt's result does not wait for its output to be reported", async () => {
  let isSent = false
  const report = () => {
    isSent = true
    return new Promise(() => {})
  }
  const reports = new Reports({ submit: { report } } as never)
  const output = reports.open({ run: 1, token: 1 })

  output.add('reported')
  await waitUntil(() => isSent)
  output.add('returned')

  // Less than the time after which an attempt loses its lease.
  is((await Promise.race([reports.close(output), sleep(4_000)]))?.text, 'returned')
})

test('a node rejects runs that its configuration does not permit, even if the group assigns them', async (context) => {
  const { replica } = context
  const forbidden: readonly JobSpec[] = [
    { command: 'id', user: 'daemon' },
    { command: 'id', tag: 'ssd' },
    { command: 'id', user: 'nobody; id' },
    { command: 'id', directory: 7 as never },
    { command: 'id\0 -u' },
  ]

  // Forge the labels of this node, as a hostile member of the group could.
  replica.setLabels(['command', 'user daemon', 'tag ssd', 'user nobody; id'])
  for (const spec of forbidden) {
    const { status, text, message } = await runOnce(context, spec)
    equal([status, text], ['failed', ''], message)
  }

  replica.setLabels(replica.state.nodes.get('1')?.labels ?? [])
})

// HTTP requests and secrets

/** Starts a server that handles one request, and calls `use` with its URL. Returns the request. */
async function withServer(
  status: number,
  use: (url: string) => Promise<void>,
): Promise<{ request: IncomingMessage; body: string }> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const received = once(server, 'request').then(async ([request, response]) => {
    const body = await text(request)
    response.writeHead(status, { connection: 'close' }).end('thanks')
    return { request, body }
  })

  await use(`http://127.0.0.1:${(server.address() as AddressInfo).port}/hook`)
  server.close()
  return received
}

test('a request carries the fencing token, and its body names the job that is due', async (context) => {
  let last: Run | undefined
  const { request, body } = await withServer(200, async (url) => {
    const { text, ...run } = await runOnce(context, { request: { url, headers: { 'x-a': 'b' } } })
    equal([run.status, text], ['succeeded', 'thanks'])
    last = run
  })

  const { method, headers } = request
  equal([method, headers['x-a'], headers['quorate-run-token']], ['POST', 'b', `${last?.token}`])

  const { text, job, run } = JSON.parse(body)
  equal([text, job, run], [`The job ${last?.job} is due`, last?.job, last?.id])
})

const secrets = temporaryFolder('secrets')

function writeSecret(name: string, content: string | Uint8Array): string {
  writeFileSync(join(secrets, name), content)
  return join(secrets, name)
}

test('commands and requests read secrets from files, and the secrets never enter the state', async (context) => {
  const password = writeSecret('password', 'hunter2 ä\n')
  const command = 'printf %s "$PASSWORD" | base64'

  const { text } = await runOnce(context, { command, envFiles: { PASSWORD: password } })
  is(Buffer.from(text, 'base64').toString(), 'hunter2 ä')

  const { request } = await withServer(200, async (url) => {
    const urlFile = writeSecret('url', `${url}/hunter2\n`)
    const headerFiles = { authorization: writeSecret('header', 'Bearer hunter2\r\n') }
    is((await runOnce(context, { request: { urlFile, headerFiles } })).status, 'succeeded')
  })
  equal([request.url, request.headers.authorization], ['/hook/hunter2', 'Bearer hunter2'])

  const { jobs, runs } = context.replica.state
  is(JSON.stringify([...jobs, ...runs]).includes('hunter2'), false)
})

test('an invalid secret file fails the run without revealing its contents', async (context) => {
  const command = (path: string): JobSpec => ({ command: 'echo begun', envFiles: { A: path } })
  const headerFiles = { a: writeSecret('lines', 'hunter2\nhunter2') }
  const invalid: readonly [JobSpec, RegExp][] = [
    [command('/nowhere'), /\/nowhere is missing/],
    [command('/dev/zero'), /at most 64 KiB/],
    [command(writeSecret('long', 'hunter2'.repeat(10_000))), /at most 64 KiB/],
    [command(writeSecret('nul', 'hunter2\0')), /NUL/],
    [command(writeSecret('latin1', Buffer.from('hunter2ä', 'latin1'))), /UTF-8/],
    [{ request: { urlFile: writeSecret('ftp', 'ftp://hunter2') } }, /must contain a URL/],
    [{ request: { url: 'http://127.0.0.1:1', headerFiles } }, /Invalid character/],
  ]

  for (const [spec, expected] of invalid) {
    const { status, text, message } = await runOnce(context, spec)
    equal([status, text, message.includes('hunter2')], ['failed', '', false])
    match(message, expected)
  }
})

test('the server receives the body of a DELETE request', async (context) => {
  const { body } = await withServer(200, async (url) => {
    await runOnce(context, { request: { url, method: 'DELETE', body: '{"é":1}' } })
  })
  equal(body, '{"é":1}')
})

test('the server receives the body of a request with chunked encoding', async (context) => {
  const { body } = await withServer(200, async (url) => {
    const request = { url, headers: { 'Transfer-Encoding': 'chunked' }, body: 'abc' }
    is((await runOnce(context, { request })).status, 'succeeded')
  })
  equal(body, 'abc')
})

test('a request fails if the server returns an error or is unreachable', async (context) => {
  let closedUrl = ''

  await withServer(503, async (url) => {
    const { status, text, message } = await runOnce(context, { request: { url } })
    equal([status, text, message], ['failed', 'thanks', 'The response has the status 503'])
    closedUrl = url
  })

  const { status, message } = await runOnce(context, { request: { url: closedUrl, method: 'GET' } })
  equal([status, message.startsWith('connect ECONNREFUSED')], ['failed', true])

  const encrypted = await runOnce(context, { request: { url: closedUrl.replace('http:', 'HTTPS:') } })
  match(encrypted.message, /^connect ECONNREFUSED/)
})

test("a request reports the cause if the connection fails on all of its host's addresses", async (context) => {
  const { lookup } = dns
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }))

  Object.assign(dns, {
    lookup: (_host: string, _options: object, callback: (error: null, all: typeof addresses) => void) =>
      callback(null, addresses),
  })

  const { message } = await runOnce(context, { request: { url: 'http://host.example:1' } })
  Object.assign(dns, { lookup })

  match(message, /^connect ECONNREFUSED 127/)
})

/** Runs a request job against a server that handles it with `respond`. */
async function requestTo(context: Context, respond: RequestListener, spec: JobSpec = {}) {
  const server = createServer(respond).listen(0, '127.0.0.1')
  await once(server, 'listening')

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  return runOnce(context, { request: { url }, ...spec }).finally(() => server.close())
}

test('a request fails if the server switches protocols', async (context) => {
  const { status, message } = await requestTo(context, (_, response) => {
    response.socket?.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n')
  })
  equal([status, message], ['failed', 'The server sent no valid response'])
})

const longText = '.'.repeat(240_000)

test('a request reads a long response completely and keeps its tail', async (context) => {
  const { status, text } = await requestTo(context, (_, response) => response.end(`${longText}done`))
  equal([status, text.slice(-5)], ['succeeded', '.done'])
})

test('a request fails if a long response is cut off or times out', async (context) => {
  const broken = await requestTo(context, (_, response) => response.write(longText, () => response.destroy()))
  is(broken.status, 'failed')
  match(broken.message, /^The response with the status 200 broke off/)

  const endless = await requestTo(context, (_, response) => response.write(longText), { timeout: '200ms' })
  is(endless.status, 'timed-out')
})

test('a job can be started manually after the final occurrence of its cron expression', async (context) => {
  const cron = `0 0 0 1 1 * ${new Date().getUTCFullYear()}`

  is((await runOnce(context, { cron, command: 'true' })).status, 'succeeded')
})

// Handlers in applications

const ann = { name: 'ann', role: 'client', isProven: true, prefixes: null } as const
const claim = (run: number, token: number) => ({ run, token, client: ann.name })

/** Connects an application that only records its runs. The test renews and finishes them. */
function connect({ applications }: Context): {
  assigned: HandlerRun[]
  stopped: number[]
  disconnect: () => void
} {
  const assigned: HandlerRun[] = []
  const stopped: number[] = []
  const disconnect = applications.connect(ann, ['mail'], {
    run: (run) => assigned.push({ ...run, node: 1 }),
    stop: (run) => stopped.push(run),
    reconnect: () => {},
  })

  return { assigned, stopped, disconnect }
}

test('an application executes a run and reports its result', async (context) => {
  const id = await start(context, { handler: 'mail', input: { to: 'ann' } })
  is(getRun(context, id).status, 'waiting')

  const { assigned, disconnect } = connect(context)
  const { run, token, input } = await waitUntil(() => assigned[0])
  equal([run, input], [id, { to: 'ann' }])

  // A renewal with an outdated token is rejected.
  is(await context.applications.renew(claim(id, token - 1)), null)

  const lease = await context.applications.renew(claim(id, token))
  ok(lease !== null && lease.leaseMs > 0 && !lease.isStopped)
  is(context.applications.end(claim(id, token), { ok: true, output: 'sent' }), true)

  const { status, text } = await waitForResult(context, id)
  equal([status, text], ['succeeded', 'sent'])

  // A run can be finished only once.
  is(context.applications.end(claim(id, token), { ok: true }), false)

  disconnect()
})

test('requests, commands and handlers receive the same alert, without control characters', async (context) => {
  const { replica } = context
  const { assigned, disconnect } = connect(context)
  const put = (name: string, spec: JobSpec) => replica.submit.put({ name, spec, condition: 'any', by: 'ann' })
  const alert = { after: 'a/b', on: 'broken', retries: 0 } as const
  const variables = ['HOST', 'OUTPUT', 'LINK', 'TEXT'].map((name) => `$QUORATE_CAUSE_${name}`).join('|')

  await put('a/b', { handler: 'mail' })
  await put('by-command', { ...alert, command: `printf %s "${variables}"` })
  await put('by-handler', { ...alert, handler: 'mail' })

  const run = replica.state.lastRun + 1
  const { body } = await withServer(200, async (url) => {
    await put('by-request', { ...alert, request: { url } })
    await replica.submit.run({ name: 'a/b', by: 'ann' })
    const { token } = await waitUntil(() => assigned[0])
    await context.applications.renew(claim(run, token))

    // The message is cut after 1,000 code units, within its last character.
    const message = `${'\0'.repeat(992)}"Full"!😀`
    context.applications.end(claim(run, token), { ok: false, message, output: '\x1b[31mred\x1b[0m\0 é\r\n' })
    const handled = await waitUntil(() => assigned[1])
    context.applications.end(claim(handled.run, handled.token), { ok: true })
    await waitUntil(() => replica.state.lastRun === run + 3 && replica.state.openRuns === 0)
  })
  disconnect()

  const [host, output, link] = [hostname(), 'red é\n', `https://proxy.example/quorate/#/jobs/a%2Fb/${run}`]
  const text = `The job a/b has started to fail on ${host} (node 1, run ${run}): "Full"!\n\`\`\`\nred é\n\`\`\`\n${link}`
  const cause = {
    type: 'job',
    job: 'a/b',
    on: 'broken',
    run,
    message: '"Full"!',
    node: 1,
    host,
    output,
    link,
    text,
  }

  equal([JSON.parse(body).text, JSON.parse(body).cause, assigned[1]?.cause], [text, cause, cause])
  is(readOutput(context, run + 1), [host, output, link, text].join('|'))
})

test('an application is asked to stop, and its last output is kept', async (context) => {
  const { assigned, stopped, disconnect } = connect(context)
  const id = await start(context, { handler: 'mail' })
  const { token } = await waitUntil(() => assigned[0])

  await context.applications.renew(claim(id, token))
  await context.replica.submit.stopRun({ run: id, by: 'ann' })
  await waitUntil(() => stopped.includes(id))
  is((await context.applications.renew(claim(id, token)))?.isStopped, true)

  context.applications.end(claim(id, token), { ok: false, output: 'cleaned up' })
  const { status, text } = await waitForResult(context, id)
  equal([status, text], ['stopped', 'cleaned up'])

  disconnect()
})

test('a run is lost if its application stops responding', async (context) => {
  const { assigned, disconnect } = connect(context)
  const id = await start(context, { handler: 'mail', whenLost: 'fail' })
  const { token } = await waitUntil(() => assigned[0])

  await context.applications.renew(claim(id, token))
  const { status, message } = await waitForResult(context, id)

  equal([status, message], ['lost', 'The application that performed the run does not respond'])

  disconnect()
})

test('a run that an application never started goes to another application, even with `whenLost: fail`', async (context) => {
  const silent = connect(context)
  const other = connect(context)

  // The timeout expires before the lease of the silent application. The run must not count as timed out.
  const id = await start(context, { handler: 'mail', whenLost: 'fail', timeout: '1s' })
  const { token } = await waitUntil(() => other.assigned[0])
  equal([silent.assigned.length, getRun(context, id).attempt], [1, 2])

  context.applications.end(claim(id, token), { ok: true })
  is((await waitForResult(context, id)).status, 'succeeded')

  silent.disconnect()
  other.disconnect()
})

test("if a handler ignores the timeout, its run times out when the application's lease expires", async (context) => {
  const { assigned, disconnect } = connect(context)
  const id = await start(context, { handler: 'mail', timeout: '300ms' })
  const { token } = await waitUntil(() => assigned[0])

  const renewedMs = performance.now()
  const lease = await context.applications.renew(claim(id, token))
  const leaseEndMs = renewedMs + (lease?.leaseMs as number)

  const renewals = setInterval(() => context.applications.renew(claim(id, token)), 100)
  const { status, message } = await waitForResult(context, id)
  clearInterval(renewals)

  ok(performance.now() >= leaseEndMs)
  equal([status, message], ['timed-out', 'It took longer than its timeout of 300ms'])

  disconnect()
})

test("a run is replaced only after its unresponsive application's lease expires", async (context) => {
  const { assigned, disconnect } = connect(context)
  const id = await start(context, { handler: 'mail', overlap: 'replace' })
  const { job, token } = await waitUntil(() => assigned[0])
  const renewedMs = performance.now()
  const lease = await context.applications.renew(claim(id, token))
  const leaseEndMs = renewedMs + (lease?.leaseMs as number)

  await context.replica.submit.run({ name: job, by: 'ann' })
  const next = await waitUntil(() => assigned[1])
  const startedMs = performance.now()
  context.applications.end(claim(next.run, next.token), { ok: true })
  await waitForResult(context, next.run)
  disconnect()

  ok(startedMs >= leaseEndMs)
})

test('an application keeps its run if the group is slow to confirm the start', async () => {
  const applications = new Applications({ arePermitted: true, handlersMax: () => 1, onHandlersChange() {} })
  applications.connect(ann, ['mail'], { run: () => {}, stop: () => {}, reconnect: () => {} })
  const lease = { signal: new AbortController().signal, expiresAtNs: () => 2n ** 63n }

  // Longer than the lease of an application.
  const begin = () => sleep(5_500)
  const attempt = {
    run: 1,
    job: 'a',
    token: 1,
    spec: { handler: 'mail' },
    lease,
    begin,
    output: { add: () => {} },
  }

  const result = applications.perform(attempt as unknown as RunAttempt)
  ok((await applications.renew(claim(1, 1))) !== null)

  applications.end(claim(1, 1), { ok: true })
  is((await result).ok, true)
})

test('a run that loses its lock counts as lost, even if it finishes after its timeout', async (context) => {
  const { assigned, disconnect } = connect(context)
  const id = await start(context, { handler: 'mail', lock: 'disk', timeout: '1s', whenLost: 'fail' })
  const { token } = await waitUntil(() => assigned[0])

  await context.applications.renew(claim(id, token))
  context.locks.get('disk')?.abort(new Error('The lock is lost'))
  await sleep(1_000)
  context.applications.end(claim(id, token), { ok: false })

  is((await waitForResult(context, id)).status, 'lost')

  disconnect()
})

test('a run is not lost if its application disconnects before the run starts', async (context) => {
  const { disconnect } = connect(context)
  let unlock = (): void => {}
  context.lockFreed = new Promise((resolve) => {
    unlock = resolve
  })

  const id = await start(context, { handler: 'mail', lock: 'mail', whenLost: 'fail' })
  await waitUntil(() => context.locks.has('mail'))
  disconnect()
  unlock()
  await waitUntil(() => getRun(context, id).attempt === 2 || getRun(context, id).endedMs !== null)
  is(getRun(context, id).endedMs, null)

  const { assigned, disconnect: leave } = connect(context)
  const { token } = await waitUntil(() => assigned[0])
  context.applications.end(claim(id, token), { ok: true })
  is((await waitForResult(context, id)).status, 'succeeded')

  leave()
})

test('a redirect fails the run, and names its target', async (context) => {
  const redirect: RequestListener = (_, response) =>
    response.writeHead(301, { location: 'https://new.example/a?b' }).end()
  match((await requestTo(context, redirect)).message, 'status 301, and redirects to https://new.example/a?b.')
})

test.run()
