// Permissions in situations that the sweep of all routes (sweeps/permissions.slow.test.ts) does not reach.

import { type HandlerRun, LockClient, type RunInfo } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, not } from 'uvu/assert'
import type { Nodes } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'

const test = suite('identities with prefixes')
let group: Nodes

/** `ann` and `twin` have the prefix `app/`, and `root` has no restrictions. */
const tokens = { ann: '', twin: '', root: '' }
type Person = keyof typeof tokens

test.before(async () => {
  group = await DevGroup.open(service, { insecure: false, log: null, limits: { deadlineMs: 60_000 } })
  for (const name of ['ann', 'twin', 'root'] as const) {
    const prefixes = name === 'root' ? null : { keys: ['app/'], locks: ['app/'], jobs: ['app/'] }
    tokens[name] = await group.createToken(name, { role: 'operator', prefixes })
  }
})

test.after(() => group.close())

/** Sends a request as `person`, escaping the slash in `app/NAME`. */
const send = (person: Person, method: string, path: string, body?: unknown): Promise<Response> =>
  fetch(`${group.url(1)}${path.replace(/^([^?]*\/app)\//, '$1%2F')}`, {
    method,
    headers: { authorization: `Bearer ${tokens[person]}`, 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })

async function call(...request: Parameters<typeof send>) {
  const response = await send(...request)
  const text = await response.text()
  return { status: response.status, text, body: text === '' ? null : JSON.parse(text) }
}

test('a deadlock report omits foreign locks', async () => {
  const acquire = (person: Person, lock: string, id = 's') =>
    call(person, 'POST', '/commands/locks/acquire', {
      session: `${person}:${id}`,
      id: lock,
      wants: [{ mode: 'exclusive', lock }],
    })
  const open = (person: Person, id: string) =>
    call(person, 'POST', '/commands/locks/openSession', { id, ttlMs: 300_000 })

  await Promise.all([open('ann', 's'), open('root', 's'), open('root', 'second')])
  const acquireInSecond = (lock: string) => acquire('root', lock, 'second')
  await Promise.all([acquire('ann', 'app/a'), acquire('root', 'app/b'), acquireInSecond('secret')])
  await acquire('root', 'secret')
  await acquireInSecond('app/a')

  // This closes a cycle of three sessions, which wait for app/b, secret and app/a.
  const { error } = (await acquire('ann', 'app/b')).body

  equal(
    [error.code, error.data.cycle.map(({ lock }: { lock: string }) => lock)],
    ['deadlock', ['app/b', 'app/a']],
  )
})

test('a lock watch reports neither foreign locks nor their release', async () => {
  const open = (person: Person) =>
    new LockClient({ urls: [group.url(1)], token: tokens[person], responseTimeoutMs: 60_000 })
  await using root = open('root')
  await using ann = open('ann')

  const foreign = await root.acquire('alien')
  await root.acquire('app/0')

  const watch = ann.watch('')
  is((await watch.next()).value.lock, 'app/0')

  await foreign.release()
  await root.acquire('app/last')
  for await (const { lock } of watch) {
    is(lock.slice(0, 4), 'app/')
    if (lock === 'app/last') break
  }
})

const putJob = (person: Person, job: string, spec: object) =>
  call(person, 'POST', '/commands/jobs/put', { job, spec })

test('a job cycle report omits foreign jobs', async () => {
  await putJob('root', 'secret', { handler: 'h', after: 'app/first' })
  await putJob('root', 'app/last', { handler: 'h', after: 'secret' })

  const { body, text } = await putJob('ann', 'app/first', { handler: 'app/h', after: 'app/last' })

  is(body.error.code, 'cycle')
  not.match(text, 'secret')
})

test('only an operator without prefixes may create a job that runs a command or sends a request', async () => {
  for (const spec of [{ command: 'true' }, { request: { url: 'http://127.0.0.1:1/' } }]) {
    is((await putJob('ann', 'app/reach', spec)).status, 403)
    is((await putJob('root', 'reach', spec)).status, 200)
  }
})

test('a client may start a job, but neither change it nor read the log', async () => {
  const authorization = `Bearer ${await group.createToken('starter', { role: 'client' })}`
  const job = 'started'
  await putJob('root', job, { handler: 'none' })
  const postStatus = async (url: string, payload: object): Promise<number> =>
    (await group.node(1).app.inject({ method: 'POST', url, headers: { authorization }, payload })).statusCode

  is(await postStatus('/commands/jobs/run', { job }), 200)
  for (const name of ['put', 'delete', 'pause']) {
    is(await postStatus(`/commands/jobs/${name}`, { job }), 403, name)
  }
  for (const kind of ['queries', 'watches']) is(await postStatus(`/${kind}/admin/log`, {}), 403, kind)
})

test('a job may follow all others only if its author sees them all', async () => {
  const alert = { handler: 'app/h', after: '*', on: 'broken' }

  is((await putJob('ann', 'app/alert', alert)).status, 403)
  is((await putJob('root', 'app/alert', alert)).status, 200)
})

test('an attempt goes only to an identity that may see its job, and then belongs to it', async () => {
  const stream = await send('ann', 'POST', '/watches/jobs/attempts', { handlers: ['app/work'] })
  const start = async (job: string): Promise<number> => {
    await putJob('root', job, { handler: 'app/work' })
    return (await call('root', 'POST', '/commands/jobs/run', { job })).body.result.runs[0]
  }
  const foreign = await start('foreign')
  const getRun = async (run: number): Promise<RunInfo> =>
    (await call('root', 'POST', '/queries/jobs/getRun', { run })).body.result

  // The only worker is ann's, which may not see this job, so its first attempt cannot succeed.
  await waitUntil(async () => (await getRun(foreign)).attempt > 1)
  await start('app/own')

  let text = ''
  for await (const chunk of (stream.body as ReadableStream).pipeThrough(new TextDecoderStream())) {
    text += chunk
    if (/event: item\n.*\n\n/.test(text)) break
  }

  const { job, run, token, node }: HandlerRun = JSON.parse(
    /event: item\ndata: (.*)/.exec(text)?.[1] ?? '',
  ).run
  is(job, 'app/own')

  const statuses = []
  for (const person of ['twin', 'root', 'ann'] as const) {
    statuses.push((await call(person, 'POST', '/commands/jobs/renewAttempt', { run, token, node })).status)
    statuses.push(
      (await call(person, 'POST', '/commands/jobs/endAttempt', { run, token, node, ok: true })).status,
    )
  }

  // Both calls fail with 410 Gone for twin and for root, and succeed for ann.
  equal(statuses, [410, 410, 410, 410, 200, 200])
})

test("one identity cannot take all of a node's handler slots", async () => {
  const offer = (person: Person, name: string, count: number): Promise<Response> =>
    send(person, 'POST', '/watches/jobs/attempts', {
      handlers: Array.from({ length: count }, (_, index) => `app/${name}${index}`),
    })
  // An identity may use 50 of the node's 200 slots, so twin's 51st handler is rejected. root has no limit.
  const responses = [await offer('twin', 'a', 50), await offer('twin', 'b', 1), await offer('root', 'b', 51)]

  await Promise.all(responses.map(({ body }) => body?.cancel()))

  equal(
    responses.map(({ status }) => status),
    [200, 503, 200],
  )
})

test("keys, jobs and runs count towards their client's share", async () => {
  await call('twin', 'PUT', '/keys/app/counted', 'x')
  await putJob('twin', 'app/counted', { handler: 'app/none' })
  await putJob('root', 'app/free', { handler: 'app/none' })
  await call('twin', 'POST', '/commands/jobs/run', { job: 'app/free' })

  const { store, jobs } = await group.node(1).replica.read((state) => state)

  const { jobs: jobCount, openRuns } = jobs.accounts.get('twin') ?? {}
  // twin is charged for its key, its job and the run that it started. root has no account.
  equal([store.accounts.has('twin'), jobCount, openRuns, jobs.accounts.has('root')], [true, 1, 1, false])
  not.match((await call('twin', 'POST', '/queries/store/list', {})).text, 'account')
})

test.run()
