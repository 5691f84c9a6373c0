// Parses the *record*: a file outside the cluster, to which the commands and handlers of all jobs append
// lines while they run. It shows what really ran, regardless of what the service's history claims.
//
// Each line has the form `JOB RUN ATTEMPT TOKEN DUE NODE UPTIME EVENT`. The event is `begins` in the first
// line of an attempt, `works` for a heartbeat, and finally the exit code. Lines are stamped with the host's
// uptime, which the nemesis does not skew.

import { readFileSync } from 'node:fs'

/** A summary of the lines that one attempt wrote. */
export interface RecordedAttempt {
  readonly job: string
  readonly run: number
  readonly attempt: number
  readonly token: number
  readonly dueMs: number
  readonly node: number

  /** Uptime of the first line, in seconds. */
  readonly startS: number

  /** Uptime of the last line, in seconds. */
  lastSeenS: number

  /** `null` if the command was killed before it finished. */
  exitCode: number | null

  /**
   * Whether this attempt kept running after a later attempt of the same run had started. Other systems can
   * reject the older attempt's requests, because its fencing token is lower.
   */
  overlapsNext: boolean
}

/** Returns the seconds since the host booted, from the same source that the commands use. */
export function readUptimeS(): number {
  return Number.parseFloat(readFileSync('/proc/uptime', 'utf8'))
}

/** Returns the attempts in the order in which they started. An incomplete last line is ignored. */
export function parseRecord(record: string): RecordedAttempt[] {
  const completeLines = record.split('\n').slice(0, -1)
  const attempts = new Map<string, RecordedAttempt>()
  const highestTokenByRun = new Map<number, number>()

  for (const line of completeLines) {
    const parsed = parseLine(line)
    const key = `${parsed.run} ${parsed.token}`
    const attempt = attempts.get(key) ?? parsed
    attempts.set(key, attempt)

    attempt.lastSeenS = parsed.lastSeenS
    if (parsed.exitCode !== null) attempt.exitCode = parsed.exitCode

    const highestToken = highestTokenByRun.get(attempt.run) ?? 0
    if (attempt.token < highestToken) attempt.overlapsNext = true
    highestTokenByRun.set(attempt.run, Math.max(attempt.token, highestToken))
  }

  return [...attempts.values()]
}

/** Describes an attempt as if this were the only line that it wrote. */
function parseLine(line: string): RecordedAttempt {
  const [job = '', run, attempt, token, due = '', node = '', uptime, event] = line.split(' ')
  const exitCode = Number(event)

  return {
    job,
    run: Number(run),
    attempt: Number(attempt),
    token: Number(token),
    dueMs: Date.parse(due),
    node: Number(node.replace('node', '')),
    startS: Number(uptime),
    lastSeenS: Number(uptime),
    exitCode: Number.isInteger(exitCode) ? exitCode : null,
    overlapsNext: false,
  }
}
