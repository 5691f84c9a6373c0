// Encoding a batch as sectors. damage.test.ts covers sectors that cannot be read.

import { randomBytes } from 'node:crypto'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { bytesOnDisk, encodeSectors, SectorReader, sectorBytes } from './sectors.ts'

const test = suite('sectors')

const batchNumber = 7

test('a batch of any length is read back as the concatenation of its parts', () => {
  for (let length = 0; length <= 4 * sectorBytes; length++) {
    const batch = randomBytes(length)
    const middle = Math.floor(length / 3)

    const sectors = encodeSectors(batchNumber, [batch.subarray(0, middle), batch.subarray(middle)])

    assert.is(sectors.length, bytesOnDisk(length))
    assert.ok(new SectorReader('file', sectors).readBatch(batchNumber)?.equals(batch), `${length} bytes`)
  }
})

test('the padding consists of zeros, so that no other memory reaches the disk', () => {
  const batch = Buffer.alloc(sectorBytes + 100, 0xff)

  const sectors = encodeSectors(batchNumber, [batch])

  // The two sectors have a header of 14 bytes each, and the first also has the length of the batch.
  const padding = sectors.subarray(batch.length + 2 * 14 + 4)
  assert.ok(padding.length > 0 && padding.every((byte) => byte === 0))
})

test.run()
