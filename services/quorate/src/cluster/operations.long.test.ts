// The operations of `quorate cluster`, on one node in this process. test/deploy/hosts/deploy.all.test.ts runs
// the commands on real hosts.

import { writeFileSync } from 'node:fs'
import { setGlobalProxyFromEnv } from 'node:http'
import type { JoinTokenInfo } from '@quorate/client'
import { MemoryNetwork } from '@quorate/core'
import { combineServices, openNode, type ServiceNode } from '@quorate/server'
import { defineStatelessService, findCa } from '@quorate/server/internal'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, not, throws } from 'uvu/assert'
import { finish } from '../program.test-support.ts'
import { service } from '../serve.ts'
import { findClusterId, formatFirstConf, hostPaths } from './conf.ts'
import { createToken, locateInvitation, proveToken, seal, sha256, unseal } from './invitation.ts'
import { commands, derivePeerToken, queries } from './operations.ts'
import { fetchRosters, mergeRosters } from './peers.ts'
import { readRoster, updateRoster } from './roster.ts'
import { fetchCa } from './set-up.ts'

const clusterId = '0123abcd'
const files = { conf: 'conf', key: 'the-key', jobUsers: 'users' }
const firstConf = formatFirstConf(clusterId, { nodeid: 1, name: 'a', addresses: ['10.0.0.1'] }, 1_000)

async function open() {
  const folder = temporaryFolder('cluster')

  /** Stands in for Corosync's node list, which the tests change in place of the editor and a reload. */
  const listed = [{ nodeid: 1, name: 'a', addresses: { 0: '10.0.0.1' } }]
  const withList = (node: ServiceNode): ServiceNode => {
    const readNodes = (): object[] => [
      { node: 1, state: 'ready', nodeList: listed.map(({ nodeid }) => nodeid) },
    ]
    return Object.defineProperties(node, {
      nodeList: { value: listed },
      status: { get: () => ({ nodes: readNodes() }) },
    })
  }

  const setup = (node: ServiceNode) => {
    withList(node)
    return { clusterId, paths: { ...hostPaths, invitations: folder } }
  }
  const cluster = defineStatelessService({ commands, queries, setup })
  const node = await openNode(
    combineServices({ name: 'quorate', version: 1, parts: { locks: service.parts.locks, cluster } }),
    {
      group: 'quorate',
      transport: new MemoryNetwork({ nodes: [1] }).node(1),
      limits: { deadlineMs: 60_000 },
      log: null,
      insecure: true,
    },
  )
  await node.replica.ready()

  const request = async (name: string, body: object) => {
    const response = await node.app.inject({ method: 'POST', url: `/commands/cluster/${name}`, body })
    const { result, ...failure } = response.json()
    return { status: response.statusCode, ...result, ...failure }
  }

  const invite = async (expiresAtMs = Date.now() + 3_600_000, cluster = clusterId) => {
    const token = createToken(cluster, '')
    const proof = proveToken(token)
    writeFileSync(
      locateInvitation(folder, cluster, proof),
      JSON.stringify({ expiresAtMs, sealed: seal(token, files) }),
    )
    const register = () => request('createToken', { proof })

    return {
      token,
      id: (await register()).id,
      register,
      fetch: (host: string) => request('claimInvitation', { proof, secret: sha256(host) }),
      join: (name: string, ...addresses: string[]) =>
        request('join', { proof, secret: sha256(name), name, addresses }),
    }
  }

  return { ...node, listed, request, invite, [Symbol.asyncDispose]: node.close }
}

test('a token gives the key to one host, until it expires, and the key never enters the log', async () => {
  await using node = await open()

  const { token, fetch, join } = await node.invite()

  // The same host may fetch the key again, but no other host may.
  for (const _ of [1, 2]) equal(unseal(token, (await fetch('b')).sealed), files)
  for (const response of [await fetch('c'), await join('c', '10.0.0.3')]) {
    is(response.error.code, 'token-used')
  }

  const expired = await node.invite(Date.now() - 1)
  for (const response of [await expired.fetch('c'), await expired.join('c', '10.0.0.3')]) {
    is(response.error.code, 'unknown-token')
  }

  const { sealed } = await fetch('b')

  // Neither another token nor the proof that the node sees can unseal the files.
  throws(() => unseal(expired.token, sealed))
  throws(() => unseal({ ...token, secret: proveToken(token) }, sealed))

  const records = JSON.stringify([...node.replica.metadata.records])
  for (const secret of [sealed, token.secret, proveToken(token)]) not.ok(records.includes(secret))
})

test('a token adds one node, even if several hosts race for it or share their secret', async () => {
  await using node = await open()
  const { token, join } = await node.invite()

  const raced = await Promise.all([join('b', '10.0.0.2'), join('c', '10.0.0.3')])
  equal(
    raced.map(({ status }) => status),
    [200, 403],
  )

  node.listed.push({ nodeid: 2, name: 'b', addresses: { 0: '10.0.0.2' } })

  // Otherwise, the next host would only be told to wait for node 2.
  await updateRoster(node.service, (old) => ({ ...old, last: null }))
  const joinAs = (name: string, address: string) =>
    node.request('join', {
      proof: proveToken(token),
      secret: sha256('b'),
      name,
      addresses: [address],
    })

  is((await joinAs('c', '10.0.0.3')).error?.code, 'token-used')
  is((await joinAs('a', '10.0.0.1')).error?.code, 'token-used')
  is((await joinAs('b', '10.0.0.2')).node, 2)

  await node.request('remove', { node: 2 })
  node.listed.pop()
  is((await joinAs('b', '10.0.0.2')).error?.code, 'token-used')
  equal(readRoster(node.service).added, [])
})

test('an operator lists the valid tokens, and a revoked one never works again', async () => {
  await using node = await open()
  const unused = await node.invite()
  const fetched = await node.invite()
  const joined = await node.invite()
  await fetched.fetch('c')
  await joined.join('b', '10.0.0.2')

  const url = await node.listen(0, '127.0.0.1')
  const tokenCommand = (...args: string[]) => finish('cluster', 'token', ...args, '--url', url)
  const listed = JSON.parse(`${(await tokenCommand('ls', '--json')).out}`)
  equal(
    listed.map(({ id, isUsed, node }: JoinTokenInfo) => [id, isUsed, node]),
    [
      [unused.id, false, null],
      [fetched.id, true, null],
      [joined.id, true, 2],
    ],
  )
  match(`${(await tokenCommand('ls')).out}`, new RegExp(`${joined.id} +node 1 .* node 2`))

  for (const invitation of [unused, fetched, joined]) {
    for (const _ of [1, 2]) is((await tokenCommand('revoke', invitation.id)).code, 0)
    await invitation.register()
    for (const response of [await invitation.fetch('c'), await invitation.join('b', '10.0.0.2')]) {
      is(response.error?.code, 'unknown-token')
    }
  }

  equal((await tokenCommand('ls', '--json')).out, ['[]'])

  // An unknown id exits with 3 (not found), and a malformed one with 2 (usage).
  equal(
    [(await tokenCommand('revoke', '0'.repeat(12))).code, (await tokenCommand('revoke', '../x')).code],
    [3, 2],
  )
})

test('a token works only in its own cluster', async () => {
  await using node = await open()

  const earlier = await node.invite(undefined, '89abcdef')
  is((await earlier.join('b', '10.0.0.2')).error?.code, 'unknown-token')

  const proof = proveToken({ ...(await node.invite()).token, clusterId: '89abcdef' })
  is((await node.request('claimInvitation', { proof, secret: sha256('b') })).status, 401)
})

test('hosts join one at a time, once all nodes list them, and never reuse a node id', async () => {
  await using node = await open()
  const b = await node.invite()
  const c = await node.invite()

  match((await b.join('b', '10.0.0.2')).waitingFor, /^node 1 to reload/)
  match((await c.join('c', '10.0.0.3')).waitingFor, /^node 2, which is joining/)

  node.listed.push({ nodeid: 2, name: 'b', addresses: { 0: '10.0.0.2' } })
  const changes = { added: [{ nodeid: 2, name: 'b', addresses: ['10.0.0.2'] }], removed: [] }
  for (const invitation of [b, b, await node.invite()]) {
    equal(await invitation.join('b', '10.0.0.2'), { status: 200, node: 2, changes })
  }

  // Two addresses that are taken, one of another IP version, and one link too many.
  for (const addresses of [['10.0.0.2'], ['10.0.0.1'], ['::3'], ['10.0.0.3', '10.0.1.3']]) {
    is((await c.join('c', ...addresses)).error.code, 'conflict')
  }
  is((await b.join('b', '10.0.0.9')).error.code, 'conflict')

  for (const _ of [1, 2]) equal(await node.request('remove', { node: 2 }), { status: 200, voters: [1] })
  is((await node.request('remove', { node: 3 })).status, 404)
  match((await c.join('c', '10.0.0.2')).waitingFor, /^node 1 to reload/)

  node.listed.pop()
  match((await c.join('c', '10.0.0.2')).waitingFor, /^node 1 to reload/)

  node.listed.push({ nodeid: 3, name: 'c', addresses: { 0: '10.0.0.2' } })
  is((await c.join('c', '10.0.0.2')).node, 3)
})

test('only nodes get the roster, and a joining host trusts only the CA that its token names', async () => {
  await using node = await open()
  const port = Number(new URL(await node.listen(0, '127.0.0.1')).port)

  await node.service.identities.addToken('ann', 'secret', { role: 'operator' })
  await waitUntil(
    async () =>
      (await finish('tls', 'enable', '--url', `http://127.0.0.1:${port}`, '--token', 'secret')).code === 0,
  )

  const { cert: ca = '', key = '' } = findCa(node.replica) ?? {}
  const requestRosters = (token: string) =>
    fetchRosters(
      { nodeid: 2, port, ca, token, hasOwnCertificate: false },
      ['127.0.0.1'],
      new AbortController().signal,
    )

  await waitUntil(async () => (await requestRosters(derivePeerToken(key))).length === 1)
  for (const token of ['secret', derivePeerToken('other')]) {
    match(`${await requestRosters(token).catch(String)}`, /Only nodes of the cluster/)
  }

  const url = new URL(`https://127.0.0.1:${port}`)
  // Like all requests to nodes, the download ignores a proxy. This one cannot open a tunnel.
  using _ = { [Symbol.dispose]: setGlobalProxyFromEnv({ HTTPS_PROXY: `http://${url.host}` }) }
  is(await fetchCa(url, createToken(clusterId, ca)), ca)

  const rejection = await fetchCa(url, createToken(clusterId, 'other')).catch(({ message }) => message)
  match(rejection, /does not have the certificate authority/)
})

test("a group ignores another group's roster, such as one restored from a backup", async () => {
  await using old = await open()
  await using restored = await open()

  await (await old.invite()).join('b', '10.0.0.2')
  for (const [key, record] of old.replica.metadata.records) {
    await restored.replica.metadata.update(key, () => record)
  }

  equal([readRoster(old.service).added.length, readRoster(restored.service).added.length], [1, 0])
})

test('a removal overrides an outdated roster that still lists the node', () => {
  const [b, c] = [2, 3].map((nodeid) => ({ nodeid, name: 'b', addresses: ['10.0.0.2'] })) as [never, never]
  const rosters = [
    { added: [b], removed: [] },
    { added: [c], removed: [2] },
    { added: [c], removed: [2] },
  ]

  equal(mergeRosters(rosters), { added: [c], removed: [2] })
})

test('a corosync.conf without its mark is not managed', () => {
  equal([findClusterId(firstConf), findClusterId(firstConf.replace(/^.*\n/, ''))], [clusterId, null])
})

test.run()
