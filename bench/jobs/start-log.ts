// A file in which jobs record when they started, as lines of the form `DUE_TIME JOB UPTIME`. The start is
// given as the host's uptime, because a shell can read that without spawning another process.

import { readFileSync, writeFileSync } from 'node:fs'

export class StartLog {
  readonly #path: string

  /** Creates an empty log. */
  constructor(path: string) {
    this.#path = path
    writeFileSync(path, '')
  }

  /** The shell command with which a job records its start. */
  get command(): string {
    return `read -r uptime _ </proc/uptime; echo "$QUORATE_DUE $QUORATE_JOB $uptime" >>${this.#path}`
  }

  /** Returns how many seconds late each job started, for the jobs that were due at `dueMs`. */
  readDelaysS(dueMs: number): number[] {
    const bootMs = Date.now() - 1000 * Number.parseFloat(readFileSync('/proc/uptime', 'utf8'))
    const dueUptimeS = (dueMs - bootMs) / 1000
    const dueTime = new Date(dueMs).toISOString()

    const delaysByJob = new Map<string, number>()
    for (const line of readFileSync(this.#path, 'utf8').split('\n')) {
      const [due, job = '', uptimeS] = line.split(' ')

      // If a node is lost, its jobs may start again on another node. Only the first start counts.
      if (due === dueTime && !delaysByJob.has(job)) delaysByJob.set(job, Number(uptimeS) - dueUptimeS)
    }

    return [...delaysByJob.values()]
  }
}
