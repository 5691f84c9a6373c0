// Checks small histories, each of which is either correct or has a single error. Job `a` is due every 10
// seconds during the first half minute of 1970.

import type { JobSpec, RunInfo } from '@quorate/client'
import { test } from 'uvu'
import { equal, match } from 'uvu/assert'
import { describeInterruption } from './long-jobs.ts'
import { parseRecord } from './record.ts'
import { checkJobs, type Suspension } from './verdict.ts'

/** A run on node 1 that succeeded on its first attempt. */
const run = (id: number, dueS: number, overrides: Partial<RunInfo> = {}): RunInfo => ({
  id,
  job: 'a',
  dueMs: dueS * 1000,
  untilMs: null,
  cause: { type: 'schedule' },
  status: 'succeeded',
  message: '',
  node: 1,
  attempt: 1,
  nextAttemptMs: null,
  token: id,
  startedMs: dueS * 1000,
  endedMs: dueS * 1000 + 500,
  exitCode: 0,
  output: { start: 0, end: 0 },
  ...overrides,
})

const validRuns = [run(1, 10), run(2, 20)]

/** Both runs start, and exit with 0 half a second later. `Case.record` describes the format. */
const validRecord = ['1 1 1 10.0 begins', '1 1 1 10.5 0', '2 1 2 20.0 begins', '2 1 2 20.5 0']

interface Case {
  readonly spec?: JobSpec
  readonly runs?: readonly RunInfo[]

  /** Each line has a run, an attempt, a token, a time in seconds, and `begins`, `works` or an exit code. */
  readonly record?: readonly string[]

  readonly suspensions?: readonly Suspension[]
}

function problems({ spec, runs = validRuns, record = validRecord, suspensions = [] }: Case): string {
  const lines = record.map((line) => {
    const [runId, attempt, token, second, event] = line.split(' ')
    return `a ${runId} ${attempt} ${token} 1970-01-01T00:00:10Z node1 ${second} ${event}\n`
  })
  const job = { name: 'a', spec: { cron: '*/10 * * * * *', ...spec }, fromMs: 0, untilMs: 29_000 }

  return checkJobs({ jobs: [job], runs, attempts: parseRecord(lines.join('')), suspensions }).join('\n')
}

test('a history in which every run succeeded is valid', () => {
  equal(problems({}), '')
})

test('each due time has exactly one run', () => {
  match(problems({ runs: [run(1, 10)], record: validRecord.slice(0, 2) }), /due at 00:00:20, but has no run/)
  match(problems({ runs: [...validRuns, run(3, 20)] }), /due at 00:00:20, but has the runs 2, 3/)

  // A late run may cover several due times, unless the job has `missed: 'all'`.
  const late = run(1, 10, { untilMs: 20_000 })
  equal(problems({ runs: [late], record: validRecord.slice(0, 2) }), '')
  match(problems({ spec: { missed: 'all' }, runs: [late] }), /run 1 .* also covers all due times/i)
})

test('a run is skipped only while another is active, and its command never starts', () => {
  const skipped = run(2, 20, { status: 'skipped', attempt: 0, token: 0 })
  const record = validRecord.slice(0, 2)

  const slow = run(1, 10, { endedMs: 25_000 })
  equal(problems({ runs: [slow, skipped], record }), '')
  match(problems({ runs: [run(1, 10), skipped], record }), /run 2 .* skipped without reason/i)
  match(problems({ spec: { overlap: 'allow' }, runs: [slow, skipped], record }), /skipped without reason/)
  match(problems({ spec: { after: 'b' }, runs: [slow, skipped], record }), /skipped without reason/)

  const endedWhileClocksWereBehind = run(1, 10, { startedMs: -50_000, endedMs: -40_000 })
  equal(problems({ runs: [endedWhileClocksWereBehind, skipped], record }), '')

  const late = run(1, 10, { startedMs: 21_000, endedMs: 25_000 })
  equal(problems({ runs: [late, skipped], record }), '')
  match(problems({ spec: { missed: 'all' }, runs: [late, skipped], record }), /skipped without reason/)
  match(problems({ runs: [slow, skipped] }), /took place, but the history says that it was skipped/)
})

test('a run counts as missed only once it is a minute late or the next run is due', () => {
  const missed = (endedS: number) =>
    run(2, 20, { status: 'missed', attempt: 0, token: 0, endedMs: endedS * 1000 })
  const base = { spec: { missed: 'skip' }, record: validRecord.slice(0, 2) } as const

  equal(problems({ ...base, runs: [run(1, 10), missed(30)] }), '')
  match(problems({ ...base, runs: [run(1, 10), missed(29)] }), /given up after only 9000 ms/)
})

test("every run finishes, and its command's outcome matches the history", () => {
  const withSecondRun = (overrides: Partial<RunInfo>) => [run(1, 10), run(2, 20, overrides)]

  match(problems({ runs: withSecondRun({ status: 'running', endedMs: null }) }), /run 2 .* does not end/i)
  match(problems({ record: validRecord.slice(0, 3) }), /run 2 .* has succeeded, but its command has not/i)
  // The service gives up on a run only after five losses.
  match(problems({ runs: withSecondRun({ status: 'lost', attempt: 4 }) }), /was lost, and not started again/)
  equal(problems({ runs: withSecondRun({ status: 'lost', attempt: 5 }) }), '')
  match(problems({ runs: withSecondRun({ status: 'stopped' }) }), /was stopped without reason/)
  match(problems({ runs: [run(1, 10)] }), /Run 2 .* took place, but is not in the history/)
})

test('a run is retried as often as its policy specifies', () => {
  const twice = [
    ...validRecord.slice(0, 2),
    '2 1 2 20.0 begins',
    '2 1 2 20.5 1',
    '2 2 3 21.0 begins',
    '2 2 3 21.5 0',
  ]

  const runs = [run(1, 10), run(2, 20, { attempt: 2, token: 3 })]
  equal(problems({ spec: { retries: 1, whenLost: 'fail' }, runs, record: twice }), '')
  match(problems({ spec: { whenLost: 'fail' }, runs, record: twice }), /has 2 attempts/)
  match(problems({ spec: { retries: 1 }, record: twice }), /more attempts than the history has \(1\)/)

  const failed = [run(1, 10), run(2, 20, { status: 'failed' })]
  const record = twice.slice(0, 4)
  equal(problems({ runs: failed, record }), '')
  match(
    problems({ spec: { retries: 1 }, runs: failed, record }),
    /has failed too early \(failures: 1, retries: 1\)/,
  )
})

test('attempts do not overlap, and their tokens grow, unless a host was suspended', () => {
  const runs = [run(1, 10, { attempt: 2, token: 3 }), run(2, 20, { token: 4 })]
  const overlapping = (firstToken: number) => [
    `1 1 ${firstToken} 10.0 begins`,
    '1 2 3 12.0 begins',
    `1 1 ${firstToken} 12.4 works`,
    '1 2 3 13.0 0',
    '2 1 4 20.0 begins',
    '2 1 4 20.5 0',
  ]
  const suspensions = [{ node: 1, startS: 11, endS: 12.3 }]

  match(problems({ runs, record: overlapping(1) }), /Token 3 .* began 0.40 s before the end of token 1/)
  equal(problems({ runs, record: overlapping(1), suspensions }), '')
  match(problems({ runs, record: overlapping(5) }), /began after token 5/)
  equal(problems({ runs, record: overlapping(5), suspensions }), '')
  // This suspension is no excuse, because the second attempt had already started.
  match(
    problems({ runs, record: overlapping(1), suspensions: [{ node: 1, startS: 12.1, endS: 12.3 }] }),
    /began 0.40 s/,
  )
})

test('a job with `after: a` has one run for each successful run of `a`', () => {
  const jobs = [{ name: 'b', spec: { after: 'a' }, fromMs: 0, untilMs: 0 }]
  const triggeredRun = (id: number, causeId: number) =>
    run(id, 10, { job: 'b', cause: { type: 'job', job: 'a', on: 'success', run: causeId, message: '' } })

  const problemsForCauses = (...ids: readonly number[]) =>
    checkJobs({
      jobs,
      runs: [...validRuns, ...ids.map((causeId, index) => triggeredRun(10 + index, causeId))],
      attempts: [],
      suspensions: [],
    }).filter((problem) => problem.includes('runs after'))

  equal(problemsForCauses(1, 2), [])
  equal(problemsForCauses(1), ["'b' has the wrong number of runs after run 2 (succeeded): 0 instead of 1."])
  equal(problemsForCauses(1, 2, 2), [
    "'b' has the wrong number of runs after run 2 (succeeded): 2 instead of 1.",
  ])
})

test('a bystander counts as uninterrupted only if its first attempt succeeded', () => {
  equal(describeInterruption(run(1, 10)), null)
  for (const overrides of [{ attempt: 2 }, { status: 'lost' }, { status: 'failed' }] as const) {
    match(`${describeInterruption(run(1, 10, overrides))}`, /in attempt \d/)
  }
})

test.run()
