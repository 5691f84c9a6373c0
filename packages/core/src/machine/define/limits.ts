// The `limits` option of a machine, which bounds the sessions, timers, effects and idempotency keys that the
// group keeps on the machine's behalf.

import { inspect } from 'node:util'
import { failOnProblem, unknownName } from '../../check-options.ts'
import { badOption } from '../../errors.ts'

/** A machine's limits. They are part of the replicated state, so all replicas enforce the same values. */
export interface MachineLimits {
  /** How long a process may be absent before it loses its session, in milliseconds of cluster time. */
  readonly sessionTimeoutMs: number

  /** Maximum number of sessions. Beyond it, the processes that have been absent longest lose theirs. */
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
   * Maximum memory for one client's idempotency keys and their outcomes. Once a client has reached it, its
   * new keys are rejected.
   */
  readonly idempotencyBytesMax: number

  /** Maximum number of timers that fire in one entry; the rest fire in later entries. Default: no limit. */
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

/**
 * Validates a machine's limits and fills in the defaults.
 *
 * @throws {QuorateError} `BadOption` if a limit is unknown or is not a positive integer
 */
export function resolveLimits(limits: Partial<MachineLimits>): MachineLimits {
  if (typeof limits !== 'object' || limits === null) {
    badOption(`limits must be an object such as { timersMax: 1000 } (got ${inspect(limits)})`)
  }
  failOnProblem('', unknownName(Object.keys(limits), limitNames, 'limits.'))

  const resolved = { ...defaultMachineLimits, ...limits }
  for (const [name, value] of Object.entries(resolved)) {
    if (!Number.isSafeInteger(value) || value < 1) {
      badOption(`limits.${name} must be a positive integer (got ${inspect(value)})`)
    }
  }
  return resolved
}
