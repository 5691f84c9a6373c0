// The rules of the machine, on one replica.

import { MemoryNetwork, openReplica, Rejection } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { suite } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { bytesMax, keysMax, type StoreReplica, share, store } from './machine.ts'

const test = suite<{ replica: StoreReplica }>('store')

test.before.each(async (context) => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  context.replica = await openReplica({ machine: store, group: 'store', transport, voters: [1] })
})

test.after.each(({ replica }) => replica.close())

const put = (replica: StoreReplica, key: string, ttlMs: number | null = null) =>
  replica.submit.put({ key, value: 'x', condition: 'any', ttlMs })

async function codeOf(call: Promise<unknown>): Promise<string> {
  const error = await call.catch((thrown: unknown) => thrown)
  return error instanceof Rejection ? error.code : `${error}`
}

test('a version is never used twice, not even after a delete', async ({ replica }) => {
  const { version } = await put(replica, 'a')
  await replica.submit.delete({ key: 'a', condition: 'any' })
  const again = await put(replica, 'a')
  ok(again.created)
  ok(again.version > version)
  is(await codeOf(replica.submit.delete({ key: 'a', condition: version })), 'version-mismatch')
})

test('the error for an existing key says how long the key will exist, but not how to replace it', () => {
  const stage = new MachineStage(store, { startMs: Date.parse('2026-01-01T00:00:00Z') })
  // The clocks are an hour ahead of cluster time. Leases use cluster time, but the message contains the time of day.
  stage.setClocks(3_600_000)
  const put = (key: string, condition: 'any' | 'absent', ttlMs: number | null) => () =>
    stage.submit.put({ key, value: 'x', condition, ttlMs })
  put('leased', 'any', 600_000)()
  put('kept', 'any', null)()
  const says = (message: string) => (error: unknown) => (error as Rejection).message === message
  const end = '2026-01-01T01:10:00.000Z'
  throws(
    put('leased', 'absent', null),
    says(`'leased' exists until ${end} unless it is renewed: wait until it is gone`),
  )
  throws(put('kept', 'absent', null), says("'kept' exists until it is deleted: wait until it is gone"))
})

test('a client can store only its share, and a key counts to the client that has put it last', () => {
  const stage = new MachineStage(store)
  const put =
    (account: string, key: string, value = '', ttlMs: number | null = null) =>
    () =>
      stage.submit.put({ key, value, condition: 'any', ttlMs, account })
  const isFull = (error: unknown): boolean => (error as Rejection).code === 'full'
  for (let count = 0; count < share.keys; count++) put('ann', `${count}`)()
  throws(put('ann', 'more'), isFull)
  put('ann', '0', 'changed')()
  put('bob', '1', 'x'.repeat(share.bytes - 1), 1_000)()
  put('ann', 'more')()
  throws(put('bob', 'b'), isFull)
  stage.advance(2_000)
  equal(
    [...stage.state.accounts].map(([account, { keys }]) => [account, keys]),
    [['ann', share.keys]],
  )
})

test('each command of a batch gets its own version', async ({ replica }) => {
  const versions = await Promise.all(['a', 'b', 'a'].map((key) => put(replica, key)))
  equal(
    versions.map(({ version }) => version),
    [1, 2, 3],
  )
})

test('an expired lease emits an event, and a lease that was replaced or deleted does not expire', async ({
  replica,
}) => {
  const events = replica.events()
  // Commands that are submitted together are applied at the same time, so no lease expires between them.
  await Promise.all([
    ...[put(replica, 'renewed', 50), put(replica, 'renewed')],
    ...[put(replica, 'deleted', 50), replica.submit.delete({ key: 'deleted', condition: 'any' })],
  ])
  await put(replica, 'ends', 100)
  equal((await events.next()).value?.event, { expired: 'ends' })
  equal(
    [...replica.state.entries].map(([key]) => key),
    ['renewed'],
  )
})

test('a full store refuses new keys but still changes existing ones', async ({ replica }) => {
  await Promise.all(Array.from({ length: keysMax }, (_, i) => put(replica, `${i}`, 600_000)))
  is(await codeOf(put(replica, 'one too many', 1000)), 'full')
  const { created } = await put(replica, '0', 1000)
  is(created, false)
})

test('the size of all keys and values is limited, and deleting a key makes room', () => {
  const { submit } = new MachineStage(store)
  const put = (key: string, value: string) => submit.put({ key, value, condition: 'any', ttlMs: null })
  put('a', 'é'.repeat(bytesMax / 2 - 1))
  throws(() => put('b', 'x'), isFull)
  submit.delete({ key: 'a', condition: 'any' })
  put('b', 'x')
})

test('only text is stored, even if a command bypasses the HTTP interface', () => {
  const stage = new MachineStage(store)
  const put = (key: unknown, value: unknown) => () =>
    stage.submit.put({ key: key as string, value: value as string, condition: 'any', ttlMs: null })
  throws(put('a', Buffer.from('x')), (error: unknown) => (error as Rejection).code === 'bad-request')
  throws(put(Buffer.from('a'), 'x'))
  equal([stage.state.entries.size, stage.state.bytes], [0, 0])
})

test('a key is removed at the `expiresAtMs` of its entry', () => {
  const stage = new MachineStage(store)
  const expectedMs = stage.nowMs + 1000
  stage.submit.put({ key: 'a', value: 'x', condition: 'any', ttlMs: 1000 })
  is(stage.state.entries.get('a')?.expiresAtMs, expectedMs)
  stage.tick()
  equal([stage.state.entries.size, stage.nowMs], [0, expectedMs])
})

test('if very many leases expire at the same moment, several log entries remove them', () => {
  const stage = new MachineStage(store)
  for (let key = 0; key < 1_500; key++)
    stage.submit.put({ key: `${key}`, value: 'x', condition: 'any', ttlMs: 1000 })
  stage.tick()
  is(stage.state.entries.size, 500)
  stage.tick()
  is(stage.state.entries.size, 0)
})

const isFull = (error: unknown): boolean => error instanceof Rejection && error.code === 'full'

test.run()
