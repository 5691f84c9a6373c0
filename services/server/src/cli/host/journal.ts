// Detects whether this process logs to the systemd journal.

import { fstatSync } from 'node:fs'

/** Hard-coded because `process.stdout` has no file descriptor in a worker thread. */
const stdoutFd = 1

/** True if systemd has connected stdout to its journal. See `$JOURNAL_STREAM` in systemd.exec(5). */
export function isJournal(): boolean {
  const { dev, ino } = fstatSync(stdoutFd, { bigint: true })
  return process.env['JOURNAL_STREAM'] === `${dev}:${ino}`
}
