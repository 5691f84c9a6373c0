// Exponential backoff for retrying calls, streams and live values (C3.9 in docs/internals/calls.md).

/** A delay that starts at `firstMs` and doubles after each failure, up to `msMax`. */
export interface Backoff {
  readonly firstMs: number
  readonly msMax: number
}

/**
 * Backoff after a call has tried every URL. The call is `searching` if nodes rejected it but another node may
 * accept it. Those nodes are healthy, so the delay stays shorter than for `failing` nodes.
 */
export const backoffs: Readonly<Record<'failing' | 'searching', Backoff>> = {
  failing: { firstMs: 50, msMax: 1_000 },
  searching: { firstMs: 50, msMax: 200 },
}

const jitterFraction = 0.25

/** Returns the delay after a number of consecutive failures, which must be at least 1. */
export function backoffMs({ firstMs, msMax }: Backoff, failures: number): number {
  return Math.min(firstMs * 2 ** (failures - 1), msMax)
}

/** Shortens a delay randomly, so that the clients of a failed node do not all retry at the same moment. */
export function withJitter(delayMs: number): number {
  return delayMs * (1 - Math.random() * jitterFraction)
}
