// Finds the name of this host's time zone. `Intl` alone does not suffice, because it has no name if TZ is a path
// such as `:/etc/localtime`, and reports UTC for a POSIX rule such as `CET-1CEST`.

import { existsSync, realpathSync } from 'node:fs'
import { cronProblem } from '@quorate/core/cron'

/** What precedes a zone's name in the path of its file. */
const zoneDirectory = /^(.*\/zoneinfo[^/]*\/)?(posix\/)?/

/** Returns `null` if the zone has no name that a job can use. */
export function findHostTimeZone(): string | null {
  // See tzset(3) for the forms of TZ.
  const setting =
    process.env['TZ']?.replace(/^:/, '') ?? Intl.DateTimeFormat().resolvedOptions().timeZone ?? ''
  const isFile = setting.startsWith('/') && existsSync(setting)

  const name = (isFile ? realpathSync(setting) : setting).replace(zoneDirectory, '')
  return cronProblem('@daily', name) === undefined ? name : null
}
