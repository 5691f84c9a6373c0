// The option --ttl of the commands that write a key.

import { InvalidArgumentError } from '@quorate/server/internal/command-line'
import { durationUpTo } from '@quorate/server/internal/commands'

const ttlDaysMax = 1

export const ttlHelp: string = `delete the key after this time, such as 5m; at most ${ttlDaysMax}d`

export function parseTtl(text: string): number {
  const ttlMs = durationUpTo(ttlDaysMax)(text)
  if (ttlMs === 0) throw new InvalidArgumentError('It must be at least 1ms.')
  return ttlMs
}
