// Encoding of log entries. All replicas hash these bytes into the chain, and each encodes the VIEW entries
// itself. So all versions must produce the same bytes (R4.4). To change a format, add a new type.

import { QuorateError } from '../errors.ts'
import type { Chain, ClockBody, CommandsBody, Entry, EntryBody, TickBody, ViewBody } from '../model/entry.ts'
import { type Codec, constant, flag, integer, struct, uint32 } from './codec.ts'
import * as field from './fields.ts'
import { pack, unpack } from './msgpack.ts'

const viewCode = 1

const view: Codec<ViewBody> = struct({
  type: constant('view', viewCode),
  ballot: field.ballot,
  group: field.group,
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
const commands: Codec<Omit<CommandsBody, 'commands'>> = struct({
  type: constant('commands', 2),
  origin: field.incarnation,
  session: field.index,
  first: field.ordinal,
  count: integer(1),
  lowest: field.ordinal,
  timeMs: field.time,
})

const tick: Codec<TickBody> = struct({ type: constant('tick', 3), timeMs: field.time })

const clock: Codec<ClockBody> = struct({
  type: constant('clock', 4),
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
      return pack(commands.encode(body), body.commands)
    case 'tick':
      return pack(tick.encode(body))
    case 'clock':
      return pack(clock.encode(body))
  }
}

/**
 * Returns `undefined` if `bytes` are not a valid body. The returned commands are a part of `bytes`, not a
 * copy.
 */
export function decodeBody(bytes: Uint8Array): EntryBody | undefined {
  const unpacked = unpack(bytes)
  if (unpacked === undefined) return undefined
  const { fields, raw } = unpacked
  if (raw.length > 0) return decodeCommands(fields, raw)
  return tick.decode(fields) ?? clock.decode(fields) ?? view.decode(fields)
}

/**
 * Whether a valid payload is a VIEW entry. Byte 0 is the header of a MessagePack array, and byte 1 is the
 * type.
 */
export const isView = (payload: Uint8Array): boolean => payload[1] === viewCode

function decodeCommands(fields: unknown, raw: Uint8Array): CommandsBody | undefined {
  const known = commands.decode(fields)
  // Each command takes at least one byte.
  if (known === undefined || known.count > raw.length) return undefined
  const { type, origin, session, first, count, lowest, timeMs } = known
  return { type, origin, session, first, count, lowest, timeMs, commands: raw }
}

/**
 * An entry from the storage. It does not keep its decoded body, because most entries are read at most once.
 */
export class StoredEntry implements Entry {
  readonly payload: Uint8Array
  readonly chain: Chain

  constructor(payload: Uint8Array, chain: Chain) {
    this.payload = payload
    this.chain = chain
  }

  /** @throws {QuorateError} `Malformed` if the payload cannot be decoded */
  get body(): EntryBody {
    return storedBody(this.payload)
  }
}

/** @throws {QuorateError} `Malformed` if `payload` cannot be decoded */
export function storedBody(payload: Uint8Array): EntryBody {
  const body = decodeBody(payload)
  if (body !== undefined) return body
  throw new QuorateError(
    'Malformed',
    'The stored log contains an entry that this build cannot read. Start the version of @quorate/core that wrote it.',
  )
}
