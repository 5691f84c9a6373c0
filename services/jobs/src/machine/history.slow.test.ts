// The history keeps a limited number of runs, and the tail of their output.

import { outputSizeMax } from '@quorate/client/internal/shared'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { deleteExcessRuns } from './history.ts'
import { defaultSettings } from './settings.ts'
import { Jobs } from './stage.test-support.ts'
import { type Draft, initialState, type Run, saveRun } from './state.ts'

const test = suite('history')

const write = (jobs: Jobs, run: number, text: string): void => {
  jobs.stage.submit.report({ begun: [], output: [{ run, token: jobs.get(run).token, text }] })
}

function withRunningJob(): Jobs {
  const jobs = new Jobs()
  jobs.put('a', { keepRuns: 1 })
  jobs.run('a')
  jobs.begin(1)
  return jobs
}

test('only the most recent runs are kept', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *', keepRuns: 2 })

  for (let run = 1; run <= 4; run++) {
    jobs.pass('1h')
    jobs.end(run)
  }

  equal(jobs.history('a'), ['03:00 succeeded', '04:00 succeeded'])
})

test('the run that finished last is kept, even if newer runs finished before it', () => {
  const jobs = new Jobs()
  jobs.put('a', { keepRuns: 1, overlap: 'allow' })
  const [first, second] = [...jobs.run('a'), ...jobs.run('a')] as [number, number]

  jobs.fail(second)
  jobs.fail(first)

  equal(
    jobs.runs().map(({ id, status }) => [id, status]),
    [[first, 'failed']],
  )
})

test('runs older than `keepFor` are deleted when another run finishes', () => {
  const jobs = new Jobs()
  jobs.put('a', { keepFor: '1d' })
  jobs.put('b', {})

  jobs.end(jobs.run('a')[0] as number)
  jobs.pass('1d 1m')
  jobs.end(jobs.run('b')[0] as number)

  equal(jobs.history('a'), [])
  is(jobs.history('b').length, 1)
})

test('the oldest runs are deleted if there are too many', () => {
  const state = { ...initialState(), settings: defaultSettings } as Draft
  const output = { start: 0, end: 0 }
  for (const [id, endedMs] of [null, 3, 1, 2].entries()) {
    saveRun(state, { id, endedMs, output, account: null } as Run)
  }
  state.openRuns = 1

  // The limit counts only the three finished runs.
  deleteExcessRuns(state, 3)
  is(state.runs.size, 4)

  deleteExcessRuns(state, 1)
  equal(
    [...state.runs].map(([, { endedMs }]) => endedMs),
    [null, 3],
  )
})

test('if one record covers several skipped runs, `keepFor` counts from the last of them', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 0 * * *', keepFor: '2d' })
  jobs.put('b', {})

  jobs.pause('a')
  jobs.pass('5d')
  jobs.end(jobs.run('b')[0] as number)

  equal(jobs.history('a'), ['01-02 00:00-01-06 00:00 skipped'])
})

test('the output of a run grows, and is deleted with the run', () => {
  const jobs = withRunningJob()

  write(jobs, 1, 'one\n')
  write(jobs, 1, 'two\n')
  is(jobs.output(1), 'one\ntwo\n')
  equal(jobs.get(1).output, { start: 0, end: 8 })

  jobs.end(1)
  jobs.end(jobs.run('a')[0] as number)
  equal([jobs.stage.state.outputs.size, jobs.stage.state.outputSize], [0, 0])
})

test('only the tail of a long output is kept, and `output.start` is its offset', () => {
  const jobs = withRunningJob()
  let written = ''

  for (let line = 0; line < 2_000; line++) {
    const text = `${line} ${'x'.repeat(line % 100)}\n`
    write(jobs, 1, text)
    written += text
  }

  const { start, end } = jobs.get(1).output
  is(end, written.length)
  is(end - start, outputSizeMax)
  is(jobs.output(1), written.slice(start))
  is(jobs.stage.state.outputSize, outputSizeMax)
})

test('appending to a full output drops only as many characters as it adds', () => {
  const jobs = withRunningJob()

  write(jobs, 1, 'x'.repeat(outputSizeMax))
  write(jobs, 1, 'end')

  equal(jobs.get(1).output, { start: 3, end: outputSizeMax + 3 })
  is(jobs.output(1).length, outputSizeMax)
  is(jobs.output(1).slice(-4), 'xend')
})

test('a surrogate pair is dropped as a whole', () => {
  const jobs = withRunningJob()

  write(jobs, 1, '😀'.repeat(outputSizeMax / 2))
  write(jobs, 1, '.')

  is(jobs.output(1).slice(0, 2), '😀')
  is(jobs.stage.state.outputSize, outputSizeMax - 1)
})

test('a node that lost a run cannot write to its output', () => {
  const jobs = withRunningJob()
  const { token } = jobs.get(1)

  jobs.lose(1)
  jobs.begin(1)
  jobs.stage.submit.report({ begun: [], output: [{ run: 1, token, text: 'late' }] })

  is(jobs.output(1), '')
})

test('the oldest output is dropped when the total output size exceeds its limit', () => {
  const jobs = new Jobs()
  const text = 'x'.repeat(outputSizeMax)

  // The limit has room for exactly 1,024 full outputs.
  for (let run = 1; run <= 1_025; run++) {
    jobs.put(`${run}`, {})
    jobs.run(`${run}`)
    jobs.stage.submit.report({ begun: [{ run, attempt: 1, token: 1 }], output: [{ run, token: 1, text }] })
  }

  equal(jobs.get(1).output, { start: outputSizeMax, end: outputSizeMax })
  is(jobs.output(2).length, outputSizeMax)
  is(jobs.stage.state.outputSize, 64 * 1024 * 1024)
})

test('successes do not displace the most recent failures', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *', keepRuns: 1 })

  for (let run = 1; run <= 4; run++) {
    jobs.pass('1h')
    if (run <= 2) jobs.fail(run)
    else jobs.end(run)
  }

  equal(jobs.history('a'), ['02:00 failed', '04:00 succeeded'])
})

test.run()
