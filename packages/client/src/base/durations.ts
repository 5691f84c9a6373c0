// Durations as people write and read them: in the specs of jobs, in the shell and on the page.

/** The units from the largest to the smallest. Specs use `symbol`, tables `short`, and sentences `word`. */
const units = [
  { ms: 86_400_000, symbol: 'd', short: 'd', word: 'day' },
  { ms: 3_600_000, symbol: 'h', short: 'h', word: 'hour' },
  { ms: 60_000, symbol: 'm', short: 'min', word: 'minute' },
  { ms: 1_000, symbol: 's', short: 's', word: 'second' },
] as const

/** Matches a duration such as `90s`, `1.5h` or `1h 30m`, or a bare number of seconds. It is always whole milliseconds. */
export const durationForm: RegExp = /^\s*(\d+(\.\d{1,3})?\s*|(\d+\s*ms\s*|\d+(\.\d{1,3})?\s*[smhd]\s*)+)$/

/** Returns the milliseconds of a string that matches `durationForm`. */
export const parseDuration = (text: string): number =>
  [...text.matchAll(/([\d.]+)\s*([a-z]+)?/g)].reduce(
    (sum, [, count, symbol = 's']) =>
      sum + Math.round(Number(count) * (units.find((unit) => unit.symbol === symbol)?.ms ?? 1)),
    0,
  )

/** Counts the largest of the `allowed` units that fits into `ms`, and the next smaller one. */
function twoLargest(ms: number, allowed: readonly (typeof units)[number][] = units) {
  const fitting = allowed.filter((unit) => ms >= unit.ms).slice(0, 2)
  return fitting.map((unit, place) => {
    const rest = ms % (fitting[place - 1]?.ms ?? Number.POSITIVE_INFINITY)
    return { ...unit, count: Math.floor(rest / unit.ms) }
  })
}

/** Shows the two largest units, for the page. Example: `3 d 4 h`. */
export function formatDuration(ms: number): string {
  const parts = twoLargest(ms).filter(({ count }) => count > 0)
  return parts.map(({ count, short }) => `${count} ${short}`).join(' ') || '0 s'
}

/** Shows how long something took, for the shell. Examples: `1.2s`, `26h 0m`. */
export function formatElapsed(ms: number): string {
  if (ms < 60_000) return `${(Math.floor(ms / 100) / 10).toFixed(1)}s`
  const parts = twoLargest(ms, units.slice(1))
  return parts.map(({ count, symbol }) => `${count}${symbol}`).join(' ')
}

/** Shows an exact duration in words, to follow "Every". Examples: `10 minutes`, `hour`. */
export function formatInterval(ms: number): string {
  const unit = units.find((each) => ms % each.ms === 0) ?? { ms: 1, word: 'millisecond' }
  return ms === unit.ms ? unit.word : `${ms / unit.ms} ${unit.word}s`
}
