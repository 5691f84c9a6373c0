// The log in memory, which keeps only the last entries.

import { Fifo } from '../fifo.ts'
import {
  beginning,
  type Chain,
  chainAfter,
  type Entry,
  type EntryBody,
  type Index,
  type Position,
  type ViewBody,
} from '../model/entry.ts'
import { type AgreedVersions, noVersions } from '../model/versions.ts'
import { isView } from '../wire/entry-bytes.ts'

/** The position after which the kept entries start. */
export interface LogStart extends Position {
  /** Versions agreed at this position. */
  readonly versions: AgreedVersions
}

export const emptyLogStart: LogStart = { ...beginning, versions: noVersions }

/** Size of the blocks into which short payloads are copied. */
const blockBytes = 32 * 1024
/** Longer payloads are not copied, because the end of a block would often stay unused. */
const copiedBytesMax = blockBytes / 8

export class Log {
  #start: LogStart
  /** The kept entries. An entry's position in the queue is its index. */
  readonly #entries: Fifo<Entry>
  #bytes: number
  /** The versions in the kept VIEW entries. */
  readonly #agreed: { readonly index: Index; readonly versions: AgreedVersions }[] = []
  /** The block that receives the next short payload, and how much of it is taken. */
  #block = new Uint8Array(0)
  #blockUsed = 0

  /** @param entries the entries that follow `start` */
  constructor(start: LogStart = emptyLogStart, entries: readonly Entry[] = []) {
    this.#start = start
    this.#entries = new Fifo(start.index + 1)
    this.#bytes = bytesOf(entries)
    for (const entry of entries) {
      this.#entries.push(entry)
      if (isView(entry.payload)) this.#noteView(entry.body as ViewBody)
    }
  }

  /** Index before the first kept entry. */
  get start(): Index {
    return this.#start.index
  }

  get last(): Index {
    return this.#entries.end - 1
  }

  get lastChain(): Chain {
    return this.#entries.last?.chain ?? this.#start.chain
  }

  /** Total size of the kept payloads. */
  get bytes(): number {
    return this.#bytes
  }

  /** Returns `undefined` before `start` and after the end of the log. */
  chainAt(index: Index): Chain | undefined {
    if (index === this.start) return this.#start.chain
    return index < this.start || index > this.last ? undefined : this.entry(index).chain
  }

  /** Returns the entry at `index`, which must be kept. */
  entry(index: Index): Entry {
    return this.#entries.at(index)
  }

  /** Returns the entries from `after` + 1 to `upTo`. */
  slice(after: Index, upTo: Index): Entry[] {
    return this.#entries.slice(after + 1, upTo + 1)
  }

  append(body: EntryBody, payload: Uint8Array): void {
    const chain = chainAfter(this.lastChain, payload)
    // A short message shares its buffer, such as Node's pool, with data that soon is garbage. Each entry
    // would keep kilobytes of that alive, which no limit counts.
    const isCopied = payload.length <= copiedBytesMax && payload.buffer.byteLength > 2 * payload.length
    this.#entries.push(isCopied ? this.#copy(body, payload, chain) : { body, payload, chain })
    this.#bytes += payload.length
    if (body.type === 'view') this.#noteView(body)
  }

  /** Deletes the entries after `index`. */
  truncate(index: Index): void {
    if (index >= this.last) return
    this.#bytes -= bytesOf(this.slice(index, this.last))
    this.#entries.dropFrom(index + 1)
    while ((this.#agreed.at(-1)?.index ?? 0) > index) this.#agreed.pop()
  }

  /** Forgets the entries up to `index`, which must be in the log. */
  forget(index: Index): void {
    if (index <= this.start) return
    const versions = this.versionsAt(index)
    this.#bytes -= bytesOf(this.slice(this.start, index))
    this.#start = { index, chain: this.chainAt(index) as Chain, versions }
    while ((this.#agreed[0]?.index ?? Number.POSITIVE_INFINITY) <= index) this.#agreed.shift()
    this.#entries.dropBefore(index + 1)
  }

  /** Returns the versions in the last VIEW entry up to `index`. */
  versionsAt(index: Index): AgreedVersions {
    return this.#agreed.findLast((agreed) => agreed.index <= index)?.versions ?? this.#start.versions
  }

  #copy(body: EntryBody, original: Uint8Array, chain: Chain): Entry {
    const { length } = original
    if (this.#blockUsed + length > this.#block.length) {
      this.#block = new Uint8Array(blockBytes)
      this.#blockUsed = 0
    }
    const payload = this.#block.subarray(this.#blockUsed, this.#blockUsed + length)
    payload.set(original)
    this.#blockUsed += length
    if (body.type !== 'commands') return { body, payload, chain }
    // The commands are the end of the payload.
    return { body: { ...body, commands: payload.subarray(length - body.commands.length) }, payload, chain }
  }

  #noteView({ versions }: ViewBody): void {
    this.#agreed.push({ index: this.last, versions })
  }
}

export const bytesOf = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { payload }) => sum + payload.length, 0)
