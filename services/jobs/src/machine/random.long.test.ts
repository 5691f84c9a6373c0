// Simulates random commands, lost nodes, outages and clock changes. QUORATE_JOB_SEEDS=500 runs 500 seeds.

import type { JobSpec } from '@quorate/client'
import { nextCronTimes, Rejection } from '@quorate/core'
import { Random } from '@quorate/testkit/internal/simulation'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { effectKey } from './attempts.ts'
import { jobEvent } from './job-spec.ts'
import { estimateSpecBytes } from './jobs.ts'
import { policyOf } from './policy.ts'
import { Jobs } from './stage.test-support.ts'
import { canShareNode, isOpen, isQueued, type Run } from './state.ts'

const test = suite('random runs of jobs')

const seeds = Number(process.env['QUORATE_JOB_SEEDS'] ?? 5)
const steps = 150

/** Jobs whose schedule never changes, so that each of their times can be checked. */
const hourly: Readonly<Record<string, JobSpec>> = {
  skip: { overlap: 'skip', missed: 'once' },
  allow: { overlap: 'allow', missed: 'all' },
  queue: { overlap: 'queue', missed: 'skip', delay: '10m' },
  replace: { overlap: 'replace', missed: 'once', missedFor: '2h', retries: 2 },
  all: { overlap: 'skip', missed: 'all', whenLost: 'fail' },
  every: { nodes: 'every', missed: 'all' },
}

const cron = '0 * * * *'
const startMs = Date.UTC(2026, 0, 1)

/** Actions to choose from. An action that is listed several times is picked more often. */
const actions: readonly ((jobs: Jobs, random: Random) => unknown)[] = [
  (jobs, random) => jobs.pass(random.pick(['1m', '20m', '1h', '3h'])),
  (jobs, random) => jobs.pass(random.pick(['1m', '20m', '1h', '3h'])),
  (jobs, random) => jobs.outage(random.pick(['30s', '2h', '30h'])),
  // These steps are small, because setting the clocks back by more than three hours can repeat a run.
  (jobs, random) =>
    jobs.setClocks(jobs.stage.clocksAheadMs > 0 ? 'back' : 'forward', random.pick(['5m', '1h'])),
  (jobs, random) => jobs.pause(random.pick(Object.keys(hourly)), random.oneIn(3)),
  (jobs, random) => jobs.run(random.pick([...Object.keys(hourly), 'after', 'gone'])),
  (jobs, random) => {
    const change = { command: random.pick(['a', 'b']), retries: random.below(3) }
    const name = random.pick(Object.keys(hourly))
    jobs.put(name, { ...hourly[name], ...change, cron, keepRuns: 1_000 })
  },
  (jobs) => {
    for (let run = 0; run < 60; run++) jobs.run('allow')
  },
  (jobs) => jobs.remove('gone'),
  (jobs) => jobs.stage.restart(),
  (jobs, random) => jobs.put('gone', { every: random.pick(['5m', '2h']), overlap: 'queue' }),
  (jobs, random) =>
    jobs.put('after', { after: random.pick(['*', 'skip', 'gone']), on: random.pick(jobEvent.options) }),
  (jobs, random) => jobs.stop(pickRun(jobs, random)),
  ...Array.from({ length: 10 }, () => advanceRun),
]

const pickRun = (jobs: Jobs, random: Random): number =>
  Number(random.pick(jobs.attempted.length > 0 ? jobs.attempted : ['0']))

function advanceRun(jobs: Jobs, random: Random): void {
  const run = pickRun(jobs, random)
  if (run === 0) return

  if (jobs.get(run).status === 'waiting' && !random.oneIn(10)) jobs.begin(run, 1 + random.below(3))
  else random.pick([() => jobs.end(run), () => jobs.end(run), () => jobs.fail(run), () => jobs.lose(run)])()
}

function simulate(seed: number, afterStep: (jobs: Jobs, step: number) => void): Jobs {
  const random = new Random(seed)
  const jobs = new Jobs()
  for (const [name, spec] of Object.entries(hourly)) jobs.put(name, { ...spec, cron, keepRuns: 1_000 })

  for (let step = 0; step < steps; step++) {
    try {
      random.pick(actions)(jobs, random)
    } catch (error) {
      if (!(error instanceof Rejection)) throw error
    }

    jobs.pass('0s')
    afterStep(jobs, step)
  }

  return jobs
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0)

/** Checks that the counts are right, that runs overlap only if allowed, and that no open run is stuck. */
function assertInvariants(simulation: Jobs, when: string): void {
  const { stage } = simulation
  const { jobs, openRuns, specBytes } = stage.state
  const records = simulation.runs()

  const open = records.filter(isOpen)
  equal(openRuns, open.length, when)
  equal(specBytes, sum([...jobs].map(([, { spec }]) => estimateSpecBytes(spec))), when)

  const attempted = open.filter(({ attempt, nextAttemptMs }) => attempt > 0 && nextAttemptMs === null)
  equal(new Set(stage.effects), new Set(attempted.map(effectKey)), when)

  for (const [name, job] of jobs) {
    const jobRuns = open.filter((run) => run.job === name)
    const started = jobRuns.filter((run) => !isQueued(run))
    const { concurrency } = policyOf(job.spec)

    for (const run of started) {
      ok(
        started.filter((other) => canShareNode(run, other)).length <= concurrency,
        `${when}: ${name} overlaps`,
      )
    }
    for (const run of jobRuns.filter(isQueued)) {
      ok(
        started.some((other) => canShareNode(run, other)),
        `${when}: run ${run.id} is stuck`,
      )
    }
  }
}

const covers = ({ dueMs, untilMs }: Run, timeMs: number): boolean =>
  dueMs <= timeMs && timeMs <= (untilMs ?? dueMs)

/** Checks that each due time of a job has one record, or one for each node. */
function assertComplete(jobs: Jobs, name: string, when: string): void {
  const { lastDueMs } = jobs.job(name)
  const scheduled = jobs.runs().filter(({ job, cause }) => job === name && cause.type === 'schedule')

  for (const timeMs of nextCronTimes(cron, { after: startMs, max: 1_000 })) {
    if (timeMs > lastDueMs) return

    const records = scheduled.filter((run) => covers(run, timeMs))
    const targets = new Set(records.map(({ target }) => target))
    ok(
      records.length > 0 && records.length === targets.size,
      `${when}: '${name}' has ${records.length} records for ${new Date(timeMs).toISOString()}`,
    )
  }
}

test('each due time has a record, runs overlap only if the job allows it, and no run is stuck', () => {
  for (let seed = 1; seed <= seeds; seed++) {
    const jobs = simulate(seed, (jobs, step) => assertInvariants(jobs, `seed ${seed}, step ${step}`))
    for (const name of Object.keys(hourly)) assertComplete(jobs, name, `seed ${seed}`)
  }
})

test.run()
