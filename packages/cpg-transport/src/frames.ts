// The wire format of the transport. Every CPG message that we send is one frame, which starts with four
// bytes: 'Q', 'c', the format version and the frame's kind. A CPG message that starts differently comes from
// another application in the same group. All numbers are little-endian.
//
// | kind | name         | carries                 | body                                                    |
// | ---- | ------------ | ----------------------- | ------------------------------------------------------- |
// | 0    | whole        | one message             | the message                                             |
// | 1    | fragment     | part of a long message  | message number, index and count (uint32), then the part |
// | 2    | pack         | several small messages  | for each message, its length (uint32) and its bytes     |
// | 3    | announcement | how to reach the sender | ASCII lines: a public key, then `ADDRESS PORT` per link |
//
// Announcements set up the direct channel (direct/direct-channel.ts), and never reach the application.

import { isIP } from 'node:net'

const formatVersion = 1
const magic = Uint8Array.of(...Buffer.from('Qc'), formatVersion)

const kinds = { whole: 0, fragment: 1, pack: 2, announcement: 3 } as const
const kindOffset = 3
const bodyOffset = 4

export const wholeHeader: Uint8Array = Uint8Array.of(...magic, kinds.whole)
export const wholeHeaderBytes: number = bodyOffset

const fragmentOffsets = { number: 4, index: 8, count: 12 } as const
export const fragmentHeaderBytes = 16

export const packHeaderBytes: number = bodyOffset

/** Size of the length that precedes each message in a pack. */
export const packLengthBytes = 4

/** Enough for a key and eight IPv6 endpoints, because Corosync supports at most eight links. */
const announcementBytesMax = 512

export const portMax = 65_535

type Frame = Whole | Fragment | Pack | AnnouncementFrame

interface Whole {
  readonly type: 'whole'
  readonly bytes: Uint8Array
}

export interface Fragment {
  readonly type: 'fragment'

  /** Identifies the message, and stays the same if the sender starts the message over. */
  readonly number: number

  /** Zero-based position among the message's `count` fragments. */
  readonly index: number

  readonly count: number
  readonly part: Uint8Array
}

interface Pack {
  readonly type: 'pack'
  readonly messages: readonly Uint8Array[]
}

interface AnnouncementFrame extends Announcement {
  readonly type: 'announcement'
}

/** Tells the other members how to reach and authenticate the sender on the direct channel. */
export interface Announcement {
  readonly publicKey: string

  /** Empty if the sender is unable to listen. */
  readonly endpoints: readonly Endpoint[]
}

/** An IP address and a TCP port. */
export interface Endpoint {
  readonly host: string
  readonly port: number
}

export function encodeFragmentHeader(number: number, index: number, count: number): Uint8Array {
  const header = Buffer.alloc(fragmentHeaderBytes)
  header.set(magic)
  header[kindOffset] = kinds.fragment

  header.writeUInt32LE(number, fragmentOffsets.number)
  header.writeUInt32LE(index, fragmentOffsets.index)
  header.writeUInt32LE(count, fragmentOffsets.count)
  return header
}

/** Writes a pack into `target`, which must be large enough, and returns the part that was written. */
export function encodePack(target: Buffer, messages: readonly Uint8Array[]): Uint8Array {
  target.set(magic)
  target[kindOffset] = kinds.pack

  let offset = packHeaderBytes
  for (const message of messages) {
    target.writeUInt32LE(message.length, offset)
    target.set(message, offset + packLengthBytes)
    offset += packLengthBytes + message.length
  }

  return target.subarray(0, offset)
}

export function encodeAnnouncement({ publicKey, endpoints }: Announcement): Uint8Array {
  const endpointLines = endpoints.map(({ host, port }) => `${host} ${port}`)
  const body = Buffer.from([publicKey, ...endpointLines].join('\n'))
  return Uint8Array.of(...magic, kinds.announcement, ...body)
}

/** Decodes a CPG message without copying it. Returns `undefined` if it is not a well-formed frame. */
export function decodeFrame(bytes: Uint8Array): Frame | undefined {
  const hasMagic = bytes[0] === magic[0] && bytes[1] === magic[1] && bytes[2] === magic[2]
  if (!hasMagic) return undefined

  switch (bytes[kindOffset]) {
    case kinds.whole:
      return { type: 'whole', bytes: bytes.subarray(wholeHeaderBytes) }
    case kinds.fragment:
      return decodeFragment(bytes)
    case kinds.pack:
      return decodePack(bytes)
    case kinds.announcement:
      return decodeAnnouncement(bytes)
    default:
      return undefined
  }
}

function decodeFragment(bytes: Uint8Array): Fragment | undefined {
  // Our transport never sends an empty fragment.
  if (bytes.length <= fragmentHeaderBytes) return undefined

  const header = Buffer.from(bytes.buffer, bytes.byteOffset, fragmentHeaderBytes)
  const number = header.readUInt32LE(fragmentOffsets.number)
  const index = header.readUInt32LE(fragmentOffsets.index)
  const count = header.readUInt32LE(fragmentOffsets.count)
  if (index >= count) return undefined

  return { type: 'fragment', number, index, count, part: bytes.subarray(fragmentHeaderBytes) }
}

/** Returns `undefined` unless the messages fill the pack exactly. */
function decodePack(bytes: Uint8Array): Pack | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const littleEndian = true
  const messages: Uint8Array[] = []

  let offset = packHeaderBytes
  while (offset < bytes.length) {
    const messageStart = offset + packLengthBytes
    if (messageStart > bytes.length) return undefined

    const messageEnd = messageStart + view.getUint32(offset, littleEndian)
    if (messageEnd > bytes.length) return undefined

    messages.push(bytes.subarray(messageStart, messageEnd))
    offset = messageEnd
  }

  return { type: 'pack', messages }
}

function decodeAnnouncement(bytes: Uint8Array): AnnouncementFrame | undefined {
  if (bytes.length > announcementBytesMax) return undefined

  const body = String.fromCharCode(...bytes.subarray(bodyOffset))
  const [publicKey = '', ...endpointLines] = body.split('\n')

  const endpoints = endpointLines.map(parseEndpoint)
  if (!endpoints.every((endpoint) => endpoint !== undefined)) return undefined

  return { type: 'announcement', publicKey, endpoints }
}

function parseEndpoint(line: string): Endpoint | undefined {
  const match = /^(\S+) (\d+)$/.exec(line)
  if (match === null) return undefined

  const host = match[1] as string
  const port = Number(match[2])
  const isValid = isIP(host) !== 0 && port >= 1 && port <= portMax
  return isValid ? { host, port } : undefined
}
