import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { emptyRecord, numberedRecord } from '../contracts/storage-samples.ts'
import { decodeRecord, encodeRecord } from './record-bytes.ts'

const test = suite('encoded records')

for (const record of [emptyRecord, numberedRecord(0), numberedRecord(2 ** 40)]) {
  test(`a record with commit ${record.commit} survives an encoding round trip`, () =>
    assert.equal(decodeRecord(encodeRecord(record)), record))
}

test('a halt that 0.3.0 has stored is read, which no golden data directory shows', () => {
  const hex = [
    '9dcb433fffffffffffff93cb433ffffffffffffecb433ffffffffffffdcb433ffffffffffffc93930107ceffffffff01c093',
    '01ceffffffffcb433ffffffffffffb929301ceffffffffcb433ffffffffffffb919501ceffffffffcb433ffffffffffffb00',
    '03c2cb4310000000000004cb4270000000001000ff05940101cb433fffffffffffffa77632342e312e30cb433fffffffffff',
    'ff9300019292010791ceffffffff',
  ].join('')

  const record = decodeRecord(Uint8Array.fromHex(hex))

  assert.equal(record?.halt, { after: 0, index: 1, nodeids: [[1, 7], [2 ** 32 - 1]] })
})

test('a record that is truncated or followed by other bytes is rejected', () => {
  const bytes = encodeRecord(numberedRecord(1))

  for (let length = 0; length < bytes.length; length++) {
    assert.is(decodeRecord(bytes.subarray(0, length)), undefined)
  }
  assert.is(decodeRecord(Uint8Array.of(...bytes, 0)), undefined)
})

test('encoding throws for a record that could not be decoded', () => {
  assert.throws(() => encodeRecord({ ...emptyRecord, commit: -1 }), /must be an integer/)
})

test.run()
