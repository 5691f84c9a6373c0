// The lock service's settings. They are replicated state, so that all nodes apply the same limits.

import { z } from 'zod'

/** Metadata for settings that operators rarely need to change. */
const advanced = { advanced: true }

const count = (defaultValue: number, description: string, max: number = Number.MAX_SAFE_INTEGER) =>
  z.int().min(1).max(max).default(defaultValue).describe(description)

const milliseconds = (defaultValue: number, description: string) =>
  z.int().min(100).default(defaultValue).describe(description)

/**
 * Maximum values allowed for `sessionsMax`, `waitersMax` and `locksMax`. Each session, waiting request and
 * blocked lock may need a timer.
 */
const hardLimits = { sessions: 500_000, waiters: 500_000, locks: 1_000_000 }

/** Allowance for the timers that continue work that was too much for one log entry. */
const continuationTimersMax = 10_000

export const timersMax = hardLimits.sessions + hardLimits.waiters + hardLimits.locks + continuationTimersMax

/**
 * Maximum number of timers that one log entry may run. Thousands can be due at the same time, and would block
 * every replica until the entry is applied.
 */
export const timersPerEntryMax = 1_000

export const settings = z
  .object({
    ttlMsMin: milliseconds(2_000, 'Shortest TTL of a session').meta(advanced),
    ttlMsMax: milliseconds(
      300_000,
      'Longest TTL of a session. A client that dies keeps its locks for this long',
    ),
    lockDelayMsMax: milliseconds(
      60_000,
      'Longest time for which a lock stays blocked after its session has expired',
    ).meta(advanced),

    sessionsMax: count(50_000, 'Number of sessions', hardLimits.sessions).meta(advanced),
    sessionsPerClientMax: count(1_000, 'Sessions of one client'),
    requestsPerSessionMax: count(
      1_000,
      'Requests that a session may have, whether they hold locks or wait',
    ).meta(advanced),

    waitersPerLockMax: count(1_000, 'Requests that may wait for one lock').meta(advanced),
    waitersMax: count(100_000, 'Requests that may wait, for all locks together', hardLimits.waiters).meta(
      advanced,
    ),
    locksMax: count(1_000_000, 'Locks that are in use', hardLimits.locks).meta(advanced),

    bytesMax: count(256 * 1024 * 1024, 'Estimated bytes of everything that all clients have stored'),
    bytesPerClientMax: count(
      64 * 1024 * 1024,
      'Estimated bytes of everything that one client has stored. The default counts as at most an eighth of limits.stateBytesMax',
    ),

    auditMax: count(10_000, 'Audit records that are kept').meta(advanced),
  })
  .refine(({ ttlMsMin, ttlMsMax }) => ttlMsMin <= ttlMsMax, {
    message: 'ttlMsMin must be at most ttlMsMax',
  })

export type Settings = Readonly<z.infer<typeof settings>>

export const defaultSettings: Settings = settings.parse({})
