import assert from 'node:assert/strict'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { test } from 'uvu'
import { machine } from './machine.ts'
import { withLock } from './with-lock.ts'

type Locks = Replica<typeof machine>

const name = 'backup'
const ttlMs = 2_000

async function openGroup() {
  const nodes = [1, 2, 3]
  const network = new MemoryNetwork({ nodes })
  const open = (nodeid: number) => openReplica({ machine, group: 'locks', transport: network.node(nodeid) })
  const replicas = (await Promise.all(nodes.map(open))) as [Locks, Locks, Locks]
  await Promise.all(replicas.map((replica) => replica.ready()))

  return {
    network,
    replicas,
    async [Symbol.asyncDispose]() {
      await Promise.all(replicas.map((replica) => replica.close()))
    },
  }
}

test('contenders work one after another, with rising tokens', async () => {
  await using group = await openGroup()
  const tokens: number[] = []

  async function contend(replica: Locks): Promise<void> {
    for (let turn = 0; turn < 20; turn++) {
      await withLock(replica, name, async ({ token }) => {
        assert.ok(token > (tokens.at(-1) ?? 0))
        tokens.push(token)
        await sleep(1)
        assert.equal(tokens.at(-1), token)
      })
    }
  }

  await Promise.all(group.replicas.map(contend))
  assert.equal(tokens.length, 60)
})

test('a holder and a waiter both outlast the TTL', async () => {
  await using group = await openGroup()
  const [ann, bob] = group.replicas
  const work = () => sleep(ttlMs + 500, 'done')

  const holding = withLock(ann, name, work, ttlMs)
  await ann.read(() => {})
  const waiting = withLock(bob, name, async () => 'done', ttlMs)

  assert.deepEqual(await Promise.all([holding, waiting]), ['done', 'done'])
})

test('work that fails releases the lock', async () => {
  await using group = await openGroup()
  const [ann] = group.replicas
  const work = () => Promise.reject(new Error('No space left'))

  await assert.rejects(withLock(ann, name, work), /No space left/)
  assert.equal(ann.state.locks.size, 0)
})

test('work that blocks the process for the whole TTL does not count as a success', async () => {
  await using group = await openGroup()
  const block = async () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ttlMs)

  await assert.rejects(withLock(group.replicas[0], name, block, ttlMs), /could not be renewed in time/)
})

test('a holder that is cut off is told to stop before the next one starts', async () => {
  await using group = await openGroup()
  const [ann, bob] = group.replicas
  ann.on('no-quorum', () => {})
  let hadStopped = Promise.resolve(false)

  async function work({ signal }: { signal: AbortSignal }): Promise<void> {
    group.network.partition([[1], [2, 3]])
    hadStopped = withLock(bob, name, async () => signal.aborted)
    await once(signal, 'abort')
  }

  await assert.rejects(withLock(ann, name, work, ttlMs), /could not be renewed in time/)
  assert.ok(await hadStopped)
})

test.run()
