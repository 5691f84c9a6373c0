// The locks of runs. An attempt takes a place of its node, so it never waits for its lock. If the lock is
// busy, the attempt ends, and the effect `awaitLock` joins the queue of the lock. When its turn has come, the
// node keeps the lock until the attempt is back. So other clients of a lock cannot starve a run.

import { Rejection } from '@quorate/core'
import type { HeldLock, HoldLock } from '@quorate/locks'
import type { AttemptInput } from '../machine/state.ts'

/**
 * How long a node keeps a lock for an attempt. The attempt may have been stopped, or may have gone to another
 * node.
 */
const keepMs = 3_000

const noLocks: HoldLock = async (lock) => {
  throw new Rejection('no-locks', `This process has no lock service, so it cannot hold the lock '${lock}'`)
}

export class RunLocks {
  readonly #holdLock: HoldLock
  readonly #kept = new Map<string, { readonly lock: HeldLock; readonly timer: NodeJS.Timeout }>()

  constructor(holdLock: HoldLock = noLocks) {
    this.#holdLock = holdLock
  }

  /** Number of locks that are kept for attempts. */
  get keptCount(): number {
    return this.#kept.size
  }

  /** Returns the lock of an attempt, or `null` if it is busy. @throws as `HoldLock` */
  async take(input: AttemptInput, signal: AbortSignal): Promise<HeldLock | null> {
    const kept = this.#takeKept(input)
    if (kept?.signal.aborted === false) return kept
    kept?.release()
    try {
      return await this.#hold(input, signal, false)
    } catch (error) {
      if (error instanceof Rejection && error.code === 'busy') return null
      throw error
    }
  }

  /**
   * Waits for the lock of an attempt. Keeps it if this node has a place for the attempt then, and returns
   * whether it does so.
   *
   * @throws as `HoldLock`
   */
  async awaitTurn(input: AttemptInput, signal: AbortSignal, hasPlace: () => boolean): Promise<boolean> {
    const lock = await this.#hold(input, signal, true)
    if (!hasPlace()) {
      lock.release()
      return false
    }
    this.#takeKept(input)?.release()
    this.#kept.set(keyOf(input), { lock, timer: setTimeout(() => this.#takeKept(input)?.release(), keepMs) })
    return true
  }

  /** Releases the locks that are kept for attempts, because this node gets no more attempts. */
  releaseKept(): void {
    for (const { lock, timer } of this.#kept.values()) {
      clearTimeout(timer)
      lock.release()
    }
    this.#kept.clear()
  }

  #hold({ run, job, spec }: AttemptInput, signal: AbortSignal, wait: boolean): Promise<HeldLock> {
    return this.#holdLock(spec.lock as string, `run ${run} of ${job}`, { signal, wait })
  }

  #takeKept(input: AttemptInput): HeldLock | undefined {
    const kept = this.#kept.get(keyOf(input))
    this.#kept.delete(keyOf(input))
    clearTimeout(kept?.timer)
    return kept?.lock
  }
}

const keyOf = ({ run, spec }: AttemptInput): string => `${run} ${spec.lock}`
