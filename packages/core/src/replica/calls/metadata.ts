// `replica.metadata`: reads and changes the records of machine/state/metadata.ts.

import { badOption, QuorateError, Rejection } from '../../errors.ts'
import { frozenCopy } from '../../machine/data/frozen-copy.ts'
import { type MetadataChange, metadataConflict, metadataLengthMax } from '../../machine/state/metadata.ts'
import type { Clock } from '../../ports/clock.ts'
import { type CallOptions, checkSignalOption, type OnceOptions } from './call-options.ts'

interface MetadataOptions {
  readonly clock: Clock
  encoded(): ReadonlyMap<string, string>
  barrier(call: CallOptions): Promise<void>
  submit(command: '$metadata', change: MetadataChange, call: OnceOptions): Promise<unknown>
}

/**
 * Small records of the application that hosts the machine, such as the identities of its clients. They are
 * part of snapshots and backups, and do not depend on the machine's version. Reducers cannot see them, and
 * `replica.history` never shows them, so they may contain secrets. Values are JSON, and all records together
 * may have 4 MiB.
 */
export class Metadata {
  readonly #options: MetadataOptions
  #encoded: ReadonlyMap<string, string> = new Map()
  #records: ReadonlyMap<string, unknown> = new Map()

  /** Only the replica calls this. */
  constructor(options: MetadataOptions) {
    this.#options = options
  }

  /**
   * The frozen records as this replica has applied them, also without a quorum. Each change replaces the map,
   * and emits the event `metadata`. Unchanged values stay the same objects.
   */
  get records(): ReadonlyMap<string, unknown> {
    const encoded = this.#options.encoded()
    if (encoded === this.#encoded) return this.#records
    const parse = (key: string, text: string): unknown =>
      this.#encoded.get(key) === text ? this.#records.get(key) : frozenCopy(JSON.parse(text), key)
    this.#records = new Map([...encoded].map(([key, text]) => [key, parse(key, text)]))
    this.#encoded = encoded
    return this.#records
  }

  /**
   * Replaces a record atomically by the result of `change`, and returns this result. `undefined` stands for a
   * record that does not exist. If another replica changes the record meanwhile, `change` is called again.
   *
   * With `idempotency`, only the first copy of a call changes the record, so give it a `fingerprint`. Later
   * copies still return the result of their own `change`.
   *
   * ```ts
   * await replica.metadata.update('owner', (owner) => owner ?? 'ann')
   * ```
   *
   * @throws {QuorateError} `NoQuorum`, `DeadlineExceeded`, `Aborted`; `MetadataFull`: the records would
   * exceed their limit
   * @throws any error of `change`. The record then stays as it is
   */
  async update<T>(key: string, change: (value: unknown) => T, call: OnceOptions = {}): Promise<T> {
    if (typeof key !== 'string') badOption('replica.metadata.update: the key must be a string')
    checkSignalOption(call)
    const { clock, encoded, barrier, submit } = this.#options
    const beganMs = clock.monotonicMs()
    const { idempotency, ...limits } = call
    const rest = (): OnceOptions => ({
      ...limits,
      deadlineMs: call.deadlineMs && Math.max(0, call.deadlineMs - (clock.monotonicMs() - beganMs)),
      idempotency: idempotency && { ...idempotency, retryOn: metadataConflict },
    })
    await barrier(limits)
    for (;;) {
      const before = encoded().get(key) ?? null
      const value = change(this.records.get(key))
      const after = JSON.stringify(value) ?? null
      // The group must learn of a key even if nothing changes, because a later copy may find another record.
      if (after === before && idempotency === undefined) return value
      try {
        if ((await submit('$metadata', { key, before, after }, rest())) === 'full') throw full(key)
        return value
      } catch (error) {
        if (!(error instanceof Rejection && error.code === metadataConflict)) throw error
      }
    }
  }
}

const full = (key: string): QuorateError =>
  new QuorateError(
    'MetadataFull',
    `With this value of '${key}', the group's metadata would exceed ${metadataLengthMax} characters. Delete other records first`,
    { outcome: 'unapplied' },
  )
