// Tests the job client and the HTTP API against three in-process nodes.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { RunInfo } from '@quorate/client'
import { JobClient, type RunEvent } from '@quorate/client'
import { typedJson } from '@quorate/client/internal'
import { eventText, listen } from '@quorate/server/internal'
import { createStandIn } from '@quorate/test-support/stand-in'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import type { JobsReplica } from '../machine/machine.ts'
import { type Job, type Run, runKey } from '../machine/state.ts'
import { toJobInfo } from '../server/job-info.ts'
import { followRun } from '../server/operations/runs.ts'
import { type Context, headers, openJobs } from '../server/service.test-support.ts'

const test = suite<Context>('job client')
test.before(async (context) => void Object.assign(context, await openJobs()))

test.after(async ({ client, outsider, group }) => {
  await client.close()
  await outsider.close()
  await group.close()
})

const yearly = { cron: '0 0 1 1 *', command: 'true' }

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = []
  for await (const item of items) found.push(item)
  return found
}

async function errorCode(request: Promise<unknown>): Promise<string> {
  return request.then(
    () => 'none',
    ({ code }) => code,
  )
}

/** Returns the result of a query in plain JSON. */
async function query(group: Context['group'], name: string, payload: object) {
  const url = `/queries/jobs/${name}`
  return (await group.node(2).app.inject({ method: 'POST', url, headers, payload })).json().result
}

/** Opens the feed of the watch `output`, which then runs only when the test calls it. */
function openFeed(replica: JobsReplica, run: Run) {
  const feed = followRun(run, 0)
  const index = replica.history?.last
  const next = () => feed(replica.state, { entries: () => replica.history.since(index), changes: () => [] })
  return { next, nextStatus: () => next()?.map((value) => value.type === 'end' && value.run.status) }
}

// Job definitions

test('a job is created, replaced, paused and deleted', async ({ client }) => {
  const first = await client.put('backup', yearly)
  equal(first, { revision: first.revision, created: true, changed: true })
  equal(await client.put('backup', yearly), { revision: first.revision, created: false, changed: false })

  const condition = first.revision
  const { revision } = await client.put('backup', { ...yearly, description: 'All' }, { condition })
  is(await errorCode(client.put('backup', yearly, { condition })), 'revision-mismatch')
  is(await errorCode(client.put('backup', yearly, { condition: 'absent' })), 'revision-mismatch')

  const job = await client.get('backup')
  equal([job?.revision, job?.by, job?.spec], [revision, 'ann', { ...yearly, description: 'All' }])
  equal([job?.last, job?.running, job?.runs], [null, 0, []])

  await client.pause('backup')
  equal([(await client.get('backup'))?.isPaused, (await client.get('backup'))?.nextMs], [true, null])

  await client.resume('backup')
  is((await client.get('backup'))?.isPaused, false)
  is(await client.delete('backup'), true)
  is(await client.delete('backup'), false)
  is(await client.get('backup'), null)

  const late = await client.put('backup', yearly, { condition }).catch((error) => error)
  equal([late.code, late.message], ['revision-mismatch', "The job 'backup' does not exist"])
})

test('a job with conflicting schedules is rejected, and the error says why', async ({ client }) => {
  const error = await client
    .put('bad', { every: '1h', at: '2030-01-01T00:00:00Z', command: 'x' })
    .catch((thrown) => thrown)

  is(error.code, 'bad-request')
  match(error.message, "a job can have only one of 'cron', 'every', 'at' and 'after' (got every, at)")
})

test('a deeply nested input and a command that contains NUL are rejected', async ({ client }) => {
  for (const levels of [100, 500, 2_000]) {
    const input = JSON.parse(`${'['.repeat(levels)}${']'.repeat(levels)}`)
    is(await errorCode(client.put('bad', { handler: 'x', input })), 'bad-request', `${levels} levels`)
  }

  for (const spec of [
    { command: 'rm a\0b' },
    { command: 'x', directory: '/\0' },
    { command: 'x', env: { A: '\0' } },
  ]) {
    is(await errorCode(client.put('bad', spec)), 'bad-request')
  }
})

test('a spec is stored as JSON, or rejected', async ({ client, group }) => {
  const spec = { handler: 'x', input: { at: '1970-01-01T00:00:00.000Z' } }
  await client.put('json', { ...spec, input: { ...spec.input, no: undefined }, cron: undefined })
  equal([(await client.get('json'))?.spec, (await client.put('json', spec)).changed], [spec, false])
  is(await errorCode(client.put('json', { handler: 'x', input: [Number.NaN] })), 'bad-request')
  is(await errorCode(client.put('json', { handler: 'x', input: { at: new Date(0) } })), 'bad-request')

  const put = (input: unknown) =>
    group.node(1).app.inject({
      method: 'POST',
      url: '/commands/jobs/put',
      headers: { ...headers, 'content-type': typedJson.mediaType },
      payload: JSON.stringify(typedJson.encode({ job: 'json', spec: { ...spec, input, cron: undefined } })),
    })

  is((await put({ ...spec.input, no: undefined })).json().result.changed, false)
  for (const part of [
    Number.NaN,
    1n,
    new Date(0),
    new Map(),
    new Uint8Array(1),
    JSON.parse('{"__proto__":1}'),
  ]) {
    is((await put([part])).statusCode, 400, String(part))
  }

  await client.delete('json')
})

test('each kind of name has the same rules wherever it occurs', async ({ client, group }) => {
  for (const lock of ['', 'a\0b', '__proto__', '\ud800', 'x'.repeat(513)]) {
    is(await errorCode(client.put('named', { handler: 'x', lock })), 'bad-request', lock)
  }

  for (const name of ['', '..', '__proto__', 'a b', 'x'.repeat(101)]) {
    const codes = [
      client.put(name, { handler: 'x' }),
      client.put('named', { handler: name }),
      client.put('named', { handler: 'x', after: name }),
      client.work({ [name]: () => {} }),
      group.node(1).replica.submit.put({ name, spec: yearly, condition: 'any', by: 'ann' }),
    ].map(errorCode)

    // The API rejects the four client calls. The last call bypasses it, so the machine rejects that one.
    equal(await Promise.all(codes), [...Array(4).fill('bad-request'), 'invalid'], name)
  }

  await client.put('named', { handler: 'x', lock: 'x'.repeat(512) })
  await client.delete('named')
})

test("a job's next run time is known as soon as the job is stored", async ({ client, group }) => {
  const { replica, service } = group.node(1)
  const next: (number | null)[] = []

  // The client uses another node, so this one may lag behind it.
  await replica.barrier()
  const unsubscribe = replica.changes(
    ({ jobs }) => jobs,
    ({ after }) => next.push(toJobInfo(service, after as Job).nextMs),
  )

  await client.put('new', yearly)
  await waitUntil(() => next.length > 0)
  unsubscribe()

  match(next.map((timeMs) => new Date(timeMs ?? 0).toISOString()).join(), /^20\d\d-01-01T00:00:00.000Z$/)

  await client.delete('new')
})

// Schedules and listings

test('a job is listed with its upcoming run times', async ({ client }) => {
  await client.put('leap', { cron: '0 0 29 2 *', command: 'x' })
  await client.put('hourly', {
    every: '1h',
    command: 'x',
    expires: new Date(Date.now() + 9_000_000).toISOString(),
  })

  const leap = await client.get('leap')
  equal(leap?.next.length, 10)
  for (const timeMs of leap?.next ?? []) match(new Date(timeMs).toISOString(), /-02-29T00:00:00/)
  is(leap?.nextMs, leap?.next[0])

  // The job expires in two and a half hours, which leaves time for two runs.
  const hourly = await client.get('hourly')
  is(hourly?.next.length, 2)
  is((hourly?.next[1] ?? 0) - (hourly?.next[0] ?? 0), 3_600_000)
  equal((await client.schedule({ untilMs: Date.now() })).next, [])

  const { next } = await client.schedule({ untilMs: Date.now() + 8_000_000 })
  equal(
    next,
    hourly?.next.map((dueMs) => ({ job: 'hourly', dueMs })),
  )
  is((await client.schedule({ untilMs: 1e13, limit: 5 })).next.length, 5)
})

test('the schedule lists upcoming runs in order and omits paused jobs', async ({ client }) => {
  const jobs = { 'next/a': '5m', 'next/b': '15m', 'next/c': '20m', 'next/d': '40m' }
  for (const [name, every] of Object.entries(jobs)) await client.put(name, { every, command: 'true' })
  for (const name of ['next/a', 'next/c']) await client.pause(name)

  const untilMs = Date.now() + 50 * 60_000
  const names = async (limit: number): Promise<string[]> =>
    (await client.schedule({ untilMs, limit })).next.map(({ job }) => job)

  equal(await names(100), ['next/b', 'next/b', 'next/d', 'next/b'])
  equal(await names(1), ['next/b'])

  for (const name of Object.keys(jobs)) await client.delete(name)
})

test('jobs are listed by name, and found by text and state', async ({ client, group }) => {
  for (const name of ['list/a', 'list/b', 'list/c']) {
    await client.put(name, { command: `echo ${name.toUpperCase()}` })
  }
  await client.pause('list/b')

  // Returns the names on a page, followed by its cursor.
  const names = async (input: object): Promise<string[]> => {
    const { items, cursor } = await query(group, 'list', input)
    return [...items.map(({ name }: { name: string }) => name), cursor]
  }

  equal(
    (await collect(client.list('list/'))).map(({ name }) => name),
    ['list/a', 'list/b', 'list/c'],
  )
  equal(await names({ prefix: 'list/', limit: 2 }), ['list/a', 'list/b', 'list/b'])
  equal(await names({ prefix: 'list/', limit: 2, cursor: 'list/b' }), ['list/c', null])
  equal(await names({ text: 'echo list/c' }), ['list/c', null])
  equal(await names({ state: 'paused' }), ['list/b', null])
  equal(await names({ prefix: 'list/', state: 'failed' }), [null])
})

// Runs and handlers

test('a run can be started manually, followed live and found by its output', async ({ client }) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-jobs-'))
  const gateFile = join(folder, 'go')
  const command = `echo Hello; until [ -e ${gateFile} ]; do sleep 0.1; done; echo Good bye`

  await client.put('greet', { command })
  const [run = 0] = await client.run('greet')

  const received: RunEvent[] = []
  for await (const event of client.follow(run)) {
    received.push(event)
    writeFileSync(gateFile, '')
  }
  rmSync(folder, { recursive: true })

  const output = received.flatMap((event) => (event.type === 'output' ? event.text : []))
  equal(output.join(''), 'Hello\nGood bye\n')

  const last = received.at(-1)
  ok(last?.type === 'end' && last.run.status === 'succeeded' && last.run.exitCode === 0)

  const { attempts, ...info } = (await client.getRun(run)) ?? {}
  equal([info, attempts?.length], [(last as { run: RunInfo }).run, 1])
  is(await client.output(run), 'Hello\nGood bye\n')

  const search = async (text: string) => (await collect(client.runs({ text }))).map(({ id }) => id)
  equal([await search('good BYE'), await search('not printed')], [[run], []])
  equal((await client.get('greet'))?.recent, [{ id: run, status: 'succeeded' }])
  is((await client.schedule()).past[0]?.id, run)

  await client.delete('greet')
  is(await client.getRun(run), null)
  is(await errorCode(collect(client.follow(run))), 'not-found')
})

test('the metrics count jobs, and runs by their result', async ({ client, group }) => {
  const readMetric = async (metric: string): Promise<number> => {
    const { body } = await group.node(1).app.inject({ url: '/metrics' })
    return Number(
      body
        .split('\n')
        .find((line) => line.startsWith(`${metric} `))
        ?.split(' ')[1],
    )
  }

  const failed = 'quorate_jobs_runs_total{status="failed"}'
  const before = await readMetric(failed)

  await client.put('measured', { command: 'exit 1' })
  for (const run of await client.run('measured')) await collect(client.follow(run))
  await waitUntil(async () => (await readMetric(failed)) !== before)

  is(await readMetric(failed), before + 1)
  is(await readMetric('quorate_jobs_runs_total{status="lost"}'), 0)
  is(await readMetric('quorate_jobs_defined'), (await collect(client.list())).length)
  is(await readMetric('quorate_jobs_overdue'), 0)
})

test('only authenticated clients can add a job with a command or an HTTP request', async ({
  client,
  outsider,
}) => {
  for (const spec of [{ command: 'id' }, { request: { url: 'http://127.0.0.1:1' } }]) {
    const error = await outsider.put('theirs', spec).catch((thrown) => thrown)
    is(error.code, 'identity-needed')
    match(error.message, 'quorate serve --dev')
  }

  is((await outsider.put('theirs', { handler: 'mail' })).created, true)

  await client.put('ours', { command: 'true' })
  is((await outsider.run('ours')).length, 1)
})

test('an application finds a node that permits handlers, and runs jobs until it stops', async ({
  client,
}) => {
  const stop = new AbortController()
  const seen: unknown[] = []
  const hung = new Set<number>()
  const working = client.work(
    {
      double({ input, log, job }) {
        seen.push(job, input)
        log(`${input.value * 2}`)
      },
      fail() {
        throw new Error('No paper')
      },
      hang: ({ signal, run }) =>
        new Promise((_, reject) => {
          hung.add(run)
          signal.addEventListener('abort', () => reject(signal.reason))
        }),
    },
    { signal: stop.signal },
  )

  const runOnce = async (
    name: string,
    input?: unknown,
    onStart?: (run: number) => unknown,
  ): Promise<RunInfo> => {
    await client.put(name, { handler: name, input })
    const [run = 0] = await client.run(name)
    await onStart?.(run)
    const last = (await collect(client.follow(run))).at(-1)
    return (last as { run: RunInfo }).run
  }

  const doubled = await runOnce('double', { value: 21 })
  equal(
    [doubled.status, await client.output(doubled.id), seen],
    ['succeeded', '42\n', ['double', { value: 21 }]],
  )

  const failed = await runOnce('fail')
  equal([failed.status, failed.message], ['failed', 'No paper'])

  const stopped = await runOnce('hang', undefined, async (run) => {
    await waitUntil(() => hung.has(run))
    await client.stop(run)
  })
  equal([stopped.status, stopped.message], ['stopped', 'Stopped by ann'])

  stop.abort()
  await working
})

test('if a handler logs more than is kept, the output of its run says how much was omitted', async ({
  client,
}) => {
  const stop = new AbortController()
  const working = client.work({ talk: ({ log }) => log('x'.repeat(999_999)) }, { signal: stop.signal })

  await client.put('talk', { handler: 'talk' })
  const [run = 0] = await client.run('talk')
  const parts = (await collect(client.follow(run))).filter((event) => event.type === 'output')

  // `log` adds a newline, which makes a million characters. Only the last 65,536 are kept.
  is(
    parts.reduce((sum, { missed, text }) => sum + missed + text.length, 0),
    1_000_000,
  )
  is(await client.output(run), `${'x'.repeat(65_535)}\n`)

  stop.abort()
  await working
})

test('a node at its handler limit rejects new handlers but accepts known ones', async ({ group }) => {
  const open = async (prefix: string): Promise<[status: number, close: () => void]> => {
    const handlers = Array.from({ length: 100 }, (_, number) => `${prefix}${number}`)
    const stop = new AbortController()
    const { status } = await fetch(`${group.url(1)}/watches/jobs/attempts`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ handlers }),
      signal: stop.signal,
    })

    return [status, () => stop.abort()]
  }

  // Each handler takes one of a node's 200 labels. Some are in use already, so a second hundred does not fit.
  const [first, closeFirst] = await open('a')
  const [second] = await open('b')
  const [again, closeAgain] = await open('a')

  equal([first, second, again], [200, 503, 200])

  closeFirst()
  closeAgain()
})

test('a job whose stored definition is invalid can be listed and deleted', async ({ client, group }) => {
  const spec = { command: 'true', nodes: 'some' } as never

  await group.node(1).replica.submit.put({ name: 'forged', spec, condition: 'any', by: 'ann' })

  match(`${(await collect(client.list('forged')))[0]?.spec.description}`, 'not valid')
  is(await client.delete('forged'), true)
})

test('runs are paginated newest first, and a waiting run can be stopped', async ({ client, group }) => {
  await client.put('many', { command: 'x', overlap: 'allow' })
  const ids: number[] = []
  for (let count = 0; count < 3; count++) ids.unshift(...(await client.run('many')))
  equal(
    (await collect(client.runs({ job: 'many' }))).map(({ id }) => id),
    ids,
  )

  for (const filter of [{ job: 'many' }, {}]) {
    const { cursor } = await query(group, 'runs', { ...filter, limit: 1 })
    is((await query(group, 'runs', { ...filter, limit: 1, cursor })).items[0].id, ids[1])
  }

  is(await errorCode(client.stop(1_000_000)), 'not-found')

  await client.stop(ids[0] as number)
})

// Following runs and changes

test('a client that follows a run learns how much of a long output it has missed', async () => {
  const server = createStandIn(({ method, url }, response) => {
    // This stand-in has no WebSocket.
    if (method === 'GET') return void response.writeHead(404).end()
    if (url?.endsWith('/getRun')) return void response.end('{"result":{"dueMs":0}}')

    response.writeHead(200, { 'content-type': 'text/event-stream' })
    response.write(
      eventText('item', { type: 'output', text: 'abc', end: 3 }) +
        eventText('item', { type: 'output', text: 'xyz', end: 10 }),
    )
  })

  await using reader = new JobClient({ urls: [`http://127.0.0.1:${await listen(server, 0)}`] })
  const events = reader.follow(1)

  equal((await events.next()).value, { type: 'output', text: 'abc', missed: 0 })

  // `xyz` ends at offset 10, so it starts at 7, four characters after the end of `abc`.
  equal((await events.next()).value, { type: 'output', text: 'xyz', missed: 4 })

  server.close()
})

test('a client also learns that the whole output of a run was dropped', () => {
  const run = { id: 1, endedMs: null, output: { start: 7, end: 7 } } as Run
  const state = { runs: new Map([[runKey(1), run]]), outputs: { prefix: () => [] } }
  const replica = { state } as unknown as JobsReplica

  const feed = openFeed(replica, run)

  equal([feed.next(), feed.next()], [[{ type: 'output', text: '', end: 7 }], []])
})

test('deleting a job sends the event `end` to clients that follow its run', async ({ client }) => {
  await client.put('deleted', { command: 'echo Hello; sleep 1000' })
  const [run = 0] = await client.run('deleted')
  const events = client.follow(run)
  equal((await events.next()).value, { type: 'output', text: 'Hello\n', missed: 0 })

  await client.delete('deleted')
  const { value } = await events.next()
  ok(value?.type === 'end' && value.run.id === run && value.run.status === 'stopped')
})

test('the event `end` is also sent for a run that was just deleted', async ({ client, group }) => {
  await client.put('brief', { command: 'sleep 1000' })
  await client.run('brief')
  const { replica } = group.node(1)
  const [[, run]] = [...(await replica.read(({ runs }) => runs.where('job', 'brief')))] as [[string, Run]]
  await client.delete('brief')
  await waitUntil(async () => (await client.getRun(run.id)) === null)

  // Waits until this replica has applied the deletion, too.
  await replica.read(() => null)

  const feed = openFeed(replica, run)
  equal(feed.nextStatus(), ['stopped'])
})

test('the event `end` has the result of a run even if its record was deleted meanwhile', async ({
  client,
  group,
}) => {
  await client.put('one-kept', { command: 'true', keepRuns: 1 })
  const { replica } = group.node(1)
  const find = (id: number) => replica.read(({ runs }) => runs.get(runKey(id)))

  const [id = 0] = await client.run('one-kept')
  const feed = openFeed(replica, (await find(id)) as Run)

  await waitUntil(async () => (await find(id))?.endedMs !== null)
  await client.run('one-kept')
  await waitUntil(async () => (await find(id)) === undefined)

  equal(feed.nextStatus(), ['succeeded'])
})

test('a missed run appears only in schedules that include its due time', async ({ client }) => {
  await client.put('late', { at: '2020-01-01T00:00:00Z', command: 'x' })

  // The group records the run shortly after it has confirmed the job.
  const status = async () => (await client.get('late'))?.last?.status
  await waitUntil(async () => (await status()) !== undefined)
  is(await status(), 'missed')

  const isListed = async (fromMs?: number) =>
    (await client.schedule({ fromMs })).past.some(({ job }) => job === 'late')
  equal([await isListed(), await isListed(Date.parse('2019-12-31T00:00:00Z'))], [false, true])
})

test('`changes` yields the names of changed jobs', async ({ client }) => {
  const stop = new AbortController()
  const changes = client.changes({ signal: stop.signal })
  equal((await changes.next()).value, [])

  await client.put('watched', yearly)

  // Changes by earlier tests may still be reported.
  for await (const jobs of changes) if (jobs.includes('watched')) break
  stop.abort()
})

test("when a node's labels change, `changes` reports that any job may have changed", async ({
  client,
  group,
}) => {
  const stop = new AbortController()
  const changes = client.changes({ signal: stop.signal })
  equal((await changes.next()).value, [])

  const { replica } = group.node(1)
  await replica.submit.announce({
    labels: [...(replica.state.nodes.get('1')?.labels ?? []), 'tag new'],
    host: 'host1',
  })

  // Changes by earlier tests may still be reported. An empty list stands for any job.
  for await (const jobs of changes) if (jobs.length === 0) break
  stop.abort()
})

test.run()
