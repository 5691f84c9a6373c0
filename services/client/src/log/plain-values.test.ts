import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { untag } from './plain-values.ts'

test('type tags are removed at every depth', () => {
  const lease = { until: { $date: '2027-01-01T00:00:00.000Z' }, tags: { $set: [{ $bigint: '5' }] } }
  equal(
    untag({ leases: { $table: [['a', lease], { $more: 3 }] }, byId: { $map: [[1, { $bytes: 'ff' }]] } }),
    {
      leases: { a: { until: '2027-01-01T00:00:00.000Z', tags: ['5'] }, '…': '3 more' },
      byId: { 1: '0xff' },
    },
  )
})

test('a field that only looks like a tag is kept', () => {
  equal(untag({ $object: { $table: 5 } }), { $table: 5 })
})

test.run()
