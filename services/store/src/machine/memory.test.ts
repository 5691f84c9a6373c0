import type { Rejection } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { is, throws } from 'uvu/assert'
import { store } from './machine.ts'
import { oneKey } from './state.ts'
import { singleStep } from './transactions.ts'

test('while the memory is full, renewals and deletions succeed but puts fail', () => {
  const stage = new MachineStage(store)
  const { submit } = stage
  const caller = { name: 'ann', hasShare: true }
  const value = new Uint8Array(1)
  const input = { caller, value, condition: 'any', ttlMs: 60_000 } as const

  for (const key of 'abc') submit.put({ ...input, key })
  const { id } = submit.grant({ id: null, ttlMs: 60_000, caller })
  const put = { type: 'put', key: 'd', value, lease: id } as const
  const deletion = { type: 'delete', range: oneKey('b') } as const
  submit.transact({ ...singleStep(put), caller })

  stage.setMemoryFull(true)
  const isFull = ({ code }: Rejection) => code === 'memory-full'
  throws(() => submit.put({ ...input, key: 'a' }), isFull)
  throws(() => submit.transact({ ...singleStep(put), success: [deletion, put], caller }), isFull)

  submit.renew({ ...input, key: 'a', ttlMs: 1e10 })
  submit.keepAlive({ id, caller })
  submit.$settings({ keepHistoryMs: 1e10 })
  submit.delete({ ...input, key: 'a' })
  submit.transact({ ...singleStep(deletion), caller })
  submit.revoke({ id, caller })
  submit.deleteFirst({ range: { from: '' }, caller })
  submit.compact({ revision: stage.state.revision })
  is(stage.state.keys.size, 0)
})

test('while the memory is full, a compaction also frees the tombstones of the last revision', () => {
  const stage = new MachineStage(store)
  const caller = { name: 'ann', hasShare: true }
  const value = new Uint8Array(0)

  for (const key of 'abc') {
    stage.submit.transact({ ...singleStep({ type: 'put', key, value, lease: null }), caller })
  }

  stage.setMemoryFull(true)
  stage.submit.deleteFirst({ range: { from: '' }, caller })
  const revision = stage.submit.compact({ revision: stage.state.revision })
  stage.advance(60_000)

  is(stage.state.changes.size + stage.state.deleted.size, 0)
  is(stage.state.compacted, revision + 1, 'no watch can start at the dropped deletions')
})

test('when the history of one key fills a quota, the error names a setting that makes room', () => {
  for (const quota of ['bytesMax', 'bytesPerClientMax']) {
    const stage = new MachineStage(store)
    const caller = { name: 'ann', hasShare: true }
    const value = new Uint8Array(100_000)
    const intervalMs = 600_000
    const overwriteOften = (): void => {
      for (let count = 0; count < 30; count++) {
        stage.advance(intervalMs)
        stage.submit.transact({ ...singleStep({ type: 'put', key: 'a', value, lease: null }), caller })
      }
    }

    stage.submit.$settings({ [quota]: 10 * value.length })
    throws(overwriteOften, /store\.keepHistoryMs/)

    stage.submit.$settings({ keepHistoryMs: 6 * intervalMs })
    overwriteOften()
    is(stage.state.keys.size, 1)
  }
})

test.run()
