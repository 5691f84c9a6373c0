// Implements `replica.metadata`. The replicated state keeps each record as a JSON string and changes it by
// compare-and-swap (machine/state/metadata.ts). This file adds the parsing, and retries an update that
// conflicts with another.

import { freeze } from 'immer'
import { badOption, QuorateError, Rejection } from '../../errors.ts'
import { frozenCopy } from '../../machine/data/frozen-copy.ts'
import { type MetadataChange, metadataConflict, metadataLengthMax } from '../../machine/state/metadata.ts'
import type { Clock } from '../../ports/clock.ts'
import { type CallOptions, checkSignalOption, type OnceOptions, remainingDeadlineMs } from './call-options.ts'

interface MetadataOptions {
  readonly clock: Clock
  barrier(call: CallOptions): Promise<void>
  submit(command: '$metadata', change: MetadataChange, call: OnceOptions): Promise<unknown>

  /** Returns the records as JSON strings. The map stays the same object until a record changes. */
  encodedRecords(): ReadonlyMap<string, string>
}

/**
 * Small records for the application that hosts the machine, such as the identities of its clients. They are
 * included in snapshots and backups, and do not depend on the machine's version. Because reducers cannot see
 * them and `replica.history` never shows them, they may contain secrets. Values are JSON, up to 4 MiB in all.
 */
export class Metadata {
  readonly #options: MetadataOptions

  // A cache of the parsed records, and the JSON that they were parsed from.
  #cachedRecords: ReadonlyMap<string, unknown> = new Map()
  #cachedJson: ReadonlyMap<string, string> = new Map()

  /** For internal use. Applications get an instance from `replica.metadata`. */
  constructor(options: MetadataOptions) {
    this.#options = options
  }

  /**
   * The records as this replica has applied them, which are available even without a quorum. Every change
   * produces a new map and emits the `metadata` event. The values are frozen, and unchanged values keep their
   * identity.
   */
  get records(): ReadonlyMap<string, unknown> {
    const encoded = this.#options.encodedRecords()
    if (encoded !== this.#cachedJson) this.#refreshCache(encoded)

    return this.#cachedRecords
  }

  /**
   * Atomically replaces a record with the result of `change`, and returns that result. `undefined` stands for
   * a record that does not exist. If another replica changes the record meanwhile, `change` is called again.
   *
   * With `idempotency`, only the first of several repeated calls changes the record, so include a
   * `fingerprint`. The later calls still return the result of their own `change`.
   *
   * ```ts
   * await replica.metadata.update('owner', (owner) => owner ?? 'ann')
   * ```
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`, or `MetadataFull` if the records would
   * exceed their size limit
   * @throws any error from `change`, in which case the record is left unchanged
   */
  async update<T>(key: string, change: (value: unknown) => T, call: OnceOptions = {}): Promise<T> {
    if (typeof key !== 'string') badOption('replica.metadata.update: the key must be a string')
    checkSignalOption(call)

    const { clock, encodedRecords, barrier, submit } = this.#options
    const startMs = clock.monotonicMs()
    const { idempotency, ...cancellation } = call
    await barrier(cancellation)

    for (;;) {
      const before = encodedRecords().get(key) ?? null
      const value = change(this.records.get(key))

      // `JSON.stringify(undefined)` returns `undefined`, which the command represents as `null`: no record.
      const after = JSON.stringify(value) ?? null

      // An idempotency key must reach the group even if nothing changes. Otherwise, a retry could find a
      // different value and change it.
      if (after === before && idempotency === undefined) return value

      const attemptOptions: OnceOptions = {
        ...cancellation,
        deadlineMs: remainingDeadlineMs(clock, call, startMs),
        idempotency: idempotency && { ...idempotency, retryOn: metadataConflict },
      }

      try {
        const result = await submit('$metadata', { key, before, after }, attemptOptions)
        if (result === 'full') throw metadataFull(key)
        return value
      } catch (error) {
        if (!isConflict(error)) throw error
      }
    }
  }

  #refreshCache(encoded: ReadonlyMap<string, string>): void {
    const records = new Map<string, unknown>()
    for (const [key, json] of encoded) {
      const isUnchanged = this.#cachedJson.get(key) === json
      records.set(key, isUnchanged ? this.#cachedRecords.get(key) : frozenCopy(JSON.parse(json), key))
    }

    this.#cachedRecords = freeze(records)
    this.#cachedJson = encoded
  }
}

function isConflict(error: unknown): boolean {
  return error instanceof Rejection && error.code === metadataConflict
}

function metadataFull(key: string): QuorateError {
  return new QuorateError(
    'MetadataFull',
    `With this value of '${key}', the group's metadata would exceed ${metadataLengthMax} characters. ` +
      'Delete other records first',
    { outcome: 'unapplied' },
  )
}
