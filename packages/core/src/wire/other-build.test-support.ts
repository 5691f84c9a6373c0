// Makes a replica act like a build whose rounds have another format. Such replicas understand each other, and
// silently drop the rounds of today's build, so that they take its nodes for missing.

import type { Transport } from '../ports/transport.ts'
import { decodeMessage, readHeader, type UnreadableCause } from './message-bytes.ts'
import { formatOf } from './message-formats.ts'
import { pack } from './msgpack.ts'
import { fieldsOf, repairChecksum, withRest } from './mutations.test-support.ts'

/** Translates a round's message into the other format, or back. */
export type Translate = (bytes: Uint8Array) => Uint8Array

const offsets = { version: 8, kind: 9 }
const unknownKindBit = 0x80

/** Position of the group id among the fields of each message of a round. */
const groupFieldByKind = new Map([
  [formatOf('prepare').kind, 3],
  [formatOf('promise').kind, 4],
  [formatOf('refuse').kind, 3],
  [formatOf('install').kind, 1],
])

export const flipBits = (bytes: Uint8Array, offset: number, bits: number): Uint8Array =>
  Uint8Array.from(bytes).fill(Number(bytes[offset]) ^ bits, offset, offset + 1)

export const translations: Readonly<Record<UnreadableCause, Translate>> = {
  version: (bytes) => repairChecksum(flipBits(bytes, offsets.version, 0b11)),
  kind: (bytes) => repairChecksum(flipBits(bytes, offsets.kind, unknownKindBit)),
  content: reshapeGroupId,
}

/** Switches between three numbers and the earlier shape: a number, a ballot and a list of ballots. */
function reshapeGroupId(bytes: Uint8Array): Uint8Array {
  const fields = fieldsOf(bytes)
  const position = groupFieldByKind.get(Number(bytes[offsets.kind])) as number
  if (fields[position] === null) return bytes

  const [random, second, third] = fields[position] as unknown[]
  const reshaped = Array.isArray(second) ? [random, second[0], second[2]] : [random, [second, 1, third], []]
  return withRest(bytes, pack(fields.with(position, reshaped)))
}

function isRoundMessage(bytes: Uint8Array): boolean {
  const kind = Number(bytes[offsets.kind]) & ~unknownKindBit
  return readHeader(bytes) !== 'foreign' && groupFieldByKind.has(kind)
}

export function asOtherBuild(transport: Transport, translate: Translate): Transport {
  return {
    ...transport,
    async join(group, listener) {
      const channel = await transport.join(group, (event) => {
        if (event.type !== 'message' || !isRoundMessage(event.bytes)) return listener(event)

        const bytes = translate(event.bytes)
        if (decodeMessage(bytes).ok) listener({ ...event, bytes })
      })

      const { self, messageBytesMax } = channel
      const send = (bytes: Uint8Array): boolean =>
        channel.send(isRoundMessage(bytes) ? translate(bytes) : bytes)
      return { group, self, messageBytesMax, send, close: () => channel.close() }
    },
  }
}
