// The option `limits` of a machine, with its defaults and its check.

import { inspect } from 'node:util'
import { failOnProblem, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'

/** Limits of a machine. They are part of the replicated state, so all replicas have the same ones. */
export interface MachineLimits {
  /** A process that is absent for longer than this loses its session. Milliseconds of cluster time. */
  readonly sessionTimeoutMs: number
  /**
   * Maximum number of sessions. If there are more, the processes that have been absent longest lose theirs.
   */
  readonly sessionsMax: number
  /** Maximum number of commands that one process can have in flight. */
  readonly openCommandsMax: number
  /** Maximum number of timers. A command that schedules one more is rejected with `too-many-timers`. */
  readonly timersMax: number
  /** Maximum number of open effects. A command that starts one more is rejected with `too-many-effects`. */
  readonly effectsMax: number
  /** How long the group remembers an idempotency key without a deadline, in milliseconds of cluster time. */
  readonly idempotencyKeyMs: number
  /**
   * Memory for the idempotency keys of one client and their outcomes. Beyond it, the client's new keys are
   * rejected.
   */
  readonly idempotencyBytesMax: number
  /**
   * Maximum number of timers that fire in one entry. The others fire in the next entries. Default: no limit.
   */
  readonly timersPerEntryMax?: number
}

/** The limits of a machine that defines none. */
export const defaultMachineLimits: MachineLimits = {
  sessionTimeoutMs: 60_000,
  sessionsMax: 1_024,
  openCommandsMax: 65_536,
  timersMax: 100_000,
  effectsMax: 100_000,
  idempotencyKeyMs: 3_600_000,
  idempotencyBytesMax: 128 * 1024 * 1024,
}

// `timersPerEntryMax` has no default. If a new build added one, its replicas would diverge from those of
// older builds, which have no limit.
const limitNames = [...Object.keys(defaultMachineLimits), 'timersPerEntryMax']

export function completeLimits(limits: Partial<MachineLimits>): MachineLimits {
  if (typeof limits !== 'object' || limits === null) {
    badOption(`limits must be an object such as { timersMax: 1000 } (got ${inspect(limits)})`)
  }
  failOnProblem('', unknownName(Object.keys(limits), limitNames, 'limits.'))
  const complete = { ...defaultMachineLimits, ...limits }
  for (const [name, value] of Object.entries(complete)) {
    if (!Number.isSafeInteger(value) || value < 1) {
      badOption(`limits.${name} must be a positive integer (got ${inspect(value)})`)
    }
  }
  return complete
}
