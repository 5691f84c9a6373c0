const secondMs = 1_000
const minuteMs = 60 * secondMs
const hourMs = 60 * minuteMs

/** Formats a duration in its two largest units, rounding down: `1.2s`, `1m 30s` or `26h 0m`. */
export function formatElapsed(ms: number): string {
  if (ms < minuteMs) {
    const tenthsOfSecond = Math.floor(ms / 100)
    return `${(tenthsOfSecond / 10).toFixed(1)}s`
  }

  const hours = Math.floor(ms / hourMs)
  const minutes = Math.floor(ms / minuteMs) % 60
  const seconds = Math.floor(ms / secondMs) % 60

  if (hours === 0) return `${minutes}m ${seconds}s`
  return `${hours}h ${minutes}m`
}
