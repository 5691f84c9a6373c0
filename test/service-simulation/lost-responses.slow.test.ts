// For every command of every client, drops the response and rejects the retry. The caller must never see the
// outcome `unapplied`.
// Needs its own process: a real timer from an earlier test must not fire on virtual time.

import { strict as assert } from 'node:assert'
import { type ClientOptions, connect, JobClient, LockClient, StoreClient } from '@quorate/client'
import { test } from 'uvu'
import { playScene, type Scene } from './scene.ts'
import type { Simulated } from './service.ts'

/** Opens all clients, with a key, a job, a run and a lock that have this name. */
async function openClients(options: ClientOptions, name: string) {
  const store = new StoreClient(options)
  const jobs = new JobClient(options)
  const locks = new LockClient(options)
  const ledger = connect<Simulated>(options.urls, options).part('ledger').submit

  const session = await locks.openSession()
  const lock = await session.acquire(name)
  await jobs.put(name, { handler: 'none' })
  const [run = 0] = await jobs.run(name)

  // Each client then has a connection to lose, and knows the cluster time.
  await Promise.all([store.put(name, '1'), ledger.give(), locks.forceRelease('none').catch(() => {})])
  return { store, jobs, locks, session, lock, ledger, run, name }
}

type Clients = Awaited<ReturnType<typeof openClients>>

/** `null` for a method that sends no command, or whose caller gets no outcome. */
type Case = ((clients: Clients) => Promise<unknown>) | null

type Cases<Client> = {
  readonly [Name in keyof Client as Client[Name] extends (...args: never) => unknown
    ? Name & string
    : never]: Case
}

const none = <Name extends string>(...names: Name[]) =>
  Object.fromEntries(names.map((name) => [name, null])) as Record<Name, null>

// The compiler checks that every method is listed.
const cases: {
  readonly [Name in 'store' | 'jobs' | 'locks' | 'session' | 'lock' | 'ledger']: Cases<Clients[Name]>
} = {
  store: {
    put: ({ store, name }) => store.put(name, '2'),
    putAll: ({ store, name }) => store.putAll([{ key: name, value: '2' }]),
    import: ({ store }) => store.import({ revision: 1, keys: [], leases: [] }),
    delete: ({ store, name }) => store.delete(name),
    deletePrefix: ({ store, name }) => store.deletePrefix(name),
    compact: ({ store }) => store.compact(2),
    ...none('checkImport', 'checkRoom', 'get', 'list', 'history', 'revision', 'watch', 'track', 'close'),
  },
  jobs: {
    put: ({ jobs, name }) => jobs.put(name, { handler: 'other' }),
    delete: ({ jobs, name }) => jobs.delete(name),
    pause: ({ jobs, name }) => jobs.pause(name),
    resume: ({ jobs, name }) => jobs.resume(name),
    resumeRestored: ({ jobs }) => jobs.resumeRestored(),
    run: ({ jobs, name }) => jobs.run(name),
    stop: ({ jobs, run }) => jobs.stop(run),
    ...none(
      'checkChange',
      'list',
      'listRelated',
      'get',
      'runs',
      'getRun',
      'output',
      'follow',
      'schedule',
      'changes',
      'work',
      'close',
    ),
  },
  locks: {
    acquire: ({ locks, name }) => locks.acquire(`${name}/2`),
    tryAcquire: ({ locks, name }) => locks.tryAcquire(`${name}/2`),
    campaign: ({ locks, name }) => locks.campaign(`${name}/2`, 'me'),
    openSession: ({ locks }) => locks.openSession(),
    forceRelease: ({ locks, name }) => locks.forceRelease(name),
    close: ({ locks }) => locks.close(),
    ...none('validate', 'observe', 'get', 'list', 'watch'),
  },
  session: {
    acquire: ({ session, name }) => session.acquire(`${name}/2`),
    tryAcquire: ({ session, name }) => session.tryAcquire(`${name}/2`),
    campaign: ({ session, name }) => session.campaign(`${name}/2`, 'me'),
    close: ({ session }) => session.close(),
  },
  lock: {
    proclaim: ({ lock }) => lock.proclaim('me'),
    setValue: ({ lock }) => lock.setValue('size', '1'),
    release: ({ lock }) => lock.release(),
    ...none('expiresAtNs', 'lose'),
  },
  ledger: {
    add: ({ ledger, name }) => ledger.add(name),
    addPolitely: ({ ledger, name }) => ledger.addPolitely(name),
    addAndGive: ({ ledger, name }) => ledger.addAndGive(name),
    take: ({ ledger, name }) => ledger.take(name, { holdMs: 100 }),
    give: ({ ledger }) => ledger.give(),
    refuse: ({ ledger }) => ledger.refuse(),
    compute: ({ ledger }) => ledger.compute(1),
    skip: ({ ledger }) => ledger.skip(),
    startTask: ({ ledger, name }) => ledger.startTask(name),
    open: ({ ledger }) => ledger.open(),
  },
}

/** The token expires between the first attempt and the retry. */
async function loseAndReject(scene: Scene, name: string, command: NonNullable<Case>): Promise<string> {
  const { cluster } = scene
  const expiresAtMs = Date.now() + 1_500
  await cluster.callNode(1, ({ service }) =>
    service.identities.addToken(name, name, { role: 'operator', expiresAtMs }),
  )
  const clients = await scene.act(() => openClients({ ...scene.options, token: name }, name))
  await cluster.clock.advance(100)

  scene.loseResponses()
  const before = cluster.service(1).replica.status.appliedCommands
  const outcome = scene.attempt(() => command(clients))
  await cluster.until(
    `${name} is applied`,
    () => cluster.service(1).replica.status.appliedCommands > before,
    200,
  )

  return outcome.finally(() =>
    scene.act(() => clients.locks.close({ signal: AbortSignal.abort() })).catch(() => {}),
  )
}

for (const [client, methods] of Object.entries(cases)) {
  test(`every ${client} command has an unknown outcome after a lost response and a rejected retry`, () =>
    playScene({}, async (scene) => {
      for (const [method, command] of Object.entries<Case>(methods)) {
        const name = `${client}-${method}`.toLowerCase()
        if (command !== null) {
          assert.equal(
            `${name}: ${await loseAndReject(scene, name, command)}`,
            `${name}: unauthorized (unknown)`,
          )
        }
      }
    }))
}

test.run()
