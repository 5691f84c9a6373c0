// While the states differ, the etcd API serves only serializable reads, the status and snapshots (R13.9).

import { defineMachine } from '@quorate/core'
import { combineServices, DevGroup, defineService } from '@quorate/server'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import protobuf from 'protobufjs'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { storeService } from '../server/service.ts'
import { GrpcClient } from './client.test-support.ts'
import { readEtcdProtocol } from './protocol.ts'

const key = Buffer.from('a')
const corrupt = { error: 'etcdserver: corrupt cluster' }

/** The replicas share this counter, so each of them stores another value for the same command. */
let calls = 0

const noise = defineMachine({
  name: 'noise',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: {
    differ(state) {
      state.value = ++calls
    },
  },
})

const service = combineServices({
  name: 'noisy-store',
  version: 1,
  parts: { store: storeService, noise: defineService({ machine: noise, routes: () => {} }) },
})

const open = () => DevGroup.open(service, { log: null, limits: { deadlineMs: hangLimitMs } })

async function halt(group: Awaited<ReturnType<typeof open>>): Promise<void> {
  await group.node(2).replica.part('noise').submit.differ()
  await waitUntil(() => group.nodes.every(({ replica }) => replica.status.statesDiffer))
}

test('a halted node serves only the methods that describe or save its own state', async () => {
  await using group = await open()
  using client = new GrpcClient(group.url(1))
  await client.ask('Lease/LeaseGrant', { ID: 7, TTL: 600 })
  await client.ask('KV/Put', { key, value: key })
  await client.ask('Election/Campaign', { name: key, lease: 7, value: key })
  await halt(group)

  const methods = (readEtcdProtocol().nestedArray as protobuf.Namespace[])
    .flatMap(({ nestedArray }) => nestedArray)
    .filter((nested) => nested instanceof protobuf.Service)
    .flatMap(({ name, methods }) => Object.keys(methods).map((method) => `${name}/${method}`))

  // Each method ignores the fields that it does not know.
  const leader = { name: 'YQ==', key, rev: 2, lease: 7 }
  const request = { ...leader, leader, ID: 7, success: [{ request_range: { key } }], create_request: { key } }
  const served: string[] = []
  for (const method of methods) {
    const { error } = await client.ask(method, request)
    if (error === undefined) served.push(method)
  }

  equal(served.sort(), [
    'Cluster/MemberList',
    'Maintenance/Defragment',
    'Maintenance/Hash',
    'Maintenance/HashKV',
    'Maintenance/Snapshot',
    'Maintenance/Status',
  ])
  equal(await client.ask('KV/Put', { key }), corrupt)
  equal(await client.ask('KV/Range', { key }), corrupt)
  is((await client.ask('KV/Range', { key, serializable: true })).count, 1)
})

test('open watches fail when the halt starts, and so do the health checks', async () => {
  await using group = await open()
  using client = new GrpcClient(group.url(1))
  const watch = client.open('Watch/Watch').send({ create_request: { key } })
  ok((await watch.next()).created)

  await halt(group)

  equal(await watch.next(), corrupt)
  equal((await client.ask('Maintenance/Status')).errors, ['memberID:1 alarm:CORRUPT '])

  const { app } = group.node(1)
  equal((await app.inject('/health')).json(), { health: 'false', reason: 'ALARM CORRUPT' })
  is((await app.inject('/readyz/data_corruption')).statusCode, 503)
  is((await app.inject('/readyz/linearizable_read')).statusCode, 503)
  is((await app.inject('/livez')).statusCode, 200)
})

test.run()
