// Node.js runs TypeScript without checking it, so the clients must reject what they would otherwise drop or
// change. The compiler checks that the sweep has a case for every method.

import {
  type Connection,
  connect,
  downloadBackup,
  JobClient,
  type Lock,
  LockClient,
  type LockSession,
  type ServiceError,
  StoreClient,
} from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { MemoryMap, shareSettings, tuneReplica } from '@quorate/cmap-config'
import { cpgTransport } from '@quorate/cpg-transport'
import { lockService } from '@quorate/locks'
import { DevGroup } from '@quorate/server'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { hangLimitMs } from '../support/wait-until.ts'

type Case = (options: never) => unknown

/** The arguments that precede the options, for each method. */
type Arguments<Client> = {
  [Name in keyof Client & string as Client[Name] extends (...args: never) => unknown
    ? Name
    : never]: unknown[]
}

// A `close` that returns immediately ignores its arguments, because it is often passed as a listener.

const spec = { handler: 'task' }

const storeMethods: Omit<Arguments<StoreClient>, 'close'> = {
  get: ['a'],
  list: ['a'],
  history: ['a'],
  put: ['a', 'b'],
  putAll: [[]],
  import: [{}],
  checkImport: [{}],
  checkRoom: [{}],
  delete: ['a'],
  deletePrefix: ['a'],
  revision: [],
  compact: [undefined],
  watch: ['a'],
  track: [],
}

const jobMethods: Omit<Arguments<JobClient>, 'close'> = {
  list: ['a'],
  get: ['a'],
  put: ['a', spec],
  listRelated: [['a']],
  checkChange: ['a', spec],
  delete: ['a'],
  pause: ['a'],
  resume: ['a'],
  resumeRestored: [],
  run: ['a'],
  stop: [1],
  runs: [],
  getRun: [1],
  output: [1],
  follow: [1],
  schedule: [],
  changes: [],
  work: [{ task() {} }],
}

const lockMethods: Arguments<LockClient> = {
  acquire: ['a'],
  tryAcquire: ['b'],
  campaign: ['c', 'me'],
  openSession: [],
  validate: ['a', 1],
  observe: ['a'],
  get: ['a'],
  list: ['a'],
  watch: ['a'],
  forceRelease: ['a'],
  close: [],
}

const sessionMethods: Arguments<LockSession> = {
  acquire: ['d'],
  tryAcquire: ['e'],
  campaign: ['f', 'me'],
  close: [],
}

const heldMethods: Omit<Arguments<Lock>, 'expiresAtNs' | 'lose'> = {
  proclaim: ['me'],
  setValue: ['a', 'b', undefined],
  release: [],
}

const connectionMethods: Omit<
  Arguments<Connection<typeof lockService>>,
  'part' | 'isRejection' | 'setToken' | 'close'
> = {
  events: [],
  sync: [],
}

function listCases(owner: string, client: object, methods: Record<string, unknown[]>): Record<string, Case> {
  const cases = Object.entries(methods).map(([name, args]) => [
    `${owner}.${name}`,
    (options: never) => Reflect.get(client, name).call(client, ...args, options),
  ])
  return Object.fromEntries(cases)
}

/** Returns a call's error. Only an error that precedes the next turn of the event loop cannot be a response. */
async function describeOutcome(call: () => unknown): Promise<string> {
  async function run(): Promise<void> {
    const result = await call()
    await (result as Partial<AsyncIterator<unknown>> | undefined)?.next?.()
  }

  const outcome = run().then(
    () => 'no error',
    ({ code, outcome, message }: ServiceError) => `${code} ${outcome} ${message}`,
  )
  return Promise.race([
    outcome,
    new Promise<string>((resolve) => setImmediate(resolve, 'no immediate error')),
  ])
}

/** Returns the calls that are not rejected immediately with a message that contains their word. */
async function listAccepted(calls: readonly (readonly [string, () => unknown, string])[]): Promise<string[]> {
  const accepted: string[] = []

  for (const [title, call, word] of calls) {
    const outcome = await describeOutcome(call)
    const isRejected = outcome.startsWith('bad-request unapplied') && outcome.includes(word)
    if (!isRejected) accepted.push(`${title}: ${outcome}`)
  }
  return accepted
}

async function openClients() {
  const resources = new AsyncDisposableStack()
  const group = resources.use(
    await DevGroup.open(lockService, { log: null, limits: { deadlineMs: hangLimitMs } }),
  )
  const options = { urls: [group.url(1)], responseTimeoutMs: hangLimitMs, deadlineMs: hangLimitMs }

  return Object.assign(resources, {
    urls: options.urls,
    nodes: resources.adopt(new Nodes(options.urls, options), (nodes) => nodes.close()),
    store: resources.use(new StoreClient(options)),
    jobs: resources.use(new JobClient(options)),
    locks: resources.use(new LockClient(options)),
    connection: resources.use(connect<typeof lockService>(options.urls, options)),
  })
}

test('every call of every client rejects an unknown option before it sends anything', async () => {
  await using clients = await openClients()
  const { urls, nodes, store, jobs, locks, connection } = clients
  const session = await locks.openSession()
  const lock = await session.acquire('held')
  const withUrls = (options: object) => ({ urls, ...options })

  const cases: Record<string, Case> = {
    connect: (options) => connect(urls, options),
    downloadBackup: (options) => downloadBackup(withUrls(options)),
    'new Nodes': (options) => new Nodes(urls, options),
    'Nodes.ask': (options) => nodes.ask({ method: 'GET', path: '/healthz' }, options),
    'new StoreClient': (options) => new StoreClient(withUrls(options)),
    'new JobClient': (options) => new JobClient(withUrls(options)),
    'new LockClient': (options) => new LockClient(withUrls(options)),
    'an item of putAll': (fields: object) => store.putAll([{ key: 'a', value: 'b', ...fields }]),
    ...listCases('submit', connection.submit, { pause: [{}] }),
    ...listCases('query', connection.query, { list: [{}] }),
    ...listCases('list', connection.list, { list: [{}] }),
    ...listCases('watch', connection.watch, { locks: [{}] }),
    ...listCases('live', connection.live, { locks: [{}] }),
    ...listCases('admin.query', connection.admin.query, { identity: [undefined] }),
    ...listCases('Connection', connection, connectionMethods),
    ...listCases('Lock', lock, heldMethods),
    ...listCases('LockSession', session, sessionMethods),
    ...listCases('LockClient', locks, lockMethods),
    ...listCases('StoreClient', store, storeMethods),
    ...listCases('JobClient', jobs, jobMethods),
  }

  const options = { misspelt: 1 } as never
  const calls = Object.entries(cases).map(
    ([title, call]) => [title, () => call(options), 'misspelt'] as const,
  )
  equal(await listAccepted(calls), [])
})

test('an option of a related call is rejected, too', async () => {
  await using clients = await openClients()
  const { store, locks, connection } = clients
  const session = await locks.openSession()

  const accepted = await listAccepted([
    ['putAll', () => store.putAll([], { ttlMs: 1 } as never), 'ttlMs'],
    ['an expiry', () => store.putAll([{ key: 'a', value: 'b', expiresAtMs: 1 } as never]), 'expiresAtMs'],
    ['an item', () => store.putAll([{ key: 'a', value: 'b', ttlMs: 1 } as never]), 'ttlMs'],
    ['tryAcquire', () => locks.tryAcquire('a', { waitMs: 1 } as never), 'waitMs'],
    ['session.tryAcquire', () => session.tryAcquire('b', { waitMs: 1 } as never), 'waitMs'],
    ['campaign', () => locks.campaign('c', 'me', { value: 'you' } as never), 'value'],
    ['query', () => connection.query.list({}, { idempotencyKey: 'a' } as never), 'idempotencyKey'],
  ])

  equal(accepted, [])
})

test("the framework's calls for Corosync reject an unknown option, too", async () => {
  const replica = { internals: {} } as never
  const options = { misspelt: 1 } as never

  for (const call of [
    () => cpgTransport(options),
    () => shareSettings(replica, new MemoryMap(), options),
    () => tuneReplica(replica, new MemoryMap(), options),
  ]) {
    ok((await describeOutcome(call)).includes('no option misspelt'), `${call}`)
  }
})

test('a value that would not arrive as it was sent is rejected', async () => {
  await using clients = await openClients()
  const { store, jobs } = clients

  const values: Record<string, unknown> = {
    Set: new Set([1]),
    Map: new Map([['a', 1]]),
    Date: new Date(0),
    bytes: new Uint8Array(1),
    Duration: Temporal.Duration.from('PT1H'),
    Error: new Error('lost'),
    instance: new (class Mail {})(),
    function: () => {},
    symbol: Symbol('lost'),
    bigint: 1n,
    NaN: Number.NaN,
    gap: [undefined],
    toJSON: { toJSON: () => 1 },
  }

  const calls = Object.entries(values as Record<string, never>).flatMap(([name, value]) => [
    [`${name} in a job`, () => jobs.put('a', { ...spec, input: { to: value } }), 'input.to'] as const,
    [`${name} in a check`, () => jobs.checkChange('a', { ...spec, input: [value] }), 'input.0'] as const,
    [`${name} in putAll`, () => store.putAll([{ key: 'a', value }]), 'keys.0.value'] as const,
    [`${name} as a prefix`, () => store.deletePrefix(value), 'prefix'] as const,
  ])
  const inEnv = [
    'a Map as env',
    () => jobs.put('a', { command: 'true', env: new Map() as never }),
    'env',
  ] as const

  equal(await listAccepted([...calls, inEnv]), [])
})

test.run()
