// One attempt of a run.

import type { DescribedCause, JobSpec } from '@quorate/client'
import type { HeldLease } from '@quorate/lease'
import type { AttemptInput, AttemptResult } from '../machine/state.ts'
import type { AttemptOutput } from './output.ts'

export interface RunAttempt extends Omit<AttemptInput, 'spec' | 'target' | 'cause'> {
  readonly cause: DescribedCause
  readonly spec: JobSpec
  /** Fencing token. It is higher than those of all earlier attempts of any run. */
  readonly token: number
  /** Fencing token of the job's lock; `null` if it has none. */
  readonly lockToken: number | null
  /** All work of the attempt must have ended when the lease expires. */
  readonly lease: HeldLease
  /** As in `EffectLease`. */
  lend(ms: number): void
  readonly output: AttemptOutput
  /** Tells the group that the attempt starts. @throws {Error} it must not start */
  begin(): Promise<void>
}

/**
 * Returns the result of an interrupted attempt. If it had started, the job's `whenLost` decides what follows.
 */
export const lost = (message: string): AttemptResult => ({ ok: false, exitCode: null, message, isLost: true })
