// The scheduled jobs, one for each policy, and the record that their commands write outside of the cluster.

import { appendFileSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Handler, JobSpec } from '@quorate/client'

/** Behaviour of a command. */
interface Script {
  readonly seconds: number
  /** Shell expression for the exit code. */
  readonly code?: string
  /** Whether the command ignores SIGTERM, so that only SIGKILL ends it. */
  readonly isStubborn?: boolean
}

/** Environment variable with the path of the record. */
const recordVariable = 'NEMESIS_RECORD'
const beatsPerSecond = 5

/** Returns a shell command that appends lines to the record as long as it runs. `attemptsIn` reads them. */
const work = ({ seconds, code = '0', isStubborn = false }: Script): string => `
${isStubborn ? "trap '' TERM" : ''}
read -r node </proc/sys/kernel/hostname
say() {
  read -r uptime _ </proc/uptime
  echo "$QUORATE_JOB $QUORATE_RUN $QUORATE_ATTEMPT $QUORATE_RUN_TOKEN $QUORATE_DUE $node $uptime $1" >>"$${recordVariable}"
}
say begins
for _ in $(seq ${Math.ceil(seconds * beatsPerSecond)}); do sleep ${1 / beatsPerSecond}; say works; done
code=$((${code}))
say "$code"
exit "$code"`

/** Returns the seconds since the host booted. The commands record their times in the same way. */
export const uptimeS = (): number => Number.parseFloat(readFileSync('/proc/uptime', 'utf8'))

/**
 * Returns the handler `work`, which appends the same lines as a command. Its input is its duration in
 * seconds.
 */
export const createHandler =
  (record: string): Handler =>
  async ({ job, run, attempt, token, dueMs, node, input, signal }) => {
    const say = (what: string): void => {
      const fields = [job, run, attempt, token, new Date(dueMs).toISOString(), node, uptimeS(), what]
      signal.throwIfAborted()
      appendFileSync(record, `${fields.join(' ')}\n`)
    }
    say('begins')
    for (let beat = 0; beat < input * beatsPerSecond; beat++) {
      await sleep(1000 / beatsPerSecond)
      say('works')
    }
    say('0')
  }

/**
 * Lets a command outlive its lease, by hiding it from the launcher that would kill it. The launcher finds
 * processes by their cgroup, which root can leave, or by their session and `QUORATE_RUN_MARK`.
 */
export const withoutLease = (command: string): string =>
  `env --unset=QUORATE_RUN_MARK setsid --wait sh -c '${`${leaveCgroup}\n${command}`.replaceAll("'", `'\\''`)}'`

const leaveCgroup = `
own=$(sed -n 's|^0::\\(.*\\)/quorate-run-.*|\\1/|p' /proc/self/cgroup)
for file in /sys/fs/cgroup\${own}cgroup.procs /sys/fs/cgroup/unified\${own}cgroup.procs; do
  if [ -n "$own" ] && [ -e "$file" ]; then echo $$ >"$file"; fi
done`

const quick = work({ seconds: 0.2 })
/** Takes longer than the time between two runs. */
const slow = work({ seconds: 13 })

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
  /** Lasts longer than the lease of its node. */
  stubborn: { cron: '*/30 * * * * *', command: work({ seconds: 24, isStubborn: true }) },
  retried: {
    cron: '*/10 * * * * *',
    retries: 3,
    retryAfter: '1s',
    command: work({ seconds: 0.2, code: 'QUORATE_ATTEMPT % 2' }),
  },
  failing: {
    cron: '*/15 * * * * *',
    retries: 1,
    retryAfter: '1s',
    command: work({ seconds: 0.2, code: '1' }),
  },
  everywhere: { cron: '*/10 * * * * *', nodes: 'every', command: quick },
  steady: { every: '5s', command: quick },
  'handler-quick': { cron: '*/5 * * * * *', handler: 'work', input: 0.2 },
  'handler-slow': { cron: '*/10 * * * * *', overlap: 'queue', handler: 'work', input: 13 },
}

export const jobNames: readonly string[] = Object.keys(jobs)

/** Returns the jobs by name. Their commands append to the file `record`. */
export const plannedJobs = (record: string): ReadonlyMap<string, JobSpec> =>
  new Map(
    Object.entries(jobs).map(([name, spec]) => [
      name,
      { ...spec, keepRuns: 1000, ...(spec.command && { env: { [recordVariable]: record } }) },
    ]),
  )

/** Everything that one attempt has recorded. `beginS` and `lastS` are in seconds since the host booted. */
export interface RecordedAttempt {
  readonly job: string
  readonly run: number
  readonly attempt: number
  readonly token: number
  readonly dueMs: number
  readonly node: number
  readonly beginS: number
  /** Instant of the last line. */
  lastS: number
  /** Exit code, or `null` if the command was killed before it finished. */
  code: number | null
  /**
   * Whether this attempt continued after a later attempt of the run had begun. Other systems can refuse the
   * requests of the older attempt, because its token is lower.
   */
  overlapsNext: boolean
}

/**
 * Reads the record. Its last line may be incomplete. Returns the attempts in the order in which they began.
 */
export function attemptsIn(record: string): RecordedAttempt[] {
  const attempts = new Map<string, RecordedAttempt>()
  /** Highest token of each run. */
  const tokens = new Map<string, number>()
  for (const line of record.split('\n').slice(0, -1)) {
    const [job = '', run, attempt, token, due = '', node = '', uptime, what] = line.split(' ')
    const key = `${run} ${token}`
    const one = attempts.get(key) ?? {
      job,
      run: Number(run),
      attempt: Number(attempt),
      token: Number(token),
      dueMs: Date.parse(due),
      node: Number(node.replace('node', '')),
      beginS: Number(uptime),
      lastS: 0,
      code: null,
      overlapsNext: false,
    }
    attempts.set(key, one)
    one.lastS = Number(uptime)
    if (Number.isInteger(Number(what))) one.code = Number(what)
    const highest = tokens.get(`${run}`) ?? 0
    if (one.token < highest) one.overlapsNext = true
    tokens.set(`${run}`, Math.max(one.token, highest))
  }
  return [...attempts.values()]
}
