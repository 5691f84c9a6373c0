// The pauses of calls, streams and live values before they try again (C3.9 of docs/internals/calls.md).

/** A pause that doubles after each failure. */
export interface Backoff {
  readonly firstMs: number
  readonly msMax: number
}

/** The pause after each round. Nodes that only point elsewhere are healthy, so a search stays fast. */
export const backoffs: Readonly<Record<'failing' | 'searching', Backoff>> = {
  failing: { firstMs: 50, msMax: 1_000 },
  searching: { firstMs: 50, msMax: 200 },
}

/** Returns the pause after this many failures in a row, starting at 1. */
export const backoffMs = ({ firstMs, msMax }: Backoff, failures: number): number =>
  Math.min(firstMs * 2 ** (failures - 1), msMax)

/**
 * Shortens a pause by up to a quarter, so that the clients of a failed node do not all return at the same
 * moment.
 */
export const withJitter = (ms: number): number => ms * (1 - Math.random() / 4)
