// A single client cannot exhaust the resources that all clients share.

import type { JobSpec } from '@quorate/client'
import { outputSizeMax } from '@quorate/client/internal/shared'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { estimateSpecBytes } from './jobs.ts'
import { defaultSettings } from './settings.ts'
import { codeOf, Jobs } from './stage.test-support.ts'

// It would take minutes to use up the real shares.
const share = { jobs: 20, specBytes: 500_000, openRuns: 200, endedRuns: 60, outputSize: 3 * outputSizeMax }
const launchedShare = defaultSettings.launchedRunsPerClientMax

function openJobs(...options: ConstructorParameters<typeof Jobs>): Jobs {
  const jobs = new Jobs(...options)
  const limits = Object.entries(share).map(([field, limit]) => [`${field}PerClientMax`, limit])
  jobs.stage.submit.$settings(Object.fromEntries(limits))
  return jobs
}

const put = ({ stage }: Jobs, name: string, spec: JobSpec = {}, by = 'greedy') =>
  stage.submit.put({ name, spec: { command: 'true', ...spec }, condition: 'any', by, hasShare: true })

test('a client can store only its share of jobs, by count and by size', () => {
  const jobs = openJobs()

  for (let count = 0; count < share.jobs; count++) put(jobs, `job${count}`)
  is(
    codeOf(() => put(jobs, 'more')),
    'full',
  )

  // Changing a job needs no room, and a job that another client changes moves to that client's share.
  put(jobs, 'job0', { retries: 1 })
  put(jobs, 'job1', { retries: 1 }, 'modest')
  put(jobs, 'more')

  const input = 'x'.repeat(90_000)
  let stored = 0
  while (codeOf(() => put(jobs, `large${stored}`, { input }, 'bulky')) === null) stored++
  is(stored, Math.floor(share.specBytes / estimateSpecBytes({ command: 'true', input })))
})

test('a client can schedule only its share of runs per minute', () => {
  for (const frequent of [{ every: '1s' }, { cron: '* * * * * *' }, { cron: '* 0 3 * * *' }]) {
    const jobs = new Jobs()
    const tryPut = (name: string, spec: JobSpec = frequent, by?: string) =>
      codeOf(() => put(jobs, name, spec, by))

    // These jobs use up the default share of 6,000 runs per minute. Pausing one frees nothing.
    for (let count = 0; count < 100; count++) put(jobs, `job${count}`, frequent)
    put(jobs, 'manual')
    jobs.pause('job0')
    equal([tryPut('new'), tryPut('manual')], ['full', 'full'])
    equal([tryPut('job0', { ...frequent, retries: 1 }), tryPut('foreign', frequent, 'modest')], [null, null])
    is(tryPut('foreign', { ...frequent, retries: 1 }), 'full')

    jobs.remove('job0')
    equal([tryPut('a'), tryPut('b')], [null, 'full'])
    equal([tryPut('a', { every: '2s' }), tryPut('b', { every: '2s' })], [null, null])

    // This makes room for exactly one more job.
    jobs.stage.submit.$settings({ runsPerMinutePerClientMax: 6_060 })
    equal([tryPut('c'), tryPut('d')], [null, 'full'])
  }
})

test("runs beyond a client's concurrency limit wait, while other clients' runs start", () => {
  const jobs = openJobs()
  for (const name of ['a', 'b']) put(jobs, name, { overlap: 'allow' })
  put(jobs, 'other', {}, 'modest')

  const [first = 0] = Array.from({ length: launchedShare }, () => jobs.run('a')).flat()
  const [next = 0, last = 0, other = 0] = ['b', 'b', 'other'].flatMap(jobs.run)
  const attempts = () => [next, last, other].map((run) => jobs.get(run).attempt)

  // A run that still waits has attempt 0.
  equal(attempts(), [0, 0, 1])

  jobs.end(first)
  equal(attempts(), [1, 0, 1])
})

test("a client can have only its share of open runs, even of other clients' jobs", () => {
  const jobs = openJobs()
  const start = (name: string, by = 'greedy') => jobs.stage.submit.run({ name, by, hasShare: true })

  for (let job = 0; job < share.openRuns / 50; job++) {
    jobs.put(`job${job}`, { overlap: 'allow' })
    for (let run = 0; run < 50; run++) start(`job${job}`)
  }

  equal([codeOf(() => start('job0')), codeOf(() => start('job0', 'modest'))], ['not-startable', null])
})

test('a client with too much output loses its own oldest output, and its account is deleted with its jobs', () => {
  const jobs = openJobs()
  const finish = (name: string, output: string): number => {
    const [run = 0] = jobs.run(name)
    jobs.end(run, { output })
    return run
  }

  jobs.put('other', {})
  put(jobs, 'loud', { keepRuns: 1_000 })

  const other = finish('other', 'kept')
  const runs = Array.from({ length: share.outputSize / outputSizeMax + 1 }, () =>
    finish('loud', 'x'.repeat(outputSizeMax)),
  )
  equal(
    [other, ...runs.slice(0, 2)].map((run) => jobs.output(run).length),
    [4, 0, outputSizeMax],
  )

  const [open = 0] = jobs.run('loud')
  jobs.remove('loud')
  jobs.pass('1m')
  is(jobs.get(open), undefined)
  is(jobs.stage.state.accounts.size, 0)
})

test('a client with too many finished runs loses its own oldest runs', () => {
  const jobs = openJobs()
  jobs.put('other', {})
  jobs.stop(jobs.run('other')[0] as number)

  for (let count = 0; count <= share.endedRuns; count++) {
    const name = `job${Math.floor(count / 50)}`
    if (count % 50 === 0) put(jobs, name, { keepRuns: 50 })
    jobs.end(jobs.run(name)[0] as number)
  }

  // Run 1 is older, but belongs to another client, so run 2 is deleted.
  equal(
    [1, 2, 3].map((run) => jobs.get(run)?.job),
    ['other', undefined, 'job0'],
  )
})

test('lowering limits below current usage rejects new jobs and runs, but keeps existing ones', () => {
  const jobs = openJobs()
  for (const name of ['a', 'b', 'c']) put(jobs, name)
  for (const name of ['a', 'b']) jobs.run(name)

  jobs.stage.submit.$settings({ jobsMax: 1, openRunsMax: 1, specBytesMax: 1 })

  equal([codeOf(() => put(jobs, 'd')), codeOf(() => jobs.run('c'))], ['full', 'not-startable'])
  is(put(jobs, 'a', { command: 'ls' }).changed, true)
  equal([jobs.stage.state.jobs.size, jobs.stage.state.openRuns], [3, 2])
})

test.run()
