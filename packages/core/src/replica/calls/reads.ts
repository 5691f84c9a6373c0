// Linearizable reads. Each waits until the engine reports that the state is recent enough.

import { TransientMap } from '@quorate/util'
import { QuorateError } from '../../errors.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Input } from '../../protocol/input.ts'
import { copyOf, givenUp } from './call-errors.ts'
import { type CallOptions, checkCallOptions, onGiveUp, throwIfAborted } from './call-options.ts'

interface ReadsOptions {
  readonly clock: Clock
  limits(): { readonly openCommandsMax: number }
  input(input: Input): void
}

interface OpenRead {
  readonly viaRing: boolean
  /** Serves the read from the current state, or rejects it with an error. */
  settle(error?: Error): void
}

export class Reads {
  readonly #options: ReadsOptions
  readonly #open = new TransientMap<number, OpenRead>()
  /** Reads whose callers gave up before the engine responded. They count towards the limit. */
  readonly #abandoned = new Set<number>()
  #last = 0

  constructor(options: ReadsOptions) {
    this.#options = options
  }

  get pending(): number {
    return this.#open.size
  }

  read<T>(select: () => T, call: CallOptions, viaRing: boolean): Promise<T> {
    return new Promise((resolve, reject) => {
      checkCallOptions(call)
      throwIfAborted(call)
      const { openCommandsMax: readsMax } = this.#options.limits()
      if (this.#open.size + this.#abandoned.size >= readsMax) {
        throw new QuorateError('Overloaded', `${readsMax} reads are open. Try again when some have completed`)
      }
      const read = ++this.#last
      const disarm = onGiveUp(this.#options.clock, call, (reason, cause) => {
        this.#abandon(read, givenUp(reason, cause, 'before the read completed'))
      })
      const settle = (error?: Error): void => {
        disarm()
        try {
          if (error !== undefined) throw error
          resolve(select())
        } catch (thrown) {
          reject(thrown)
        }
      }
      this.#open.set(read, { viaRing, settle })
      this.#options.input({ type: 'read', read, viaRing })
    })
  }

  readable(reads: readonly number[]): void {
    for (const read of reads) {
      const open = this.#open.get(read)
      this.#open.delete(read)
      this.#abandoned.delete(read)
      open?.settle()
    }
  }

  /** Sends all open reads again, after the replica has started over. */
  resubmit(): void {
    this.#abandoned.clear()
    for (const [read, { viaRing }] of this.#open) this.#options.input({ type: 'read', read, viaRing })
  }

  fail(error: QuorateError): void {
    for (const read of [...this.#open.keys()]) this.#abandon(read, copyOf(error))
  }

  #abandon(read: number, error: Error): void {
    const open = this.#open.get(read)
    if (open === undefined) return
    this.#open.delete(read)
    this.#abandoned.add(read)
    open.settle(error)
  }
}
