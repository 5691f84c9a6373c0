// The configuration of the service. It is part of the replicated state, so that all nodes apply the same limits.

import { z } from 'zod'

const count = (value: number, most: number = Number.MAX_SAFE_INTEGER) =>
  z.number().int().min(1).max(most).default(value)
const milliseconds = (value: number) => z.number().int().min(100).default(value)

/**
 * Highest values allowed for `sessionsMax`, `waitersMax` and `locksMax`. Each session, waiting request and blocked lock
 * may need a timer.
 */
const timersOf = { sessions: 500_000, waiters: 500_000, locks: 1_000_000 }

/** Limit of the machine's timers. The additional 10,000 timers continue work that was too much for one log entry. */
export const timersMax = timersOf.sessions + timersOf.waiters + timersOf.locks + 10_000

/**
 * Timers that one log entry may run. Thousands may be due together, and every replica waits until the entry is applied.
 */
export const timersPerEntryMax = 1_000

export const config = z
  .object({
    /**
     * Limits of a session's `ttlMs`, whether its client chooses it or takes the default. A client that dies keeps its
     * locks until `ttlMs` has passed.
     */
    ttlMinMs: milliseconds(2_000),
    ttlMaxMs: milliseconds(300_000),
    /** Longest time for which a lock stays blocked after its session has expired. */
    lockDelayMaxMs: milliseconds(60_000),
    sessionsMax: count(50_000, timersOf.sessions),
    sessionsPerClientMax: count(1_000),
    /**
     * Locks that a session may hold or wait for, plus its arrivals at barriers. A request for three locks counts as 3.
     */
    requestsPerSessionMax: count(1_000),
    waitersPerLockMax: count(1_000),
    /** Requests that may wait at the same time, for all locks together. */
    waitersMax: count(100_000, timersOf.waiters),
    /** Locks that are in use. The number of barriers and the number of countdowns have the same limit. */
    locksMax: count(1_000_000, timersOf.locks),
    /** Estimated bytes of everything that all clients have stored. See "Memory" in operations.md. */
    bytesMax: count(256 * 1024 * 1024),
    bytesPerClientMax: count(64 * 1024 * 1024),
    /** Number of audit records that are kept. */
    auditMax: count(10_000),
  })
  .refine(({ ttlMinMs, ttlMaxMs }) => ttlMinMs <= ttlMaxMs, {
    message: 'ttlMinMs must be at most ttlMaxMs',
  })

export type Config = Readonly<z.infer<typeof config>>

export const defaultConfig: Config = config.parse({})
