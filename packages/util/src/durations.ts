// Parses and formats human-readable durations, as used in job specs, in settings, on the command line and in
// the web UI. They share one notation, so that a user can type in any duration that we display.

const secondMs = 1_000
const minuteMs = 60 * secondMs
const hourMs = 60 * minuteMs
const dayMs = 24 * hourMs

const unitMs: Readonly<Record<string, number>> = { d: dayMs, h: hourMs, m: minuteMs, s: secondMs, ms: 1 }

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

/** Formats a duration that somebody chose, such as a timeout, exactly. Examples: `250ms`, `1.5s`, `1h 30m`. */
export function formatDuration(ms: number): string {
  if (ms === 0) return '0s'
  if (ms < secondMs) return `${ms}ms`

  const counts = {
    d: Math.floor(ms / dayMs),
    h: Math.floor((ms % dayMs) / hourMs),
    m: Math.floor((ms % hourMs) / minuteMs),
    s: Math.round(ms % minuteMs) / secondMs,
  }
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([unit, count]) => `${count}${unit}`)
    .join(' ')
}

/** Formats a measured duration, rounded to two digits or two units. Examples: `1.4ms`, `27s`, `3d 4h`. */
export function formatRoughDuration(ms: number): string {
  if (ms < 10) return formatDuration(Number(Math.max(0, ms).toFixed(1)))

  const stepMs = chooseStepMs(ms)
  return formatDuration(Math.round(ms / stepMs) * stepMs)
}

function chooseStepMs(ms: number): number {
  if (ms >= dayMs) return hourMs
  if (ms >= hourMs) return minuteMs
  if (ms >= 10 * secondMs) return secondMs
  return ms >= secondMs ? secondMs / 10 : 1
}
