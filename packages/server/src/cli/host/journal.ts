import { fstatSync } from 'node:fs'

/** True if systemd has connected stdout to its journal. See `$JOURNAL_STREAM` in systemd.exec(5). */
export function isJournal(): boolean {
  // For `bigint`, see `openStdout`.
  const { dev, ino } = fstatSync(process.stdout.fd, { bigint: true })
  return process.env['JOURNAL_STREAM'] === `${dev}:${ino}`
}
