// Tracks linearizable reads. Each read is registered with the protocol engine under an id, and waits until
// the engine reports that the local state includes every write confirmed before the read started. Only then
// does the caller's selector run.

import { TransientMap } from '@quorate/util'
import { QuorateError } from '../../errors.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Input } from '../../protocol/input.ts'
import { callCancelled, copyError, statesDiffer } from './call-errors.ts'
import { type CallOptions, checkCallOptions, onCancel, throwIfAborted } from './call-options.ts'

interface ReadsOptions {
  readonly clock: Clock

  /** The limit on open commands also applies to open reads, which are counted separately. */
  limits(): { readonly openCommandsMax: number }

  /** Passes an input to the protocol engine. */
  input(input: Input): void
}

/**
 * The purpose of a read:
 *
 * - `state` returns the machine's data to the application, and is the only kind that a halt rejects (R13.9).
 * - `barrier` waits for the log, as backups and changes of the metadata do.
 * - `probe` is a barrier that must go through Corosync's ring, and not the direct channel between members.
 */
export type ReadKind = 'state' | 'barrier' | 'probe'

interface OpenRead {
  readonly kind: ReadKind

  /** Serves the read from the current state, or rejects it if an error is given. */
  settle(error?: Error): void
}

export class Reads {
  readonly #options: ReadsOptions
  readonly #openReads = new TransientMap<number, OpenRead>()
  #lastId = 0

  /** Reads that were rejected before the engine responded. They count toward the limit until it does. */
  readonly #abandonedIds = new Set<number>()

  constructor(options: ReadsOptions) {
    this.#options = options
  }

  /** Number of reads whose callers are still waiting. */
  get pending(): number {
    return this.#openReads.size
  }

  /** Waits until the state is recent enough, and then returns the result of `select`. */
  read<T>(select: () => T, call: CallOptions, kind: ReadKind): Promise<T> {
    return new Promise((resolve, reject) => {
      checkCallOptions(call)
      throwIfAborted(call)
      this.#checkCapacity()

      this.#lastId += 1
      const id = this.#lastId

      const disarm = onCancel(this.#options.clock, call, (reason, cause) => {
        this.#abandon(id, callCancelled(reason, cause, 'before the read completed'))
      })

      const settle = (error?: Error): void => {
        disarm()
        if (error !== undefined) {
          reject(error)
          return
        }

        try {
          resolve(select())
        } catch (selectorError) {
          reject(selectorError)
        }
      }

      this.#openReads.set(id, { kind, settle })
      this.#passToEngine(id, kind)
    })
  }

  /** Serves the reads for which the engine has found the state recent enough. */
  serve(ids: readonly number[]): void {
    for (const id of ids) this.#remove(id)?.settle()
  }

  /** Rejects the reads that the engine will not serve, because the replica is halted. */
  reject(ids: readonly number[]): void {
    for (const id of ids) this.#remove(id)?.settle(statesDiffer())
  }

  /** Registers all open reads with the new engine after the replica has started over. */
  resubmit(): void {
    this.#abandonedIds.clear()

    for (const [id, { kind }] of this.#openReads) this.#passToEngine(id, kind)
  }

  rejectAll(error: QuorateError): void {
    for (const id of [...this.#openReads.keys()]) {
      this.#abandon(id, copyError(error))
    }
  }

  #passToEngine(id: number, kind: ReadKind): void {
    this.#options.input({ type: 'read', read: id, viaRing: kind === 'probe', isExempt: kind !== 'state' })
  }

  /** Forgets a read that the engine has completed. Returns it, unless it was abandoned earlier. */
  #remove(id: number): OpenRead | undefined {
    const read = this.#openReads.get(id)
    this.#openReads.delete(id)
    this.#abandonedIds.delete(id)
    return read
  }

  #checkCapacity(): void {
    const readsMax = this.#options.limits().openCommandsMax
    if (this.#openReads.size + this.#abandonedIds.size >= readsMax) {
      throw new QuorateError('Overloaded', `${readsMax} reads are open. Try again when some have completed`)
    }
  }

  #abandon(id: number, error: Error): void {
    const read = this.#openReads.get(id)
    if (read === undefined) return

    this.#openReads.delete(id)
    this.#abandonedIds.add(id)
    read.settle(error)
  }
}
