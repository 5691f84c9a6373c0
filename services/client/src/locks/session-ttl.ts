// Timing rules for lock sessions, shared by the client, the shell, and nodes that hold locks for their jobs.
//
// The holder counts on only part of a session's TTL, its *term*, because its clock may be slower than the
// group's. The term is divided into the safe time, during which the holder can rely on its locks, and a final
// grace period, in which it must stop its work.
//
//   renewal sent       signals fire       all work has stopped       the group may expire the session
//   |--- safe time ----|--- graceMs ------|--- clock margin ---------|

import { formatDuration, formatRoughDuration } from '@quorate/util'

const defaultGraceMsMax = 5_000
const renewalsPerSafeTime = 3
const retriesPerSafeTime = 20
const retryIntervalMsMax = 500

/** Leaves a tenth of the TTL for clocks whose speeds differ by up to 8 % (R11.7), as effects do (R14.4). */
export function termMs(ttlMs: number): number {
  return ttlMs - ttlMs / 10
}

/**
 * Returns the grace period for a holder that has not chosen one. It leaves at least two thirds of the TTL as
 * safe time, which a session needs to survive slow commits.
 */
export function defaultGraceMs(ttlMs: number): number {
  const safeMsMin = (2 * ttlMs) / 3
  return Math.min(termMs(ttlMs) - safeMsMin, defaultGraceMsMax)
}

/**
 * Returns the time until the next renewal. Like the lease, it counts from when the last renewal was sent, so
 * that a slow response does not reduce the time available for surviving an outage.
 *
 * @param sentAtMs on the clock of `performance.now()`
 * @param lastRenewal whether the last renewal succeeded. A failed one is retried sooner
 */
export function renewalDelayMs(
  sentAtMs: number,
  safeMs: number,
  lastRenewal: { readonly isConfirmed: boolean },
): number {
  const retryIntervalMs = Math.min(safeMs / retriesPerSafeTime, retryIntervalMsMax)
  const intervalMs = lastRenewal.isConfirmed ? safeMs / renewalsPerSafeTime : retryIntervalMs
  return sentAtMs + intervalMs - performance.now()
}

/** How a host failure affects sessions. The group derives this from Corosync's timeouts. */
export interface Outage {
  /** How long sessions cannot be renewed after a host dies; 0 if unknown. */
  readonly failureDetectionMs: number

  /** The TTL for clients that do not specify one, which is long enough to survive a host failure. */
  readonly defaultTtlMs: number
}

/** Returns a warning if a session has less safe time than with the defaults, and otherwise `null`. */
export function shortSessionWarning(
  { failureDetectionMs, defaultTtlMs }: Outage,
  ttlMs: number,
  graceMs: number = defaultGraceMs(ttlMs),
): string | null {
  const isOutageKnown = failureDetectionMs > 0
  const defaultSafeMs = termMs(defaultTtlMs) - defaultGraceMs(defaultTtlMs)
  if (!isOutageKnown || termMs(ttlMs) - graceMs >= defaultSafeMs) return null

  let settings = `a ttl of ${formatDuration(ttlMs)}`
  if (graceMs !== defaultGraceMs(ttlMs)) settings += ` and a grace of ${formatDuration(graceMs)}`

  return (
    `With ${settings}, the death of any host can expire this session and its locks: ` +
    `nobody can renew a session for about ${formatRoughDuration(failureDetectionMs)} then. ` +
    `The default ttl of ${formatRoughDuration(defaultTtlMs)} survives that`
  )
}
