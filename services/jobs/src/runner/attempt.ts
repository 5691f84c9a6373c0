// The context that the runner passes to the code performing an attempt, be it a command, request or handler.

import type { DescribedCause, JobSpec } from '@quorate/client'
import type { HeldLease } from '@quorate/lease'
import type { AttemptInput, AttemptResult } from '../machine/state.ts'
import type { AttemptOutput } from './output.ts'

export interface RunAttempt extends Omit<AttemptInput, 'spec' | 'target' | 'cause'> {
  readonly cause: DescribedCause
  readonly spec: JobSpec

  /** Fencing token, which is higher than that of every earlier attempt of any run. */
  readonly token: number

  /** Fencing token of the job's lock; `null` if it has none. */
  readonly lockToken: number | null

  /** All work on the attempt must have stopped by the time this lease expires. */
  readonly lease: HeldLease

  /** Declares that a process we cannot kill may work for another `ms` milliseconds. See `EffectLease`. */
  lend(ms: number): void

  readonly output: AttemptOutput

  /**
   * Tells the group that the attempt is about to start, and waits for its consent.
   *
   * @throws {Error} if the attempt must not start
   */
  begin(): Promise<void>
}

/** Returns an interrupted attempt's result. If it had started, `whenLost` decides whether it is retried. */
export function lostResult(message: string): AttemptResult {
  return { ok: false, exitCode: null, message, isLost: true }
}
