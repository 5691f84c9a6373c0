// Parsers for duration options. They live outside index.ts, which must load quickly and therefore cannot
// import the client.

import { durationForm, parseDuration } from '@quorate/client/base'
import { InvalidArgumentError } from './index.ts'

const msPerDay = 86_400_000
const daysPerCentury = 36_500

/** Returns a parser like {@link duration} that rejects anything longer than `daysMax` days. */
export function durationUpTo(daysMax: number): (text: string) => number {
  return (text) => {
    if (durationForm.test(text)) {
      const durationMs = parseDuration(text)
      if (durationMs <= daysMax * msPerDay) return durationMs
    }

    throw new InvalidArgumentError(`It must be a duration such as 90s, 10m or 1h 30m, up to ${daysMax}d.`)
  }
}

/** Parses a duration such as `30s` or `1h 30m` into milliseconds. A bare number means seconds. */
export const duration: (text: string) => number = durationUpTo(daysPerCentury)
