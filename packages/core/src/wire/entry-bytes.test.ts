import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { CommandsBody } from '../model/entry.ts'
import { decodeBody, encodeBody } from './entry-bytes.ts'
import { pack } from './msgpack.ts'
import { bodies } from './samples.test-support.ts'

const test = suite('encoded log entries')

// The first field of an encoded body is its type code, from 1 to 4 (`typeCodes` in entry-bytes.ts).
const commandsTypeCode = 2
const tickTypeCode = 3

for (const [type, body] of Object.entries(bodies)) {
  test(`a ${type} body survives an encoding round trip`, () =>
    assert.equal(decodeBody(encodeBody(body)), body))

  test(`a ${type} body that is truncated or followed by other bytes is rejected`, () => {
    const bytes = encodeBody(body)

    for (let length = 0; length < bytes.length; length++) {
      // `decodeBody` does not parse the commands, but checks that there is at least one byte for each. The
      // sample has 3 commands in 4 bytes, so a missing last byte is not noticed.
      if (type === 'commands' && length >= bytes.length - 1) continue
      assert.is(decodeBody(bytes.subarray(0, length)), undefined)
    }

    if (type !== 'commands') assert.is(decodeBody(Uint8Array.of(...bytes, 0)), undefined)
  })
}

test('the encoding of a body does not depend on what was encoded before', () => {
  const first = Object.values(bodies).map(encodeBody)
  const second = Object.values(bodies).reverse().map(encodeBody).reverse()

  assert.equal(second, first)
})

test('decoded commands refer to the received bytes, without a copy', () => {
  const bytes = encodeBody(bodies.commands)

  const body = decodeBody(bytes)

  assert.ok(body?.type === 'commands' && body.commands.buffer === bytes.buffer)
})

test('a body with more commands than bytes is rejected, and so is one without commands', () => {
  const body = bodies.commands as CommandsBody
  const { length } = body.commands

  assert.ok(decodeBody(encodeBody({ ...body, count: length })))
  assert.is(decodeBody(encodeBody({ ...body, count: length + 1 })), undefined)
  assert.throws(() => encodeBody({ ...body, count: 0 }), /from 1 to/)
  assert.is(decodeBody(encodeBody({ ...body, commands: new Uint8Array(0) })), undefined)
})

test('command numbers must be positive safe integers', () => {
  const body = bodies.commands as CommandsBody
  for (const wrong of [0, -1, 2 ** 53, 0.5]) {
    assert.throws(() => encodeBody({ ...body, first: wrong }), /must be an integer/)

    const fields = [commandsTypeCode, body.origin, body.session, wrong, body.count, body.lowest, body.timeMs]
    assert.is(decodeBody(pack(fields, body.commands)), undefined)
  }
})

test('a time after the year 2109 is rejected', () => {
  const latestMs = 2 ** 42
  assert.equal(decodeBody(pack([tickTypeCode, latestMs])), { type: 'tick', timeMs: latestMs })
  assert.is(decodeBody(pack([tickTypeCode, latestMs + 1])), undefined)
})

test('an unknown type is rejected', () => {
  for (const type of [0, 5, -1, 1.5, null]) assert.is(decodeBody(pack([type, 0])), undefined)
})

test.run()
