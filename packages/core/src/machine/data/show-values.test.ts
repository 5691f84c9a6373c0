// Values as JSON and as text, in full and shortened.

import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { Table } from '../tables/table.ts'
import { asBrief, asJson, asText } from './show-values.ts'

test('asBrief shortens long bytes, and asText shows all of them', () => {
  const bytes = new Uint8Array(1000).fill(0xab)
  is(asBrief({ bytes }), `{ bytes: bytes(1000) ${'ab'.repeat(100)}… }`)
  match(asText({ bytes }), /bytes\(1000\) (ab){1000}\s/)
})

test('asBrief writes long lists and deep objects on one line', () => {
  is(asBrief({ list: [1, 2, 3, 4, 5, 6, 7] }), '{ list: [ 1, 2, 3, 4, 5, 6, 7 ] }')
  is(asBrief({ a: { b: { c: { d: 1 } } } }), '{ a: { b: { c: { d: 1 } } } }')
})

test('asJson represents non-JSON values as objects with a $ key', () => {
  const nonJsonValues = {
    bytes: new Uint8Array([1, 255]),
    time: new Date(0),
    big: 5n,
    none: undefined,
    odd: Number.NaN,
    map: new Map([[1, 'a']]),
    set: new Set(['b']),
    table: new Table([['k', { size: 1 }]]),
    dollar: { $x: 1 },
  }

  equal(asJson(nonJsonValues), {
    bytes: { $bytes: '01ff' },
    time: { $date: '1970-01-01T00:00:00.000Z' },
    big: { $bigint: '5' },
    none: { $undefined: true },
    odd: { $number: 'NaN' },
    map: { $map: [[1, 'a']] },
    set: { $set: ['b'] },
    table: { $table: [['k', { size: 1 }]] },
    dollar: { $object: { $x: 1 } },
  })
})

test('with a limit, asJson truncates long strings and counts the items it omits', () => {
  equal(asJson({ text: 'x'.repeat(1000), key: 'app/size' }, 100), {
    text: `${'x'.repeat(47)}…`,
    key: 'app/size',
  })
  equal(asJson([1, 2, 3, 4, 5], 4), [1, 2, 3, { $more: 2 }])
  equal(asJson({ a: 1, b: 2, c: 3 }, 4), { a: 1, b: 2, $more: 1 })

  const name = 'n'.repeat(50)
  const text = 'x'.repeat(1000)
  equal(asJson({ [name]: text }, 10), { [name]: '…' })
  equal(asJson({ [name]: new Uint8Array(1000) }, 10), { [name]: { $bytes: '…' } })

  const rows = Array.from({ length: 1000 }, (_, index) => [`row ${index}`, { place: index }] as const)
  for (const large of [new Table(rows), new Map(rows), rows, Object.fromEntries(rows)]) {
    const { length } = JSON.stringify(asJson(large, 1000))
    ok(length > 500 && length < 5000, `${length} characters`)
  }
})

test.run()
