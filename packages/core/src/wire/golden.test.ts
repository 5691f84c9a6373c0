// Compares the wire format and the log format byte for byte with the files in golden/. Members of different
// builds must understand each other. They must also encode VIEW entries identically (R4.4), because members
// compare hashes of their logs. golden/README.md says how to add a file, and which ones must not change.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { decodeBody, encodeBody } from './entry-bytes.ts'
import { decodeMessage, encodeMessage } from './message-bytes.ts'
import { bodies, samples, sender } from './samples.test-support.ts'

const test = suite('golden files')
const folder = new URL('./golden/', import.meta.url)

/** Reads a golden file. If it is missing, the error contains the line that belongs in it. */
function readGolden(name: string, encoded: Uint8Array): Uint8Array {
  const file = new URL(`${name}.hex`, folder)
  const hex = Buffer.from(encoded).toString('hex')

  assert.ok(
    existsSync(file),
    `golden/${name}.hex is missing. Check this line against the format, then create the file with it:\n${hex}`,
  )

  return Uint8Array.from(Buffer.from(readFileSync(file, 'utf8').trim(), 'hex'))
}

for (const [name, message] of Object.entries(samples)) {
  test(`${name} is encoded as in its golden file`, () => {
    const encoded = encodeMessage(sender, message)
    const bytes = readGolden(name, encoded)

    assert.is(Buffer.from(encoded).toString('hex'), Buffer.from(bytes).toString('hex'))
    assert.equal(decodeMessage(bytes), { ok: true, ...sender, message })
  })
}

for (const [type, body] of Object.entries(bodies)) {
  test(`a log entry of type ${type} is encoded as in its golden file`, () => {
    const encoded = encodeBody(body)
    const bytes = readGolden(`body-${type}`, encoded)

    assert.is(Buffer.from(encoded).toString('hex'), Buffer.from(bytes).toString('hex'))
    assert.equal(decodeBody(bytes), body)
  })
}

test('every golden file has a sample', () => {
  const expected = [...Object.keys(samples), ...Object.keys(bodies).map((type) => `body-${type}`)]
  const files = readdirSync(folder).filter((file) => file.endsWith('.hex'))

  assert.equal(files.sort(), expected.map((name) => `${name}.hex`).sort())
})

test.run()
