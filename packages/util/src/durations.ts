// Durations as people write them: in the specs of jobs, in the shell and on the page.

const unitMs: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 }

/**
 * Matches a duration such as `90s`, `1.5h` or `1h 30m`, or a bare number of seconds. It is always whole
 * milliseconds.
 */
export const durationForm: RegExp = /^\s*(\d+(\.\d{1,3})?\s*|(\d+\s*ms\s*|\d+(\.\d{1,3})?\s*[smhd]\s*)+)$/

/** Returns the milliseconds of a string that matches `durationForm`. */
export const parseDuration = (text: string): number =>
  [...text.matchAll(/([\d.]+)\s*([a-z]+)?/g)].reduce(
    (sum, [, count, symbol = 's']) => sum + Math.round(Number(count) * (unitMs[symbol] ?? 1)),
    0,
  )
