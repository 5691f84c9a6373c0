import assert from 'node:assert/strict'
import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { findStatus, machine } from './machine.ts'

const name = 'backup'

function acquire(stage: MachineStage<typeof machine>, owner: string) {
  const { token } = stage.submit.acquire({ name, owner, ttlMs: 10_000 })
  return { name, token }
}

test('waiters get the lock in order, with increasing tokens', () => {
  const stage = new MachineStage(machine)
  const ann = acquire(stage, 'ann')
  const bob = acquire(stage, 'bob')
  const cyd = acquire(stage, 'cyd')

  stage.submit.release(ann)

  const statuses = [ann, bob, cyd].map((ticket) => findStatus(stage.state.locks, ticket))
  assert.deepEqual(statuses, ['lost', 'held', 'waiting'])
  assert.ok(bob.token > ann.token)
})

test('holders and waiters expire unless they renew', () => {
  const stage = new MachineStage(machine)
  const ann = acquire(stage, 'ann')
  const bob = acquire(stage, 'bob')
  const cyd = acquire(stage, 'cyd')

  stage.submit.renew({ ...cyd, ttlMs: 60_000 })
  stage.advance(11_000)

  assert.equal(findStatus(stage.state.locks, cyd), 'held')
  assert.throws(() => stage.submit.release(ann), { code: 'lost' })
  assert.throws(() => stage.submit.renew({ ...bob, ttlMs: 60_000 }), { code: 'lost' })
})

test('`waitersMax` limits the number of waiters', () => {
  const stage = new MachineStage(machine)
  stage.submit.$settings({ waitersMax: 1 })
  acquire(stage, 'ann')
  acquire(stage, 'bob')

  assert.throws(() => acquire(stage, 'cyd'), { code: 'queue-full' })
})

test.run()
