// The parser of all options that are durations. It is not in index.ts, which must load quickly and without
// the client.

import { durationForm, parseDuration } from '@quorate/client/base'
import { InvalidArgumentError } from './index.ts'

/** Like {@link duration}, but rejects more than `daysMax` days. */
export const durationUpTo =
  (daysMax: number) =>
  (text: string): number => {
    if (durationForm.test(text) && parseDuration(text) <= daysMax * 86_400_000) return parseDuration(text)
    throw new InvalidArgumentError(`It must be a duration such as 90s, 10m or 1h 30m, up to ${daysMax}d.`)
  }

/** Parses a duration such as `30s` or `1h 30m`. A bare number is seconds. Returns milliseconds. */
export const duration: (text: string) => number = durationUpTo(36_500)
