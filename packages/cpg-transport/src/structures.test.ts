import { QuorateError } from '@quorate/core'
import { addressOf } from '@quorate/corosync-ffi'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import {
  allocateAddressList,
  allocateDescription,
  decodeAddresses,
  decodeDescription,
  encodeModelV1,
  encodeName,
  readAddresses,
  readName,
} from './structures.ts'

test('an encoded group name has 132 bytes: its length, its text and zeros', () => {
  const name = encodeName('grün')

  is(name.length, 132)
  is(new Uint32Array(name.buffer)[0], 5)
  is(Buffer.from(name.subarray(4, 9)).toString(), 'grün')
  equal(name.subarray(9), new Uint8Array(123))
})

test('a group name of up to 127 bytes survives a round trip', () => {
  for (const group of ['a', 'grün', 'x'.repeat(127)]) is(readName(addressOf(encodeName(group))), group)
})

test('a group name has 1 to 127 bytes without NUL', () => {
  for (const group of ['', 'x'.repeat(128), 'ü'.repeat(64), 'a\0b']) {
    throws(
      () => encodeName(group),
      (error: unknown) => error instanceof QuorateError && error.code === 'BadOption',
    )
  }
})

test('decoding a group name never reads beyond the structure', () => {
  const name = encodeName('abc')

  // Overwrites the length field. The structure has room for 128 bytes of text.
  new Uint32Array(name.buffer)[0] = 2 ** 31

  is(readName(addressOf(name)).length, 128)
})

test('a `cpg_address` is decoded as node id, process id and reason', () => {
  const words = Uint32Array.of(1, 100, 0, 2, 200, 1, 3, 300, 2, 4, 400, 3, 5, 500, 4, 6, 600, 5)
  const reasons = ['UNDEFINED', 'JOIN', 'LEAVE', 'NODEDOWN', 'NODEUP', 'PROCDOWN']
  const expected = reasons.map((reason, i) => ({ nodeid: i + 1, pid: (i + 1) * 100, reason }))

  equal(decodeAddresses(words, 6), expected)
  equal(readAddresses(addressOf(words), 6), expected)
})

test('an unknown reason is UNDEFINED, and ids can use all 32 bits', () => {
  equal(decodeAddresses(Uint32Array.of(2 ** 32 - 1, 2 ** 31, 77), 1), [
    { nodeid: 2 ** 32 - 1, pid: 2 ** 31, reason: 'UNDEFINED' },
  ])
})

test('an empty address list reads no memory', () => {
  equal(readAddresses(0n, 0), [])
})

test('the address list has room for 128 members', () => {
  // Each member takes three words: node id, process id and reason.
  is(allocateAddressList().length, 128 * 3)
})

test('model number, callbacks and flags are at the offsets of `cpg_model_v1_data_t`', () => {
  const data = new DataView(encodeModelV1([0x11n, 0x22n, 0x33n], 1).buffer)

  is(data.byteLength, 40)
  // CPG_MODEL_V1 and padding, followed by three function pointers and the flags.
  equal([data.getUint32(0, true), data.getUint32(4, true)], [1, 0])
  equal(
    [8, 16, 24].map((offset) => data.getBigUint64(offset, true)),
    [0x11n, 0x22n, 0x33n],
  )
  is(data.getUint32(32, true), 1)
})

test('a member from `cpg_iteration_next` is decoded as group, node id and process id', () => {
  const words = allocateDescription()

  is(words.byteLength, 140)

  new Uint8Array(words.buffer).set(encodeName('demo'))
  // The name takes the first 33 words.
  words[33] = 7
  words[34] = 4711
  equal(decodeDescription(words), { group: 'demo', nodeid: 7, pid: 4711 })
})

test.run()
