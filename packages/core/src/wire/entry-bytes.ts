// Converts between the body of a log entry and its *payload*, the bytes that are stored and transferred.
//
// Every version must produce exactly the same bytes (R4.4), because each replica encodes the VIEW entries
// itself and hashes all payloads into the log's chain. Never change a format here; add a new entry type.

import { otherBuildError } from '../errors.ts'
import type { Chain, ClockBody, CommandsBody, Entry, EntryBody, TickBody, ViewBody } from '../model/entry.ts'
import { type Codec, constant, flag, integer, struct, uint32 } from './codec.ts'
import * as field from './fields.ts'
import { pack, unpack } from './msgpack.ts'
import { viewGroup } from './prerelease-bytes.ts'

/** The first field of every payload. */
const typeCodes = { view: 1, commands: 2, tick: 3, clock: 4 } as const

const view: Codec<ViewBody> = struct({
  type: constant('view', typeCodes.view),
  ballot: field.ballot,
  group: viewGroup,
  voters: field.voters,
  participants: field.participants,
  members: field.viewMembers,
  left: field.departed,
  versions: field.versions,
  timeMs: field.time,
  clocks: field.voterClocks,
  guard: flag,
})

/** All fields except the commands, which follow them as raw bytes. */
const commandsHeader: Codec<Omit<CommandsBody, 'commands'>> = struct({
  type: constant('commands', typeCodes.commands),
  origin: field.incarnation,
  session: field.index,
  first: field.ordinal,
  count: integer(1),
  lowest: field.ordinal,
  timeMs: field.time,
})

const tick: Codec<TickBody> = struct({ type: constant('tick', typeCodes.tick), timeMs: field.time })

const clock: Codec<ClockBody> = struct({
  type: constant('clock', typeCodes.clock),
  timeMs: field.time,
  nodeid: uint32,
  aheadMs: field.aheadMs,
})

/** @throws {RangeError} if `body` contains a number that `decodeBody` would not accept */
export function encodeBody(body: EntryBody): Uint8Array {
  switch (body.type) {
    case 'view':
      return pack(view.encode(body))
    case 'commands':
      return pack(commandsHeader.encode(body), body.commands)
    case 'tick':
      return pack(tick.encode(body))
    case 'clock':
      return pack(clock.encode(body))
  }
}

/** Returns `undefined` if `bytes` is not a valid payload. Any commands share their memory with `bytes`. */
export function decodeBody(bytes: Uint8Array): EntryBody | undefined {
  const unpacked = unpack(bytes)
  if (unpacked === undefined) return undefined

  // Only commands are followed by raw bytes. Each of the other codecs accepts only its own type code.
  const { fields, raw } = unpacked
  if (raw.length > 0) return decodeCommands(fields, raw)
  return tick.decode(fields) ?? clock.decode(fields) ?? view.decode(fields)
}

/**
 * Tests for a VIEW entry without decoding it. In a valid payload, the type code follows a one-byte
 * MessagePack array header.
 */
export const isView = (payload: Uint8Array): boolean => payload[1] === typeCodes.view

function decodeCommands(fields: unknown, raw: Uint8Array): CommandsBody | undefined {
  const header = commandsHeader.decode(fields)
  // Each command takes at least one byte.
  if (header === undefined || header.count > raw.length) return undefined

  const { type, origin, session, first, count, lowest, timeMs } = header
  return { type, origin, session, first, count, lowest, timeMs, commands: raw }
}

/**
 * An entry loaded from storage. Its body is decoded on every access rather than cached, because most entries
 * are read at most once.
 */
export class StoredEntry implements Entry {
  readonly payload: Uint8Array
  readonly chain: Chain

  constructor(payload: Uint8Array, chain: Chain) {
    this.payload = payload
    this.chain = chain
  }

  /** @throws {QuorateError} `UnknownFormat` if the payload cannot be decoded */
  get body(): EntryBody {
    return storedBody(this.payload)
  }
}

/**
 * Decodes a payload that was loaded from storage.
 *
 * @throws {QuorateError} `UnknownFormat` if `payload` cannot be decoded
 */
export function storedBody(payload: Uint8Array): EntryBody {
  const body = decodeBody(payload)
  if (body !== undefined) return body

  throw otherBuildError('The stored log', 'one of its entries')
}
