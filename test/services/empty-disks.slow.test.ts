// When a group starts with all disks empty, its revisions and ids start again. A client that resumes with one
// from before must not take the new group for the old one, even if that has reached the same number.

import { rejects } from 'node:assert'
import { JobClient, type KeyChange, LockClient, StoreClient } from '@quorate/client'
import { type Machine, MemoryDisk } from '@quorate/core'
import { jobService } from '@quorate/jobs'
import { lockService } from '@quorate/locks'
import { DevGroup, type Service } from '@quorate/server'
import { storeService } from '@quorate/store'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { asJson } from '../support/store-visitor.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const nodeids = [1, 2, 3]

/** Opens a group whose nodes get an empty disk at each start. */
async function openGroup<M extends Machine>(service: Service<M>) {
  const group = await DevGroup.open(service, {
    log: null,
    limits: { deadlineMs: hangLimitMs },
    optionsOf: () => ({ storage: new MemoryDisk().open() }),
  })
  const token = await group.createToken('ann', { role: 'operator' })

  return {
    connection: { urls: [group.url(1)], token, responseTimeoutMs: hangLimitMs, deadlineMs: hangLimitMs },

    async restartEmpty(): Promise<void> {
      for (const nodeid of nodeids) await group.crash(nodeid)
      await Promise.all(nodeids.map((nodeid) => group.restart(nodeid)))
      await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
      await group.createToken('ann', { role: 'operator', token })
    },

    async query(path: string, input: object) {
      const { value: body, headers } = asJson(input)
      const response = await fetch(`${group.url(1)}/queries/${path}`, { method: 'POST', headers, body })
      return (await response.json()) as {
        result?: { cursor?: string; tag?: string }
        error?: { code: string }
      }
    },

    [Symbol.asyncDispose]: () => group.close(),
  }
}

/** Applies the changes up to the next `current` to `keys`. */
async function catchUp(watch: AsyncGenerator<KeyChange>, keys: Map<string, string>): Promise<void> {
  for (;;) {
    const change: KeyChange = (await watch.next()).value
    if (change.type === 'current') return

    if (change.type === 'put') keys.set(change.key, change.value)
    else keys.delete(change.key)
  }
}

const newKeysByRevision = { lower: ['a'], 'the same': ['a', 'c'], higher: ['a', 'c', 'd'] }

for (const [revision, newKeys] of Object.entries(newKeysByRevision)) {
  test(`a store's watch starts over if the new store's revision is ${revision}`, async () => {
    await using group = await openGroup(storeService)
    await using client = new StoreClient(group.connection)
    for (const key of ['a', 'b']) await client.put(key, 'old')
    const watch = client.watch('')
    const keys = new Map<string, string>()
    await catchUp(watch, keys)

    await group.restartEmpty()
    await using writer = new StoreClient(group.connection)
    for (const key of newKeys) await writer.put(key, 'new')
    await catchUp(watch, keys)

    equal(
      [...keys],
      newKeys.map((key) => [key, 'new']),
    )
    await watch.return(undefined)
  })
}

for (const [query, input] of Object.entries({ list: {}, history: { key: 'a' } })) {
  test(`the pages of the store's ${query} do not continue in the new store`, async () => {
    await using group = await openGroup(storeService)
    const fill = async (value: string): Promise<void> => {
      await using client = new StoreClient(group.connection)
      for (const key of ['a', 'a', 'b']) await client.put(key, value)
    }
    const readPage = (cursor?: string) => group.query(`store/${query}`, { ...input, limit: 1, cursor })

    await fill('old')
    const cursor = (await readPage()).result?.cursor
    ok(cursor)
    ok((await readPage(cursor)).result)

    await group.restartEmpty()
    await fill('new')

    is((await readPage(cursor)).error?.code, 'compacted')
  })
}

test("a lock's tag, by which `observe` waits for the next leader, is not reused", async () => {
  await using group = await openGroup(lockService)
  const readTagOfLeader = async (leader: string): Promise<string | undefined> => {
    await using client = new LockClient(group.connection)
    await client.campaign('election', leader)
    return (await group.query('locks/get', { lock: 'election' })).result?.tag
  }

  const oldTag = await readTagOfLeader('ann')
  await group.restartEmpty()

  is.not(await readTagOfLeader('bob'), oldTag)
})

test('following a run does not continue with another run that has its id', async () => {
  await using group = await openGroup(jobService(() => ({ kinds: ['command'] })))
  const startRun = async (command: string): Promise<readonly number[]> => {
    await using client = new JobClient(group.connection)
    await client.put('job', { command })
    return await client.run('job')
  }

  await using client = new JobClient(group.connection)
  equal(await startRun('echo old; sleep 1000'), [1])
  const events = client.follow(1)
  equal((await events.next()).value, { type: 'output', text: 'old\n', missed: 0 })

  await group.restartEmpty()
  equal(await startRun('true'), [1])

  await rejects(events.next(), { code: 'not-found' })
})

test.run()
