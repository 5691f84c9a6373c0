// Every public call takes its signal as `{ signal }`, like the Node.js APIs, and rejects any other form.

// biome-ignore-all lint/correctness/noComponentHookFactories: the capitalized cases are not React components.

import { setImmediate } from 'node:timers/promises'
import { connect, downloadBackup, JobClient, LockClient, StoreClient } from '@quorate/client'
import { Nodes, pause } from '@quorate/client/base'
import { ServiceCalls } from '@quorate/client/internal'
import { liveConfig, MemoryMap } from '@quorate/cmap-config'
import { checkSignalOption, type MemoryNetwork, openReplica } from '@quorate/core'
import { Lease } from '@quorate/lease'
import { spawnLeased } from '@quorate/lease/process'
import { lockHolder, lockService } from '@quorate/locks'
import { DevGroup, openNode, startNode } from '@quorate/server'
import { backUp, openBackup, restore, writeBackup } from '@quorate/storage'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { z } from 'zod'
import { iterateChanges } from '../../packages/cmap-config/src/changes.ts'
import { hangLimitMs } from '../../test/support/wait-until.ts'
import { findSignalCalls } from './public-calls.ts'

const { bare, inOptions } = findSignalCalls()

/** The calls without a case, each with the reason. */
const exempt = {
  'Cmap.changes': 'needs a daemon, and shares its code with ConfigMap.changes',
  'ClusterNode.spawn': 'passes its options to Node.js',
  'LockSession.open': 'is LockClient.openSession',
  'VoteLock.take': 'only the replica calls this port',
}

/** Placeholder for an argument that a call must not use before it has checked its options. */
const unused = undefined as never

test('no public call takes a bare signal', () => {
  equal([...bare], [])
})

type Cases = Record<string, (options: never) => unknown>

/** Starts a group and its clients, and gives `check` a case for each call that takes a signal. */
async function withCases(check: (cases: Cases, network: MemoryNetwork) => Promise<void>): Promise<void> {
  const group = await DevGroup.open(lockService, { log: null, limits: { deadlineMs: hangLimitMs } })
  await using _ = { [Symbol.asyncDispose]: () => group.close() }
  await using node = await startNode(lockService, { dev: true, port: 0, log: null })
  const { replica, service } = group.node(1)

  const clientOptions = { urls: [group.url(1)], responseTimeoutMs: hangLimitMs, deadlineMs: hangLimitMs }
  await using locks = new LockClient(clientOptions)
  await using jobs = new JobClient(clientOptions)
  await using store = new StoreClient(clientOptions)
  await using connection = connect(clientOptions.urls)

  const session = await locks.openSession()
  const nodes = new Nodes(clientOptions.urls, clientOptions)
  const calls = new ServiceCalls(nodes)
  const map = new MemoryMap()
  await using config = await liveConfig({ map, prefix: 'a', schema: z.object({}) })

  const cases: Cases = {
    'AdminClient.events': (options) => connection.events(options),
    'BoundReplica.read': (options) => replica.with({}).read(() => 0, options),
    'ConfigMap.changes': (options) => iterateChanges(map, unused, { prefix: 'a' }, options),
    'Connection.sync': (options) => connection.sync(options),
    HoldLock: (options) => lockHolder(replica)('a', 'me', options),
    'JobClient.changes': (options) => jobs.changes(options).next(),
    'JobClient.follow': (options) => jobs.follow(1, options).next(),
    'JobClient.work': (options) => jobs.work({ task() {} }, options),
    Lease: (options) => new Lease(options),
    'LiveConfig.next': (options) => config.next(options),
    'LockClient.acquire': (options) => locks.acquire('a', options),
    'LockClient.campaign': (options) => locks.campaign('a', 'me', options),
    'LockClient.close': (options) => locks.close(options),
    'LockClient.observe': (options) => locks.observe('a', options).next(),
    'LockClient.openSession': (options) => locks.openSession(options),
    'LockClient.tryAcquire': (options) => locks.tryAcquire('a', options),
    'LockClient.watch': (options) => locks.watch('', options),
    'Metadata.update': (options) => replica.metadata.update('a', () => 1, options),
    'Nodes.current.attempt': (options) => nodes.current.attempt(options),
    'Nodes.current.send': (options) => nodes.current.send(unused, options),
    'Nodes.ask': (options) => nodes.ask(unused, options),
    'Replica.barrier': (options) => replica.barrier(options),
    'Replica.events': (options) => replica.events(options),
    'Replica.once': (options) => replica.once('warning', options),
    'Replica.read': (options) => replica.read(() => 0, options),
    'Replica.ready': (options) => replica.ready(options),
    'Replica.with': (options) => replica.with(options),
    'ReplicaAdmin.capture': (options) => replica.admin.capture(options),
    'ReplicaAdmin.changeVoters': (options) => replica.admin.changeVoters(options),
    'ReplicaAdmin.drain': (options) => replica.admin.drain(options),
    'ReplicaAdmin.holdUpgrades': (options) => replica.admin.holdUpgrades(options),
    'ReplicaAdmin.probe': (options) => replica.admin.probe(options),
    'ReplicaAdmin.releaseUpgrades': (options) => replica.admin.releaseUpgrades(options),
    'ReplicaAdmin.resume': (options) => replica.admin.resume(options),
    'ServiceNode.identities.revoke': (options) => service.identities.revoke('a', undefined, options),
    'ServiceNode.settings.change': (options) => service.settings.change('a', 1, 'me', options),
    'LockSession.open(calls).events': (options) => calls.events(options),
    'LockSession.open(calls).list': (options) => calls.list('a', {}, options).next(),
    'LockSession.open(calls).pages': (options) => calls.pages('a', {}, options).next(),
    'LockSession.open(calls).query': (options) => calls.query('a', {}, options),
    'LockSession.open(calls).stream': (options) => calls.stream('a', unused, options).next(),
    'LockSession.open(calls).submit': (options) => calls.submit('a', {}, options),
    'LockSession.open(calls).watch': (options) => calls.watch('a', {}, options),
    'LockSession.acquire': (options) => session.acquire('a', options),
    'LockSession.campaign': (options) => session.campaign('a', 'me', options),
    'LockSession.tryAcquire': (options) => session.tryAcquire('a', options),
    'StartedNode.drain': (options) => node.drain(options),
    'StoreClient.watch': (options) => store.watch('', options),
    'TunableReplica.internals.submit': (options) => replica.internals.submit('a', {}, options),
    backUp: (options) => backUp(unused, unused, options),
    checkSignalOption,
    downloadBackup: (options) => downloadBackup(options).next(),
    openBackup: (options) => openBackup(unused, options),
    openNode: (options) => openNode(lockService, options),
    openReplica: (options) => openReplica(options),
    pause: (options) => pause(0, options),
    restore: (options) => restore(unused, unused, unused, options),
    spawnLeased: (options) => spawnLeased(unused, [], options),
    startNode: (options) => startNode(lockService, options),
    writeBackup: (options) => writeBackup(unused, unused, options),
  }

  equal(Object.keys({ ...cases, ...exempt }).sort(), [...inOptions].sort(), 'Each call needs a case')
  await check(cases, group.network)
}

test('every call that takes { signal } rejects other forms, and shows the correct one', () =>
  withCases(async (cases) => {
    const controller = new AbortController()
    const mistakes = [
      [controller.signal, /as \{ signal \}/],
      [controller, /as \{ signal \}/],
      [{ signal: controller }, /signal must be an AbortSignal/],
      [{ signal: null }, /signal must be an AbortSignal/],
      [5_000, /an object/],
      [null, /an object/],
    ] as const

    const unclear: string[] = []
    for (const [name, call] of Object.entries(cases)) {
      for (const [options, advice] of mistakes) {
        const outcome = (async () => call(options as never))().then(() => 'no error', String)
        const message = await Promise.race([outcome, setImmediate('no immediate error')])
        if (!advice.test(message)) unclear.push(`${name}(${options}): ${message}`)
      }
    }

    equal(unclear, [])
  }))

/** The calls that check only their signal. */
const acceptsAnyName = [
  // Our own code passes further options through these.
  /^(Nodes\.|LockSession\.open\(calls\)\.(list|pages|query|stream)$)/,
  // The signal is all that these have.
  /^(checkSignalOption|ConfigMap\.changes)$/,
]

test('every call that takes { signal } rejects an option that it does not know', () =>
  withCases(async (cases) => {
    const accepted: string[] = []
    for (const [name, call] of Object.entries(cases)) {
      if (acceptsAnyName.some((pattern) => pattern.test(name))) continue

      const outcome = (async () => call({ misspelt: 1 } as never))().then(() => 'no error', String)
      const message = await Promise.race([outcome, setImmediate('no immediate error')])
      if (!message.includes('misspelt')) accepted.push(`${name}: ${message}`)
    }

    equal(accepted, [])
  }))

test('without a majority, every client call settles as soon as its signal aborts', () =>
  withCases(async (cases, network) => {
    const isClientCall = (name: string) =>
      /^(\w+Client\.|Connection\.|LockSession\.|HoldLock|downloadBackup)/.test(name)
    const names = Object.keys(cases).filter((name) => isClientCall(name) && name !== 'LockClient.close')

    // Opens the client's own session, so that its later calls get as far as a lock request.
    await cases['LockClient.acquire']?.({} as never)
    network.partition([[1], [2, 3]])

    const late: string[] = []
    for (const name of [...names, 'LockClient.close']) {
      const controller = new AbortController()
      const call = async () => cases[name]?.({ signal: controller.signal } as never)
      const settled = Promise.allSettled([call()])
      await setImmediate()

      controller.abort()
      if ((await Promise.race([settled, setImmediate('late')])) === 'late') late.push(name)
    }
    network.heal()

    equal(late, [])
  }))

test.run()
