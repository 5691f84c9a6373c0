// The in-memory log. It retains only the most recent entries, from `start` + 1 to `last`, and an entry keeps
// its index when older ones are dropped.
//
// Each entry has a payload, which is its encoded form, and a chain, which is a running hash of all payloads
// so far. Two logs with the same chain at an index are therefore identical up to that index. The log also
// tracks the protocol and machine versions that the group has agreed on, which are recorded in VIEW entries.

import { digestOf } from '../digest.ts'
import { Fifo } from '../fifo.ts'
import {
  beginning,
  type Chain,
  type Entry,
  type EntryBody,
  extendChain,
  type Index,
  type Position,
  type ViewBody,
} from '../model/entry.ts'
import { type AgreedVersions, noVersions } from '../model/versions.ts'
import { isView } from '../wire/entry-bytes.ts'

/** The position just before the first retained entry. */
export interface LogStart extends Position {
  /** The versions in effect at this position. */
  readonly versions: AgreedVersions
}

export const emptyLogStart: LogStart = { ...beginning, versions: noVersions }

/** Size of the blocks that short payloads are copied into. */
const blockBytes = 32 * 1024

/** A longer copy gets its own buffer, because it would often leave the end of a block unused. */
const sharedBytesMax = blockBytes / 8

export class Log {
  #start: LogStart

  /** The retained entries. An entry's position in the queue is its index. */
  readonly #entries: Fifo<Entry>
  #bytes: number

  /** The versions in each retained VIEW entry, oldest first. */
  readonly #views: { readonly index: Index; readonly versions: AgreedVersions }[] = []

  /** The block that receives the next short payload, and the offset of its free space. */
  #block = new Uint8Array(0)
  #blockOffset = 0

  /** Creates a log in which `entries` follow `start`. */
  constructor(start: LogStart = emptyLogStart, entries: readonly Entry[] = []) {
    this.#start = start
    this.#entries = new Fifo(start.index + 1)
    this.#bytes = sumPayloadBytes(entries)

    for (const entry of entries) {
      this.#entries.push(entry)
      if (isView(entry.payload)) this.#recordView(entry.body as ViewBody)
    }
  }

  /** The index just before the first retained entry. */
  get start(): Index {
    return this.#start.index
  }

  /** The index of the last entry, which equals `start` if no entries are retained. */
  get last(): Index {
    return this.#entries.end - 1
  }

  get lastChain(): Chain {
    return this.#entries.last?.chain ?? this.#start.chain
  }

  /** Total size of the retained payloads. */
  get bytes(): number {
    return this.#bytes
  }

  /** Returns the chain at `index`, or `undefined` if that is before `start` or after `last`. */
  chainAt(index: Index): Chain | undefined {
    if (index === this.start) return this.#start.chain
    if (index < this.start || index > this.last) return undefined
    return this.entry(index).chain
  }

  /** Returns the entry at `index`, which must be retained. */
  entry(index: Index): Entry {
    return this.#entries.at(index)
  }

  /** Returns the entries from `after` + 1 to `upTo`, inclusive. */
  slice(after: Index, upTo: Index): Entry[] {
    return this.#entries.slice(after + 1, upTo + 1)
  }

  /** Returns the versions in the last VIEW entry at or before `index`. */
  versionsAt(index: Index): AgreedVersions {
    const lastView = this.#views.findLast((view) => view.index <= index)
    return lastView?.versions ?? this.#start.versions
  }

  /** @param digest the digest of `payload`, if the caller has already computed it */
  append(body: EntryBody, payload: Uint8Array, digest: number = digestOf(payload)): void {
    const chain = extendChain(this.lastChain, digest)
    const entry = shouldCopy(payload) ? this.#copyEntry(body, payload, chain) : { body, payload, chain }

    this.#entries.push(entry)
    this.#bytes += payload.length
    if (body.type === 'view') this.#recordView(body)
  }

  /** Deletes the entries after `index`. */
  truncate(index: Index): void {
    if (index >= this.last) return

    this.#bytes -= sumPayloadBytes(this.slice(index, this.last))
    this.#entries.dropFrom(index + 1)

    while ((this.#views.at(-1)?.index ?? 0) > index) {
      this.#views.pop()
    }
  }

  /** Drops the entries up to and including `index`, which must not be after `last`. */
  forget(index: Index): void {
    if (index <= this.start) return

    const versions = this.versionsAt(index)
    this.#bytes -= sumPayloadBytes(this.slice(this.start, index))
    this.#start = { index, chain: this.chainAt(index) as Chain, versions }
    this.#entries.dropBefore(index + 1)

    while (this.#views[0] !== undefined && this.#views[0].index <= index) {
      this.#views.shift()
    }
  }

  /** Builds an entry that holds no reference to the original payload's buffer. */
  #copyEntry(body: EntryBody, original: Uint8Array, chain: Chain): Entry {
    const payload = this.#allocate(original.length)
    payload.set(original)
    if (body.type !== 'commands') return { body, payload, chain }

    // `body.commands` is the last part of the payload, so it must point into the copy as well.
    const commands = payload.subarray(payload.length - body.commands.length)
    return { body: { ...body, commands }, payload, chain }
  }

  #allocate(length: number): Uint8Array {
    if (length > sharedBytesMax) return new Uint8Array(length)

    if (this.#blockOffset + length > this.#block.length) {
      this.#block = new Uint8Array(blockBytes)
      this.#blockOffset = 0
    }

    const bytes = this.#block.subarray(this.#blockOffset, this.#blockOffset + length)
    this.#blockOffset += length
    return bytes
  }

  #recordView({ versions }: ViewBody): void {
    this.#views.push({ index: this.last, versions })
  }
}

/**
 * Whether a payload is a short slice of a much larger buffer, such as Node's buffer pool. Retaining it as it
 * is would keep kilobytes of garbage alive, which no memory limit accounts for.
 */
function shouldCopy(payload: Uint8Array): boolean {
  return payload.length <= Buffer.poolSize / 2 && payload.buffer.byteLength > 2 * payload.length
}

export function sumPayloadBytes(entries: readonly Entry[]): number {
  return entries.reduce((sum, { payload }) => sum + payload.length, 0)
}
