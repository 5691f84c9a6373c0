// A node that lost its disk serves no data until it has caught up (C1.3).

import { MemoryDisk } from '@quorate/core'
import { DevGroup } from '@quorate/server'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import protobuf from 'protobufjs'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { storeService } from '../server/service.ts'
import { GrpcClient } from './client.test-support.ts'
import { readEtcdProtocol } from './protocol.ts'

const key = Buffer.from('a')
const range = { key, serializable: true }
const writes = 20

/** Opens a group in which node 3 has an empty disk, and is cut off. */
async function openWithBlankNode() {
  let disk: MemoryDisk | undefined
  const group = await DevGroup.open(storeService, {
    log: null,
    limits: { deadlineMs: hangLimitMs },
    optionsOf() {
      disk?.crash()
      return disk ? { storage: disk.open(), limits: { deadlineMs: 100 } } : {}
    },
  })

  // With large values, the catch-up takes several steps.
  using client = new GrpcClient(group.url(1))
  for (let count = 0; count < writes; count++) {
    await client.ask('KV/Put', { key, value: Buffer.alloc(100_000) })
  }

  await group.crash(3)
  group.network.partition([[1, 2], [3]])
  disk = new MemoryDisk()
  await group.restart(3)
  return group
}

test('a blank node serves only the etcd methods that describe the node', async () => {
  await using group = await openWithBlankNode()
  using client = new GrpcClient(group.url(3))
  const methods = (readEtcdProtocol().nestedArray as protobuf.Namespace[])
    .flatMap(({ nestedArray }) => nestedArray)
    .filter((nested) => nested instanceof protobuf.Service)
    .flatMap(({ name, methods }) => Object.keys(methods).map((method) => `${name}/${method}`))

  // Each method ignores the fields that it does not know.
  const leader = { name: 'YQ==', key, rev: 2, lease: 7 }
  const request = {
    ...range,
    ...leader,
    leader,
    ID: 7,
    success: [{ request_range: range }],
    create_request: range,
  }

  const served: string[] = []
  for (const method of methods) {
    const { error } = await client.ask(method, request)
    if (error !== 'etcdserver: request timed out') served.push(method)
  }

  equal(served.sort(), ['Cluster/MemberList', 'Maintenance/Defragment', 'Maintenance/Status'])
})

test('stale reads start once the node has caught up, and survive its restart', async () => {
  await using group = await openWithBlankNode()
  const { replica, service } = group.node(3)
  const read = async () => service.readMaybeStale(true, ({ revision }) => revision)

  // Tries a stale read at each step of the catch-up. It must either fail (`null`) or see all writes.
  const reads: Promise<number | null>[] = []
  replica.subscribe(
    ({ revision }) => revision,
    () => void reads.push(read().catch(() => null)),
  )

  group.network.heal()
  await replica.ready()
  ok(reads.length > 1)
  for (const revision of await Promise.all(reads)) ok(revision === null || revision > writes, `${revision}`)

  await replica.submit.setAlarm(false)
  await group.crash(3)
  group.network.partition([[1, 2], [3]])
  await group.restart(3)
  using client = new GrpcClient(group.url(3))
  is((await client.ask('KV/Range', range)).count, 1)
})

test.run()
