// Acquires the locks that runs need. An attempt occupies one of its node's slots, so it never waits for a
// lock. If the lock is busy, the attempt returns, and the `awaitLock` effect joins the lock's queue instead.
// Once that effect has the lock, the node reserves it until the attempt comes back, so that the lock's other
// clients cannot starve the run.

import { Rejection } from '@quorate/core'
import type { HeldLock, HoldLock } from '@quorate/locks'
import type { AttemptInput } from '../machine/state.ts'

/** Reservations expire, because the attempt may have been stopped or assigned to another node. */
const reservationTtlMs = 3_000

/** A lock that this node is holding for an attempt that has not arrived yet. */
interface Reservation {
  readonly lock: HeldLock
  readonly expiryTimer: NodeJS.Timeout
}

const rejectWithoutLockService: HoldLock = async (lock) => {
  throw new Rejection('no-locks', `This process has no lock service, so it cannot hold the lock '${lock}'`)
}

export class RunLocks {
  readonly #holdLock: HoldLock
  readonly #reservations = new Map<string, Reservation>()

  constructor(holdLock: HoldLock = rejectWithoutLockService) {
    this.#holdLock = holdLock
  }

  get reservationCount(): number {
    return this.#reservations.size
  }

  /**
   * Acquires an attempt's lock without waiting, or returns `null` if it is busy.
   *
   * @throws any other error from `HoldLock`
   */
  async tryAcquire(input: AttemptInput, signal: AbortSignal): Promise<HeldLock | null> {
    const reservedLock = this.#removeReservation(input)
    if (reservedLock !== undefined) {
      const isStillHeld = !reservedLock.signal.aborted
      if (isStillHeld) return reservedLock
      reservedLock.release()
    }

    try {
      return await this.#acquire(input, { signal, wait: false })
    } catch (error) {
      if (error instanceof Rejection && error.code === 'busy') return null
      throw error
    }
  }

  /**
   * Waits for an attempt's lock and reserves it. If the node has no free slot by then, releases the lock and
   * returns false.
   *
   * @throws any error from `HoldLock`
   */
  async reserve(input: AttemptInput, signal: AbortSignal, hasFreeSlot: () => boolean): Promise<boolean> {
    const lock = await this.#acquire(input, { signal, wait: true })
    if (!hasFreeSlot()) {
      lock.release()
      return false
    }

    this.#cancelReservation(input)

    const expiryTimer = setTimeout(() => this.#cancelReservation(input), reservationTtlMs)
    this.#reservations.set(reservationKey(input), { lock, expiryTimer })
    return true
  }

  /** Releases all reserved locks. Call this when the node stops receiving attempts. */
  cancelAllReservations(): void {
    for (const { lock, expiryTimer } of this.#reservations.values()) {
      clearTimeout(expiryTimer)
      lock.release()
    }
    this.#reservations.clear()
  }

  #acquire(
    { run, job, spec }: AttemptInput,
    options: { signal: AbortSignal; wait: boolean },
  ): Promise<HeldLock> {
    return this.#holdLock(spec.lock as string, `run ${run} of ${job}`, options)
  }

  #cancelReservation(input: AttemptInput): void {
    this.#removeReservation(input)?.release()
  }

  /** Removes an attempt's reservation, if any, and returns its lock, which the caller must release. */
  #removeReservation(input: AttemptInput): HeldLock | undefined {
    const key = reservationKey(input)
    const reservation = this.#reservations.get(key)
    if (reservation === undefined) return undefined

    this.#reservations.delete(key)
    clearTimeout(reservation.expiryTimer)
    return reservation.lock
  }
}

function reservationKey({ run, spec }: AttemptInput): string {
  return `${run} ${spec.lock}`
}
