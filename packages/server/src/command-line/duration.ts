// The parser of all options that are durations. It is not in index.ts, which must load quickly and without the client.

import { durationForm, parseDuration } from '@quorate/client/base'
import { InvalidArgumentError } from './index.ts'

const daysMax = 36_500

/** Parses a duration such as `30s` or `1h 30m`. A bare number is seconds. Returns milliseconds. */
export function duration(text: string): number {
  if (durationForm.test(text) && parseDuration(text) <= daysMax * 86_400_000) return parseDuration(text)
  throw new InvalidArgumentError(`It must be a duration such as 90s, 10m, 1h 30m or 7d, up to ${daysMax}d.`)
}
