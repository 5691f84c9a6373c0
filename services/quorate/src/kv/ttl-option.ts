// The option --ttl of the commands that write a key.

import { InvalidArgumentError } from '@quorate/server/internal/command-line'
import { durationUpTo } from '@quorate/server/internal/commands'

export const ttlHelp = 'delete the key after this time, such as 5m; at most 1d'

export function parseTtl(text: string): number {
  const ttlMs = durationUpTo(1)(text)
  if (ttlMs === 0) throw new InvalidArgumentError('It must be at least 1ms.')
  return ttlMs
}
