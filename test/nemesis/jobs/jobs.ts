// The jobs that the nemesis schedules, one for each policy. Their commands and handlers only append lines to
// the *record*, a file outside the cluster that shows what really ran. record.ts describes its format.

import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Handler, JobSpec } from '@quorate/client'
import { readUptimeS } from './record.ts'

interface CommandOptions {
  readonly seconds: number

  /** An arithmetic expression, which the shell evaluates. */
  readonly exitCode?: string

  readonly ignoresSigterm?: boolean
}

/** Environment variable that holds the path of the record. */
const recordVariable = 'NEMESIS_RECORD'

const heartbeatsPerSecond = 5

/** Returns a shell script that appends lines to the record for as long as it runs. */
function createCommand({ seconds, exitCode = '0', ignoresSigterm = false }: CommandOptions): string {
  const heartbeats = Math.ceil(seconds * heartbeatsPerSecond)
  const trap = ignoresSigterm ? "trap '' TERM" : ''

  return `
${trap}
read -r node </proc/sys/kernel/hostname
say() {
  read -r uptime _ </proc/uptime
  echo "$QUORATE_JOB $QUORATE_RUN $QUORATE_ATTEMPT $QUORATE_RUN_TOKEN $QUORATE_DUE $node $uptime $1" >>"$${recordVariable}"
}
say begins
for _ in $(seq ${heartbeats}); do sleep ${1 / heartbeatsPerSecond}; say works; done
code=$((${exitCode}))
say "$code"
exit "$code"`
}

/** Returns a handler that appends the same lines as a command. Its input is its duration in seconds. */
export function createHandler(recordPath: string): Handler {
  return async ({ job, run, attempt, token, dueMs, node, input: seconds, signal }) => {
    const appendLine = (event: string): void => {
      const fields = [job, run, attempt, token, new Date(dueMs).toISOString(), node, readUptimeS(), event]
      signal.throwIfAborted()
      appendFileSync(recordPath, `${fields.join(' ')}\n`)
    }

    appendLine('begins')
    for (let heartbeat = 0; heartbeat < seconds * heartbeatsPerSecond; heartbeat++) {
      await sleep(1000 / heartbeatsPerSecond)
      appendLine('works')
    }
    appendLine('0')
  }
}

/**
 * Lets a command outlive its lease, by hiding it from the launcher that would kill it. The launcher finds
 * processes by their cgroup, which root can leave, or by their session and `QUORATE_RUN_MARK`.
 */
export function withoutLease(command: string): string {
  const script = `${leaveCgroup}\n${command}`
  const escapedScript = script.replaceAll("'", `'\\''`)

  return `env --unset=QUORATE_RUN_MARK setsid --wait sh -c '${escapedScript}'`
}

/** Moves the shell from its run's cgroup, if it has one, to the parent cgroup. */
const leaveCgroup = `
own=$(sed -n 's|^0::\\(.*\\)/quorate-run-.*|\\1/|p' /proc/self/cgroup)
for file in /sys/fs/cgroup\${own}cgroup.procs /sys/fs/cgroup/unified\${own}cgroup.procs; do
  if [ -n "$own" ] && [ -e "$file" ]; then echo $$ >"$file"; fi
done`

const quick = createCommand({ seconds: 0.2 })

/** Takes longer than the time between two runs. */
const slow = createCommand({ seconds: 13 })

const jobs: Readonly<Record<string, JobSpec>> = {
  // `alert` and `next` are added before the jobs that they follow, so that they miss no run.
  alert: { after: 'failing', on: 'failure', command: quick },
  next: { after: 'missed-all', command: quick },

  'missed-all': { cron: '*/5 * * * * *', missed: 'all', missedFor: '2m', command: quick },
  'missed-once': { cron: '*/5 * * * * *', missed: 'once', command: quick },
  'missed-skip': { cron: '*/5 * * * * *', missed: 'skip', command: quick },

  'overlap-skip': { cron: '*/10 * * * * *', overlap: 'skip', command: slow },
  'overlap-queue': { cron: '*/10 * * * * *', overlap: 'queue', command: slow },
  'overlap-replace': { cron: '*/10 * * * * *', overlap: 'replace', command: slow },
  'overlap-allow': { cron: '*/10 * * * * *', overlap: 'allow', whenLost: 'fail', command: slow },

  // This command runs for longer than its node's lease.
  stubborn: { cron: '*/30 * * * * *', command: createCommand({ seconds: 24, ignoresSigterm: true }) },

  retried: {
    cron: '*/10 * * * * *',
    retries: 3,
    retryAfter: '1s',
    command: createCommand({ seconds: 0.2, exitCode: 'QUORATE_ATTEMPT % 2' }),
  },
  failing: {
    cron: '*/15 * * * * *',
    retries: 1,
    retryAfter: '1s',
    command: createCommand({ seconds: 0.2, exitCode: '1' }),
  },

  everywhere: { cron: '*/10 * * * * *', nodes: 'every', command: quick },
  steady: { every: '5s', command: quick },

  'handler-quick': { cron: '*/5 * * * * *', handler: 'work', input: 0.2 },
  'handler-slow': { cron: '*/10 * * * * *', overlap: 'queue', handler: 'work', input: 13 },
}

export const jobNames: readonly string[] = Object.keys(jobs)

/** Returns the specs of all jobs by name, with commands that append to the record at `recordPath`. */
export function createJobSpecs(recordPath: string): ReadonlyMap<string, JobSpec> {
  const env = { [recordVariable]: recordPath }
  const specs = new Map<string, JobSpec>()

  for (const [name, template] of Object.entries(jobs)) {
    const spec = { ...template, keepRuns: 1000 }
    specs.set(name, spec.command ? { ...spec, env } : spec)
  }
  return specs
}
