// A reverted value expires if, and only if, it did before.

import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { needsTtl, planRevert } from './revert.ts'

const lasting = { revision: 7, value: 'a', hasLease: false, by: 'ann' }
const leased = { ...lasting, hasLease: true }
const deleted = { ...lasting, value: null }
const expired = { ...deleted, by: null }

test('a value that had a lease needs a TTL unless the key still has a lease', () => {
  for (const latest of [lasting, deleted, expired]) is(needsTtl({ latest, target: leased }), true)

  is(needsTtl({ latest: leased, target: leased }), false)
  equal(planRevert({ latest: leased, target: leased }), { condition: 7, keepLease: true })
  equal(planRevert({ latest: deleted, target: leased }, 500), { condition: 'absent', ttlMs: 500 })
})

test('a value that had no lease gets none', () => {
  for (const latest of [lasting, leased, deleted, expired]) {
    is(needsTtl({ latest, target: lasting }), false)
    is(planRevert({ latest, target: lasting }).keepLease, false)
  }
})

test('with a node that does not report leases, a key keeps its lease, and an expired key needs a TTL', () => {
  const unknown = { ...lasting, hasLease: undefined }

  is(planRevert({ latest: unknown, target: unknown }).keepLease, true)
  is(needsTtl({ latest: unknown, target: unknown }), false)
  is(needsTtl({ latest: { ...expired, hasLease: undefined }, target: unknown }), true)
})

test.run()
