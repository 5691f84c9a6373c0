// The format of CPG messages. A CPG message contains one message of the transport, a fragment of a long
// message, or a pack of several small messages. Its first four bytes are 'Q', 'c', the version of the format,
// and the kind. Messages that start differently come from other applications in the same group. Numbers are
// little-endian.
//
//   kind 0, whole:     the message
//   kind 1, fragment:  uint32 message number, uint32 index, uint32 count, then this part of the message
//   kind 2, pack:      for each message, its length as uint32 and its bytes
//   kind 3, announcement of the direct channel, which the user does not see: in ASCII, a line with the sender's public
//                      key, and a line `ADDRESS PORT` for each link

import { isIP } from 'node:net'
import type { Member } from '@quorate/core'
import type { Departed } from '@quorate/core/ports'

const version = 1
const magic = Uint8Array.of(0x51, 0x63, version)
const kindOffset = 3

export const wholeHeaderBytes = 4
export const fragmentHeaderBytes = 16
export const packHeaderBytes = 4
/** Size of the length before each message of a pack. */
export const packLengthBytes = 4

export const wholeHeader: Uint8Array = Uint8Array.of(...magic, 0)

/**
 * A part of a long message. `number` identifies the message, and stays the same if the sender starts over.
 */
export interface Fragment {
  readonly type: 'fragment'
  readonly number: number
  readonly index: number
  readonly count: number
  readonly part: Uint8Array
}

interface Whole {
  readonly type: 'whole'
  readonly bytes: Uint8Array
}

interface Pack {
  readonly type: 'pack'
  readonly messages: readonly Uint8Array[]
}

interface Announced extends Announcement {
  readonly type: 'announcement'
}

/** An IP address and a TCP port. */
export interface Endpoint {
  readonly host: string
  readonly port: number
}

/** Tells the other members how to reach and authenticate the sender on the direct channel. */
export interface Announcement {
  readonly publicKey: string
  /** Empty if the sender cannot listen. */
  readonly endpoints: readonly Endpoint[]
}

/** Room for a key and eight IPv6 endpoints, because Corosync has at most eight links. */
const announcementBytesMax = 512

export function encodeAnnouncement({ publicKey, endpoints }: Announcement): Uint8Array {
  const lines = [publicKey, ...endpoints.map(({ host, port }) => `${host} ${port}`)]
  return Uint8Array.of(...magic, 3, ...Buffer.from(lines.join('\n')))
}

export function encodeFragmentHeader(number: number, index: number, count: number): Uint8Array {
  const header = Buffer.alloc(fragmentHeaderBytes)
  header.set(magic)
  header[kindOffset] = 1
  header.writeUInt32LE(number, 4)
  header.writeUInt32LE(index, 8)
  header.writeUInt32LE(count, 12)
  return header
}

/** Writes a pack into `memory`, which must be large enough. Returns the part that was written. */
export function encodePack(memory: Buffer, messages: readonly Uint8Array[]): Uint8Array {
  memory.set(magic)
  memory[kindOffset] = 2
  let end = packHeaderBytes
  for (const message of messages) {
    memory.set(message, memory.writeUInt32LE(message.length, end))
    end += packLengthBytes + message.length
  }
  return memory.subarray(0, end)
}

/** Decodes a CPG message without copying it. Returns `undefined` if another application has sent it. */
export function decodeFrame(bytes: Uint8Array): Whole | Fragment | Pack | Announced | undefined {
  if (bytes[0] !== magic[0] || bytes[1] !== magic[1] || bytes[2] !== magic[2]) return undefined
  switch (bytes[kindOffset]) {
    case 0:
      return { type: 'whole', bytes: bytes.subarray(wholeHeaderBytes) }
    case 1:
      return decodeFragment(bytes)
    case 2:
      return decodePack(bytes)
    case 3:
      return decodeAnnouncement(bytes)
    default:
      return undefined
  }
}

function decodeFragment(bytes: Uint8Array): Fragment | undefined {
  // Our transport never sends empty fragments.
  if (bytes.length <= fragmentHeaderBytes) return undefined
  const header = Buffer.from(bytes.buffer, bytes.byteOffset, fragmentHeaderBytes)
  const number = header.readUInt32LE(4)
  const index = header.readUInt32LE(8)
  const count = header.readUInt32LE(12)
  if (index >= count) return undefined
  return { type: 'fragment', number, index, count, part: bytes.subarray(fragmentHeaderBytes) }
}

/** Returns `undefined` unless the messages fill the pack exactly. */
function decodePack(bytes: Uint8Array): Pack | undefined {
  const memory = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const messages: Uint8Array[] = []
  let at = packHeaderBytes
  while (at < bytes.length) {
    if (at + packLengthBytes > bytes.length) return undefined
    const begin = at + packLengthBytes
    at = begin + memory.getUint32(at, true)
    if (at > bytes.length) return undefined
    messages.push(bytes.subarray(begin, at))
  }
  return { type: 'pack', messages }
}

function decodeAnnouncement(bytes: Uint8Array): Announced | undefined {
  if (bytes.length > announcementBytesMax) return undefined
  const [publicKey = '', ...lines] = String.fromCharCode(...bytes.subarray(kindOffset + 1)).split('\n')
  const endpoints = lines.map((line) => {
    const [, host = '', port] = /^(\S+) (\d+)$/.exec(line) ?? []
    return { host, port: Number(port) }
  })
  const isValid = endpoints.every(({ host, port }) => isIP(host) !== 0 && port >= 1 && port <= 65_535)
  return isValid ? { type: 'announcement', publicKey, endpoints } : undefined
}

interface Unfinished {
  readonly number: number
  readonly count: number
  readonly parts: Uint8Array[]
  bytes: number
}

/**
 * The number of fragments per message is limited, because even tiny fragments cost memory. A message may have
 * one fragment for each `bytesPerPart` bytes of the longest allowed message, and `extraParts` more. Our own
 * fragments are about a megabyte long.
 */
const bytesPerPart = 4096
const extraParts = 64

const nameOf = ({ nodeid, pid }: Member): string => `${nodeid}:${pid}`

/**
 * Joins the fragments of long messages.
 *
 * A message is delivered only if all its fragments arrive in one view. With each view, every member drops its
 * unfinished messages, and their senders start over from the first fragment (send-queue.ts).
 *
 * A member can skip that view in a gap (F4), and so complete a message that its sender then repeats. It
 * recognizes the repetition by the message's number.
 */
export class Reassembly {
  readonly #messageBytesMax: number
  readonly #partsMax: number
  readonly #unfinished = new Map<string, Unfinished>()

  /** Number of the last completed message, by sender. */
  readonly #lastCompleted = new Map<string, number>()

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax
    this.#partsMax = extraParts + Math.ceil(messageBytesMax / bytesPerPart)
  }

  /** Size of all unfinished messages in bytes. */
  get bytes(): number {
    let sum = 0
    for (const { bytes } of this.#unfinished.values()) sum += bytes
    return sum
  }

  /** Adds the next fragment from a member. Returns the message if it is complete now. */
  add(from: Member, fragment: Fragment): Uint8Array | undefined {
    const sender = nameOf(from)
    if (this.#lastCompleted.get(sender) === fragment.number) return undefined

    const message = this.#continue(sender, fragment)
    if (message === undefined) return undefined
    message.parts.push(fragment.part)
    message.bytes += fragment.part.length
    const isTooLarge = message.bytes > this.#messageBytesMax || message.parts.length > this.#partsMax
    const isComplete = message.parts.length === message.count
    if (isTooLarge || isComplete) this.#unfinished.delete(sender)
    if (isTooLarge || !isComplete) return undefined

    this.#lastCompleted.set(sender, message.number)
    return Buffer.concat(message.parts, message.bytes)
  }

  /**
   * Forgets the senders that are gone for good. A sender on a lost node may still return and repeat its
   * message.
   */
  forget(departed: readonly Departed[]): void {
    for (const member of departed) {
      if (member.reason !== 'node-lost') this.#lastCompleted.delete(nameOf(member))
    }
  }

  /** Drops all unfinished messages. Called with each view. */
  reset(): void {
    this.#unfinished.clear()
  }

  /** Returns the message that `fragment` belongs to, or `undefined` if an earlier fragment is missing. */
  #continue(sender: string, fragment: Fragment): Unfinished | undefined {
    if (fragment.index === 0) {
      const { number, count } = fragment
      this.#unfinished.set(sender, { number, count, parts: [], bytes: 0 })
    }
    const message = this.#unfinished.get(sender)
    if (message?.number === fragment.number && message.parts.length === fragment.index) return message
    this.#unfinished.delete(sender)
    return undefined
  }
}
