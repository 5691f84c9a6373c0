// How the holders of sessions divide their TTL: the client, the shell, and a node for its own jobs.

/**
 * Returns how long before the end of a session its holder stops, unless the holder has asked for another
 * time.
 */
export const defaultGraceMs = (ttlMs: number): number => Math.min(ttlMs / 3, 5_000)

/**
 * Returns the time until the next renewal. Like the lease, it counts from when the last renewal was sent. So
 * a slow response takes nothing from the time that is left for an outage.
 *
 * @param sentAtMs on the clock of `performance.now()`
 * @param safeMs the TTL without the grace
 */
export const renewalDelayMs = (sentAtMs: number, safeMs: number, isConfirmed: boolean): number =>
  sentAtMs + (isConfirmed ? safeMs / 3 : Math.min(safeMs / 20, 500)) - performance.now()

/** The cost of a dead host. The group knows it from the timeouts of Corosync. */
export interface Outage {
  /** How long nobody can renew a session when a host dies; 0 if that is unknown. */
  readonly failureDetectionMs: number
  /** TTL of a session whose client names none. It survives a dead host. */
  readonly defaultTtlMs: number
}

/** Returns a warning if a session leaves its holder less time than the defaults do; otherwise `null`. */
export function shortSessionWarning(
  { failureDetectionMs, defaultTtlMs }: Outage,
  ttlMs: number,
  graceMs: number = defaultGraceMs(ttlMs),
): string | null {
  const defaultSafeMs = defaultTtlMs - defaultGraceMs(defaultTtlMs)
  if (!(failureDetectionMs > 0) || ttlMs - graceMs >= defaultSafeMs) return null
  const grace = graceMs === defaultGraceMs(ttlMs) ? '' : ` and a grace of ${seconds(graceMs)}`
  return (
    `With a ttl of ${seconds(ttlMs)}${grace}, the death of any host can expire this session and its locks: nobody can ` +
    `renew a session for about ${seconds(failureDetectionMs)} then. The default ttl of ${seconds(defaultTtlMs)} survives that`
  )
}

const seconds = (ms: number): string => `${Math.ceil(ms / 100) / 10} s`
