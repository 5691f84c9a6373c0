// Checks the permissions of every etcd method, over gRPC and the gateway. A method without a case fails.

import protobuf from 'protobufjs'
import { suite } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { type Context, openNodes } from '../server/three-nodes.test-support.ts'
import { GrpcClient } from './client.test-support.ts'
import { findPaths } from './gateway.ts'
import { readEtcdProtocol } from './protocol.ts'

const test = suite<Context>("permissions in etcd's interfaces")

const base64 = (text: string): string => Buffer.from(text).toString('base64')

// This key and lease 7 belong to `root`. The restricted operator `ann` may use only keys under `ann/`.
const key = base64('secret/7')
const ownKey = base64('ann/a')
const leader = { name: base64('secret'), key, rev: 2, lease: 7 }
const beyondOwnPrefix = { key: base64('ann/'), range_end: base64('z') }

/** For each method, requests that concern foreign keys or leases, and what a restricted operator must get. */
const cases: Readonly<Record<string, readonly [requests: object[], expected: RegExp]>> = {
  'KV/Range': [
    [
      { key },
      beyondOwnPrefix,
      { ...beyondOwnPrefix, count_only: true },
      { key: base64('ann/'), range_end: 'AA==' },
    ],
    /denied/,
  ],
  'KV/Put': [[{ key }, { key: ownKey, lease: 7 }], /denied|lease not found/],
  'KV/DeleteRange': [[{ key }, beyondOwnPrefix], /denied/],
  'KV/Txn': [
    [
      { compare: [{ key }] },
      { compare: [beyondOwnPrefix] },
      { failure: [{ request_txn: { failure: [{ request_range: { key } }] } }] },
      { success: [{ request_put: { key: ownKey } }, { request_delete_range: { key } }] },
    ],
    /denied/,
  ],
  'KV/Compact': [[{ revision: 2 }], /denied/],
  'Watch/Watch': [
    [{ create_request: { key, start_revision: 1 } }, { create_request: beyondOwnPrefix }],
    /denied/,
  ],
  'Lease/LeaseGrant': [[{ ID: 7, TTL: 60 }], /already exists/],
  'Lease/LeaseRevoke': [[{ ID: 7 }], /lease not found/],
  // The next three must act as if lease 7 did not exist: no TTL of 600, etcd's -1 for "missing", and no id.
  'Lease/LeaseKeepAlive': [[{ ID: 7 }], /^(?!.*"TTL":"?6)/],
  'Lease/LeaseTimeToLive': [[{ ID: 7, keys: true }], /"TTL":"?-1/],
  'Lease/LeaseLeases': [[{}], /^(?!.*"ID")/],
  'Cluster/MemberList': [[{}], /clientURLs/],
  'Maintenance/Alarm': [[{ action: 'ACTIVATE', alarm: 'NOSPACE' }], /denied/],
  'Maintenance/Status': [[{}], /3\.5\.16/],
  'Maintenance/Defragment': [[{}], /header/],
  'Maintenance/Hash': [[{}], /denied/],
  'Maintenance/HashKV': [[{}], /denied/],
  'Maintenance/Snapshot': [[{}], /denied/],
  'Auth/Authenticate': [[{ name: 'root', password: 'ann' }], /authentication failed/],
  'Lock/Lock': [[leader, { name: ownKey, lease: 7 }], /denied|lease not found/],
  'Lock/Unlock': [[{ key }], /denied/],
  'Election/Campaign': [[leader], /denied/],
  'Election/Proclaim': [[{ leader }], /denied/],
  'Election/Leader': [[leader], /denied/],
  'Election/Observe': [[leader], /denied/],
  'Election/Resign': [[{ leader }], /denied/],
}

test.before(async (context) => {
  Object.assign(context, await openNodes({ insecure: false }))
  const { group } = context
  await group.createToken('root', { role: 'operator', token: 'root' })
  await group.createToken('ann', { role: 'operator', prefixes: { keys: ['ann/'] }, token: 'ann' })
  await group.createToken('reader', { role: 'reader', token: 'reader' })
  await group.createToken('fencer', { role: 'fencer', token: 'fencer' })
  await group.createToken('old', { role: 'operator', token: 'old', expiresAtMs: 1 })

  using client = new GrpcClient(group.url(1), { token: 'root' })
  await client.ask('Lease/LeaseGrant', { ID: 7, TTL: 600 })
  await client.ask('KV/Put', { key, value: base64('hidden'), lease: 7 })
})

test.after(({ group }) => group.close())

/** Returns the first response from gRPC and from the gateway, as strings. */
async function askBoth(
  url: string,
  token: string | null,
  method: string,
  request: object,
): Promise<string[]> {
  using client = new GrpcClient(url, token === null ? {} : { token })
  const [path] = findPaths(...(method.split('/') as [string, string]))
  const headers = token === null ? {} : { authorization: token }
  const { body } = await fetch(url + path, { method: 'POST', headers, body: JSON.stringify(request) })

  const reader = (body as ReadableStream<Uint8Array>).getReader()
  const { value = [] } = await reader.read()
  await reader.cancel()

  return [JSON.stringify(await client.ask(method, request)), Buffer.from(value).toString()]
}

test('each method has a case', () => {
  const packages = readEtcdProtocol().nestedArray as protobuf.Namespace[]
  const services = packages
    .flatMap(({ nestedArray }) => nestedArray)
    .filter((nested) => nested instanceof protobuf.Service)

  const methods = services.flatMap(({ name, methods }) =>
    Object.keys(methods).map((method) => `${name}/${method}`),
  )

  equal(methods.sort(), Object.keys(cases).sort())
})

test("other clients' keys and leases stay hidden and unchanged, and access requires a valid token", async ({
  group,
}) => {
  const before = await group.node(1).replica.read(({ changes, leases }) => [[...changes], [...leases]])

  for (const [method, [requests, expected]] of Object.entries(cases)) {
    for (const request of requests) {
      for (const response of await askBoth(group.url(1), 'ann', method, request)) {
        match(response, expected, `${method}: ${response}`)

        // No response may leak the key or its value. Bytes from gRPC would appear as "Buffer" in JSON.
        not.match(response, new RegExp(`${key}|${base64('hidden')}|"Buffer"`))
      }

      if (/Authenticate|MemberList/.test(method) || request !== requests[0]) continue
      for (const [token, rejection] of [
        [null, 'user name is empty'],
        ['old', 'invalid auth token'],
        ['fencer', 'permission denied'],
      ] as const) {
        for (const response of await askBoth(group.url(1), token, method, request)) {
          match(response, rejection, `${method}: ${response}`)
        }
      }
    }
  }

  equal(await group.node(1).replica.read(({ changes, leases }) => [[...changes], [...leases]]), before)
})

test('a reader cannot change anything', async ({ group }) => {
  const writeMethods =
    /Put|Delete|Compact|Grant|Revoke|KeepAlive|Alarm|Hash|Snapshot|Lock|Campaign|Proclaim|Resign/

  for (const [method, [[request = {}]]] of Object.entries(cases).filter(([method]) =>
    writeMethods.test(method),
  )) {
    for (const response of await askBoth(group.url(1), 'reader', method, request)) {
      match(response, 'denied', `${method}: ${response}`)
    }
  }
})

test('revoking a token closes its watch', async ({ group }) => {
  using client = new GrpcClient(group.url(2), { token: 'ann' })

  const watch = client.open('Watch/Watch').send({ create_request: { key: ownKey } })
  is((await watch.next()).created, true)

  await group.node(1).service.identities.revoke('ann')
  equal(await watch.next(), { error: 'etcdserver: invalid auth token' })
})

test.run()
