// Explains a step that exceeds its field of a cron expression, such as `*/90` for the minutes. Its author wants
// an interval, but cron starts each range anew, and so only ever reaches the range's first value.

/** The minute, hour, day, month and weekday. */
const fields = [
  { first: 0, size: 60, interval: (step: number) => `${step}m` },
  { first: 0, size: 24, interval: (step: number) => `${step}h` },
  { first: 1, size: 31, interval: (step: number) => `${step}d` },
  { first: 1, size: 12, interval: (step: number) => `${Math.round((step * 365) / 12)}d` },
  { first: 0, size: 7, interval: (step: number) => `${step}d` },
]

/** Captures the start of a range, unless it is `*`, and its step. */
const steppedRange = /(?:\*|(\w+)-\w+)\/(\d+)/g

/** Returns `undefined` unless the expression has five fields, and one of them has such a step. */
export function explainLongStep(expression: string): string | undefined {
  const parts = expression.trim().split(/\s+/)
  if (parts.length !== fields.length) return undefined

  const intervals: string[] = []
  const effectiveParts = fields.map(({ first, size, interval }, index) =>
    `${parts[index]}`.replace(steppedRange, (range, start: string | undefined, step: string) => {
      if (Number(step) <= size) return range

      intervals.push(interval(Number(step)))
      return start ?? `${first}`
    }),
  )
  if (intervals.length === 0) return undefined

  return (
    `The cron expression '${expression}' has a step that exceeds its field, so cron reads it as ` +
    `'${effectiveParts.join(' ')}'. Write that, or give the job an interval such as 'every: ${intervals[0]}'`
  )
}
