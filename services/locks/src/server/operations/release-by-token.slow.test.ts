// A forced release with a fencing token takes the lock only from the holders that the operator saw, even
// during the rolling upgrade to the version that checks tokens.

import { LockClient } from '@quorate/client'
import { type Machine, MemoryDisk, MemoryNetwork } from '@quorate/core'
import { combineServices, type OpenNode, openNode, type Service } from '@quorate/server'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { type LockReplica, locks } from '../../machine/machine.ts'
import { lockService, lockServiceV1 } from '../service.ts'

const voters = [1, 2, 3]

const oldService = combineServices({ name: 'shop', version: 1, parts: { locks: lockServiceV1 } })
const newService = combineServices({
  name: 'shop',
  version: 2,
  previous: oldService,
  parts: { locks: lockService },
})

/** Starts three nodes with the same build, and a client of node 1. */
async function openGroup(service: Service) {
  const network = new MemoryNetwork({ nodes: voters })
  const disks = new Map(voters.map((nodeid) => [nodeid, new MemoryDisk()]))
  const nodes = new Map<number, OpenNode<Machine>>()

  const start = async (nodeid: number, build: Service): Promise<OpenNode<Machine>> => {
    await nodes.get(nodeid)?.close()

    const ports = { transport: network.node(nodeid), storage: disks.get(nodeid)?.open() }
    const limits = { deadlineMs: hangLimitMs }
    const node = await openNode(build, { ...ports, group: 'shop', voters, limits, insecure: true, log: null })
    nodes.set(nodeid, node)
    await node.replica.ready()
    return node
  }

  const [node] = await Promise.all([start(1, service), start(2, service), start(3, service)])
  const close = (): Promise<unknown> => Promise.all([...nodes.values()].map((open) => open.close()))

  return { node, start, [Symbol.asyncDispose]: async () => void (await close()) }
}

async function release(node: OpenNode<Machine>, body: object): Promise<readonly [number, unknown]> {
  const response = await node.app.inject({ method: 'POST', url: '/commands/locks/forceRelease', body })
  const { result, error } = response.json()
  return [response.statusCode, result ?? error.code]
}

test('the next holder keeps a lock that is released with the token of an earlier one', async () => {
  await using group = await openGroup(newService)
  await using client = new LockClient({ urls: [await group.node.listen(0)], deadlineMs: hangLimitMs })
  const first = await client.acquire('backup')
  await first.release()
  const second = await client.acquire('backup')

  const error = await client.forceRelease('backup', { token: first.token }).catch((thrown) => thrown)

  is(error.code, 'not-holder')
  is((await client.get('backup')).holders[0]?.token, second.token)
  is(await client.forceRelease('backup', { token: second.token }), 1)
})

test('a release with a token is rejected until all nodes are upgraded, and checked afterwards', async () => {
  await using group = await openGroup(oldService)
  const upgraded = await group.start(1, newService)
  const replica = upgraded.replica.part('locks' as never) as unknown as LockReplica
  await replica.submit.openSession({ id: 'ann', client: 'ann', ttlMs: 600_000, lockDelayMs: 0 })
  const wants = [{ mode: 'exclusive', lock: 'backup' }] as const
  const options = { owner: '', waitMs: null, value: null, reentrant: false, detectDeadlock: false }
  await replica.submit.acquire({ session: 'ann', id: '1', wants, ...options })
  const token = replica.state.lastToken

  equal(await release(upgraded, { lock: 'backup', token }), [503, 'version-too-old'])
  const input = { lock: 'backup', token: token + 1, by: 'root' }
  is((await replica.submit.forceReleaseByToken(input).catch((error) => error)).code, 'VersionTooOld')
  is(replica.state.holders.size, 1)

  await group.start(2, newService)
  await group.start(3, newService)
  await waitUntil(() => replica.version === locks.version)

  equal(await release(upgraded, { lock: 'backup', token: token + 1 }), [409, 'not-holder'])
  equal(await release(upgraded, { lock: 'backup', token }), [200, { requests: 1 }])
})

test('a lock with more holders than are shown can be released with its highest token', async () => {
  await using group = await openGroup(newService)
  await using client = new LockClient({ urls: [await group.node.listen(0)], deadlineMs: hangLimitMs })
  const replica = group.node.replica.part('locks' as never) as unknown as LockReplica
  const wants = [{ mode: 'shared', lock: 'backup' }] as const
  const options = { owner: '', waitMs: null, value: null, reentrant: false, detectDeadlock: false }
  is((await client.get('backup')).highestToken, null)

  // Holders are sorted by session, so the latest one is not among the first 1,000.
  for (const [session, length] of [
    ['ann', 1_000],
    ['bob', 1],
  ] as const) {
    await replica.submit.openSession({ id: session, client: session, ttlMs: 300_000, lockDelayMs: 0 })
    const acquire = (id: string) => replica.submit.acquire({ session, id, wants, ...options, owner: id })
    await Promise.all(Array.from({ length }, (_, index) => acquire(`${index}`)))
  }
  const token = replica.state.lastToken
  const { holders, highestToken } = await client.get('backup')
  const [summary] = await Array.fromAsync(client.list())

  equal(
    [holders.some((holder) => holder.token === token), highestToken, summary?.highestToken],
    [false, token, token],
  )
  is(await client.forceRelease('backup', { token }), 1_001)
})

test.run()
