import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { untag } from './plain-values.ts'

test('values lose their tags at every depth', () => {
  const lease = { until: { $date: '2027-01-01T00:00:00.000Z' }, tags: { $set: [{ $bigint: '5' }] } }
  equal(
    untag({ leases: { $table: [['a', lease], { $more: 3 }] }, byId: { $map: [[1, { $bytes: 'ff' }]] } }),
    {
      leases: { a: { until: '2027-01-01T00:00:00.000Z', tags: ['5'] }, '…': '3 more' },
      byId: { 1: '0xff' },
    },
  )
})

test('an object whose own field looks like a tag keeps it', () => {
  equal(untag({ $object: { $table: 5 } }), { $table: 5 })
})

test.run()
