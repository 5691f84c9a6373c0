import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { emptyRecord, numberedRecord } from '../contracts/storage-samples.ts'
import { decodeRecord, encodeRecord } from './record-bytes.ts'

const test = suite('encoded records')

for (const record of [emptyRecord, numberedRecord(0), numberedRecord(2 ** 40)]) {
  test(`a record with commit ${record.commit} survives an encoding round trip`, () =>
    assert.equal(decodeRecord(encodeRecord(record)), record))
}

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
