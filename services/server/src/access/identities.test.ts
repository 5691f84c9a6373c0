import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { defineMachine, MemoryNetwork, openReplica } from '@quorate/core'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { Identities } from './identities.ts'

const machine = defineMachine({ name: 'empty', version: 1, initial: () => ({}), reducers: {} })
const reader = { role: 'reader' } as const

async function open() {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const replica = await openReplica({ machine, group: 'identities', transport, voters: [1] })
  await replica.ready()

  const identities = new Identities(replica, () => hangLimitMs)
  await identities.addToken('ann', 'first', reader)
  return { replica, identities, [Symbol.asyncDispose]: () => replica.close() }
}

test.after.each(() => mock.restoreAll())

test('replaying the creation of a revoked token does not restore it', async () => {
  await using group = await open()
  const { identities } = group

  await identities.revoke('ann')
  await assert.rejects(identities.addToken('ann', 'first', reader), { code: 'credential-in-use' })
  await assert.rejects(identities.revoke('ann'), { code: 'not-found' })
  assert.deepEqual(identities.list(), [])

  // The same holds if only one of an identity's tokens is revoked, here 'second'.
  await identities.addToken('ann', 'second', { role: 'client' })
  await identities.addToken('ann', 'third', { role: 'client' })
  await identities.revoke('ann', identities.list()[0]?.credentials[0]?.id)
  for (const token of ['first', 'second']) {
    await assert.rejects(identities.addToken('ann', token, { role: 'client' }), { code: 'credential-in-use' })
  }
  assert.equal(identities.findName('third'), 'ann')
})

test('a token that was revoked after its expiry stays revoked, too', async () => {
  await using group = await open()

  await group.identities.addToken('bob', 'short', { ...reader, expiresAtMs: Date.now() })
  await group.identities.revoke('bob')

  await assert.rejects(group.identities.addToken('bob', 'short', reader), { code: 'credential-in-use' })
})

test('a revoked identity is removed from the metadata after a day', async () => {
  await using group = await open()

  await group.identities.revoke('ann')
  const { now } = Date
  mock.method(Date, 'now', () => now() + 86_400_001)
  await group.identities.addToken('bob', 'second', reader)

  assert.deepEqual([...group.replica.metadata.records.keys()], ['identity/bob'])
})

test('a new identity cannot have a prefix that ends in a letter or digit, unless longer names are meant', async () => {
  await using group = await open()
  const { identities } = group
  const withPrefix = (prefix: string) => ({ ...reader, prefixes: { keys: ['shop/'], locks: [prefix] } })

  for (const prefix of ['app', 'tenant/1', 'café', 'cafe\u0301', '店']) {
    await assert.rejects(identities.addToken('bob', prefix, withPrefix(prefix)), { code: 'open-prefix' })
  }
  assert.equal(identities.list().length, 1)

  for (const [index, prefix] of ['app/', 'app-', 'app.', ''].entries()) {
    await identities.addToken(`closed${index}`, `closed${index}`, withPrefix(prefix))
  }

  // Once the identity exists, it gets further tokens as before.
  await identities.addToken('bob', 'second', { ...withPrefix('app'), allowLongerNames: true })
  await identities.addToken('bob', 'third', withPrefix('app'))
  assert.equal(identities.findName('third'), 'bob')
})

test.run()
