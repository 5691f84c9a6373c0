// Parses human-readable durations, as used in job specs, on the command line and in the web UI.

const unitMs: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }

/**
 * Matches a duration such as `90s`, `1.5h` or `1h 30m`, or a bare number of seconds. At most three decimals
 * are allowed, so that the result is a whole number of milliseconds.
 */
export const durationForm: RegExp = /^\s*(\d+(\.\d{1,3})?\s*|(\d+\s*ms\s*|\d+(\.\d{1,3})?\s*[smhd]\s*)+)$/

/** Converts a string that matches `durationForm` to milliseconds. */
export function parseDuration(text: string): number {
  let totalMs = 0

  for (const [, count, unit = 's'] of text.matchAll(/([\d.]+)\s*([a-z]+)?/g)) {
    totalMs += Math.round(Number(count) * (unitMs[unit] ?? 1))
  }

  return totalMs
}
