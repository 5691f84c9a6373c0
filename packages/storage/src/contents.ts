// An in-memory model of everything in a data directory except the payloads of the log entries. The writer
// applies each disk operation here as it encodes it, and recovery applies the same operations as it reads
// them back, so both arrive at the same contents. format.ts explains operations, segments and archives.

import type { Index } from '@quorate/core'
import type { Chain, Entry, Position, StorageWrite } from '@quorate/core/ports'
import { beginning } from '@quorate/core/ports'
import { IndexedValues } from './indexed-values.ts'
import {
  type DiskOperation,
  encodeOperation,
  entryOverheadBytes,
  type Head,
  type SnapshotFile,
} from './operations.ts'

/** Consecutive entries that are stored in the same segment. A span ends where the next one starts. */
interface Span {
  readonly segment: number
  readonly firstIndex: Index
}

/** A write whose `StorageRecord` has been encoded and whose snapshot has been saved to a file. */
export interface PreparedWrite extends Omit<StorageWrite, 'record' | 'snapshot'> {
  readonly record: Uint8Array | undefined
  readonly snapshot: SnapshotFile | undefined
}

type Mutable<Value> = { -readonly [Name in keyof Value]: Value[Name] }

export class Contents {
  readonly #head: Mutable<Head> = {
    segment: 0,
    owner: null,
    snapshot: null,
    start: beginning,
    end: beginning,
    archives: [],
  }

  #record: Uint8Array | null = null

  /** The chain (running hash) at each index, which the `truncate` and `forget` operations must include. */
  readonly #chains = new IndexedValues<Chain>()

  /** Tracks which segment holds which entries, in log order. */
  #spans: Span[] = []

  /** Everything except the `StorageRecord` and the entries. */
  get head(): Head {
    return this.#head
  }

  /** The encoded `StorageRecord`. */
  get record(): Uint8Array | null {
    return this.#record
  }

  /**
   * Stops tracking the segments whose entries have all been forgotten.
   *
   * @returns the oldest segment that still holds an entry, or `null` if the log is empty
   */
  pruneSegments(): number | null {
    const { start, end } = this.#head
    if (end.index === start.index) {
      this.#spans = []
      return null
    }

    // The first span is obsolete once the log starts in or after the second.
    const firstLogIndex = start.index + 1
    while (this.#spans[1] !== undefined && this.#spans[1].firstIndex <= firstLogIndex) {
      this.#spans.shift()
    }
    return this.#spans[0]?.segment ?? null
  }

  /** Switches to a new segment, and returns the encoded operations that it must start with. */
  startSegment(segment: number): Uint8Array[] {
    this.#head.segment = segment

    const head = encodeOperation({ kind: 'head', value: this.#head })
    if (this.#record === null) return head
    return [...head, ...encodeOperation({ kind: 'record', value: this.#record })]
  }

  /**
   * Turns the current contents into an archive that ends with `segment` and `lastBatch`, and starts afresh.
   * The caller must then start a new segment.
   *
   * @returns whether there was anything to archive
   */
  archive(segment: number, lastBatch: number): boolean {
    const { owner, snapshot, archives } = this.#head
    const hasData = owner !== null && this.#record !== null
    if (hasData) {
      const archive = { segment, lastBatch, snapshot: snapshot?.id ?? null }
      this.#head.archives = [...archives, archive]
    }

    this.#head.owner = null
    this.#head.snapshot = null
    this.#record = null
    this.#resetLog(beginning)

    return hasData
  }

  /** Applies a write that has passed `checkWrite`, and returns the encoded operations to add to `segment`. */
  applyWrite(write: PreparedWrite, segment: number): Uint8Array[] {
    const { owner, record, snapshot, begin, truncate, append = [], forget } = write

    const encoded: Uint8Array[] = []
    const emit = (operation: DiskOperation): void => {
      this.applyOperation(operation, segment)
      encoded.push(...encodeOperation(operation))
    }

    if (owner !== undefined) emit({ kind: 'owner', value: owner })
    if (record !== undefined) emit({ kind: 'record', value: record })
    if (snapshot !== undefined) emit({ kind: 'snapshot', value: snapshot })

    if (begin !== undefined) emit({ kind: 'begin', value: { index: begin.index, chain: begin.chain } })
    if (truncate !== undefined) emit({ kind: 'truncate', value: this.#positionAt(truncate) })
    for (const entry of append) emit({ kind: 'entry', value: entry })
    if (forget !== undefined && forget > this.#head.start.index) {
      emit({ kind: 'forget', value: this.#positionAt(forget) })
    }

    return encoded
  }

  /** Applies one operation, which is stored in `segment`. */
  applyOperation({ kind, value }: DiskOperation, segment: number): void {
    switch (kind) {
      case 'entry':
        this.#append(value, segment)
        break
      case 'record':
        this.#record = value
        break
      case 'head':
        Object.assign(this.#head, value)
        this.#record = null
        break
      case 'owner':
        this.#head.owner = value
        break
      case 'snapshot':
        this.#head.snapshot = value
        break
      case 'begin':
        this.#resetLog(value)
        break
      case 'truncate':
        this.#head.end = value
        break
      case 'forget':
        this.#head.start = value
        this.#chains.dropBefore(value.index + 1)
        break
    }
  }

  #resetLog(position: Position): void {
    this.#head.start = position
    this.#head.end = position
    this.#spans = []
  }

  #append({ chain }: Entry, segment: number): void {
    const index = this.#head.end.index + 1
    this.#head.end = { index, chain }
    this.#chains.set(index, chain)

    // A truncation leaves the spans of the deleted entries behind, so discard them now.
    let lastSpan = this.#spans.at(-1)
    while (lastSpan !== undefined && lastSpan.firstIndex >= index) {
      this.#spans.pop()
      lastSpan = this.#spans.at(-1)
    }

    if (lastSpan?.segment !== segment) this.#spans.push({ segment, firstIndex: index })
  }

  #positionAt(index: Index): Position {
    const { start, end } = this.#head

    // `#chains` covers only the entries, and `start` lies before the first of them.
    if (index === start.index) return start
    if (index === end.index) return end
    return { index, chain: this.#chains.at(index) }
  }
}

/** Allowance for all of a write's operations other than `entry` and `record`. */
const metadataBytes = 1000

/**
 * Estimates the encoded size of a write. The estimate can be too low if the state machine's name is hundreds
 * of bytes long.
 */
export function estimateWriteBytes({ record, append = [] }: PreparedWrite): number {
  const recordBytes = record?.length ?? 0
  const entryBytes = append.reduce((sum, { payload }) => sum + entryOverheadBytes + payload.length, 0)
  return metadataBytes + recordBytes + entryBytes
}
