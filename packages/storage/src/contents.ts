// The contents of a data directory, except for the payloads of the entries. Writing and reading apply the
// same operations here, so both lead to the same contents.

import type { Index } from '@quorate/core'
import type { Chain, Entry, Position, StorageWrite } from '@quorate/core/ports'
import { beginning, Fifo } from '@quorate/core/ports'
import {
  type DiskOperation,
  encodeOperation,
  entryHeadBytes,
  type Head,
  type SnapshotFile,
} from './operations.ts'

/** Consecutive entries in one segment. */
interface Run {
  readonly segment: number
  /** Index of its first entry. */
  readonly first: Index
}

/** A write whose `StorageRecord` is encoded and whose snapshot is a file. */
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
  /**
   * Chains of the entries, kept because the operations `truncate` and `forget` contain the chain at their
   * index.
   */
  readonly #chains = new IndexedValues<Chain>()
  #runs: Run[] = []

  /** Everything except the `StorageRecord` and the entries. */
  get head(): Head {
    return this.#head
  }

  /** The `StorageRecord`, as `encodeRecord` returns it. */
  get record(): Uint8Array | null {
    return this.#record
  }

  /** Number of the oldest segment with an entry of the log; `null` if the log is empty. */
  get firstSegment(): number | null {
    const { start, end } = this.#head
    if (end.index === start.index) this.#runs = []
    while ((this.#runs[1]?.first ?? Infinity) <= start.index + 1) this.#runs.shift()
    return this.#runs[0]?.segment ?? null
  }

  /** Returns the operations with which `segment` starts. */
  beginSegment(segment: number): Buffer[] {
    this.#head.segment = segment
    const head = encodeOperation({ kind: 'head', value: this.#head })
    return this.#record === null ? [head] : [head, encodeOperation({ kind: 'record', value: this.#record })]
  }

  /**
   * Archives the contents, and continues with empty ones. The archive ends with `segment` and `lastBatch`.
   * The caller must start a new segment. Returns whether there was anything to archive.
   */
  archive(segment: number, lastBatch: number): boolean {
    const { owner, snapshot, archives } = this.#head
    const isArchived = owner !== null && this.#record !== null
    if (isArchived) {
      this.#head.archives = [...archives, { segment, lastBatch, snapshot: snapshot?.id ?? null }]
    }
    this.#head.owner = null
    this.#head.snapshot = null
    this.#record = null
    this.#begin(beginning)
    return isArchived
  }

  /** Applies a write that was checked. Returns its operations, encoded. */
  perform(write: PreparedWrite, segment: number): Buffer[] {
    const { owner, record, snapshot, begin, truncate, append = [], forget } = write
    const encoded: Buffer[] = []
    const run = (operation: DiskOperation): void => {
      this.apply(operation, segment)
      encoded.push(encodeOperation(operation))
    }
    if (owner !== undefined) run({ kind: 'owner', value: owner })
    if (record !== undefined) run({ kind: 'record', value: record })
    if (snapshot !== undefined) run({ kind: 'snapshot', value: snapshot })
    if (begin !== undefined) run({ kind: 'begin', value: { index: begin.index, chain: begin.chain } })
    if (truncate !== undefined) run({ kind: 'truncate', value: this.#positionAt(truncate) })
    for (const entry of append) run({ kind: 'entry', value: entry })
    if (forget !== undefined && forget > this.#head.start.index) {
      run({ kind: 'forget', value: this.#positionAt(forget) })
    }
    return encoded
  }

  apply({ kind, value }: DiskOperation, segment: number): void {
    if (kind === 'entry') this.#append(value, segment)
    else if (kind === 'record') this.#record = value
    else if (kind === 'head') {
      Object.assign(this.#head, value)
      this.#record = null
    } else if (kind === 'owner') this.#head.owner = value
    else if (kind === 'snapshot') this.#head.snapshot = value
    else if (kind === 'begin') this.#begin(value)
    else if (kind === 'truncate') this.#head.end = value
    else {
      this.#head.start = value
      this.#chains.values.dropBefore(value.index + 1)
    }
  }

  #begin(position: Position): void {
    this.#head.start = position
    this.#head.end = position
    this.#runs = []
  }

  #append({ chain }: Entry, segment: number): void {
    const index = this.#head.end.index + 1
    this.#head.end = { index, chain }
    this.#chains.set(index, chain)
    while ((this.#runs.at(-1)?.first ?? 0) >= index) this.#runs.pop()
    if (this.#runs.at(-1)?.segment !== segment) this.#runs.push({ segment, first: index })
  }

  #positionAt(index: Index): Position {
    const { start, end } = this.#head
    if (index === start.index) return start
    if (index === end.index) return end
    return { index, chain: this.#chains.values.at(index) }
  }
}

/**
 * Estimates the size of a write's operations. The result can be too low if the name of the state machine has
 * hundreds of bytes.
 */
export function estimatedBytes({ record, append = [] }: PreparedWrite): number {
  const entries = append.reduce((sum, { payload }) => sum + entryHeadBytes + payload.length, 0)
  return otherBytes + (record?.length ?? 0) + entries
}

/** Estimated total size of all operations other than `entry` and `record`. */
const otherBytes = 1000

/** Values at consecutive indexes of the log. */
export class IndexedValues<Value> {
  values: Fifo<Value> = new Fifo()

  /**
   * Sets the value at `index`, and drops all later ones. If there is a gap before `index`, drops the earlier
   * ones, too.
   */
  set(index: Index, value: Value): void {
    const { start, end } = this.values
    if (index < start || index > end) this.values = new Fifo(index)
    else this.values.dropFrom(index)
    this.values.push(value)
  }
}
