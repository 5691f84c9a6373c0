// Commands that bypass the schemas. Any process that Corosync admits can write them to the log.

import type { JobSpec } from '@quorate/client'
import { suite } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { codeOf, Jobs } from './stage.test-support.ts'

const test = suite('forged commands')

const forge = (spec: unknown): JobSpec => spec as JobSpec

test('a job with malformed values is rejected', () => {
  const jobs = new Jobs()

  for (const spec of [
    { every: 5 },
    { every: '1'.repeat(100_000) },
    { every: 'often' },
    { retries: 'many' },
    { keepFor: '5x' },
    { description: { toString: 1 } },
    { at: '2026-01-01 02:00' },
    { expires: 'tomorrow' },
    { after: 5 },
    { tag: { length: 5 } },
    { tag: 'x'.repeat(1_000) },
  ]) {
    is(
      codeOf(() => jobs.put('a', forge(spec))),
      'invalid',
      JSON.stringify(spec).slice(0, 100),
    )
  }

  for (const name of ['', 'a b', 'x'.repeat(101)]) {
    is(
      codeOf(() => jobs.put(name, {})),
      'invalid',
    )
  }

  throws(() => jobs.stage.submit.put({ name: 'a', spec: forge(null), condition: 'any', by: 'ann' }))
  throws(() => jobs.put('a', forge({ input: 5n })))
  is(jobs.stage.state.jobs.size, 0)
})

test('a job is stored as JSON, whatever was submitted', () => {
  const jobs = new Jobs()

  jobs.put('a', forge({ command: 'true', env: new Map([['a', 'b']]), input: new Date(0) }))

  equal(jobs.job('a').spec, { command: 'true', env: {}, input: '1970-01-01T00:00:00.000Z' })
})

test('a forged job cannot run or be retried more often than the schema allows', () => {
  const jobs = new Jobs()

  // The interval is raised to one second.
  jobs.put('often', forge({ every: '0s', overlap: 'allow' }))
  jobs.pass('3s')
  equal(jobs.history('often').length, 3)

  jobs.remove('often')
  jobs.put('a', forge({ retries: 1e9, retryAfter: '0s' }))
  const [run] = jobs.run('a') as [number]

  // The retries are capped at 100.
  for (let attempt = 1; attempt <= 101; attempt++) {
    jobs.fail(run)
    jobs.pass('1h')
  }

  is(jobs.get(run).status, 'failed')
})

test('an invalid command does not affect other jobs', () => {
  const jobs = new Jobs()
  jobs.put('a', { cron: '0 * * * *' })

  const { submit } = jobs.stage
  const forged: readonly [keyof typeof submit, unknown][] = [
    ['put', null],
    ['remove', {}],
    ['run', { name: {} }],
    ['setPaused', { name: 'a', isPaused: { a: 1 }, by: 'x'.repeat(100_000) }],
    ['stopRun', { run: 'x' }],
    ['report', { begun: 5 }],
    ['report', { begun: [null], output: [] }],
    ['report', { begun: [], output: [{ run: 1, token: 0, text: 5 }] }],
    ['announce', { labels: 'command' }],
    ['startNext' as never, 'a'],
  ]

  for (const [command, input] of forged) {
    try {
      ;(submit[command] as (input: unknown) => unknown)(input)
    } catch {
      // The command may be rejected, or have no effect.
    }
  }

  // The forged client name was cut to the maximum length.
  is(jobs.job('a').by.length <= 200, true)

  jobs.pass('1h')
  jobs.end(1)
  equal(jobs.history('a'), ['01:00 succeeded'])
})

test('a report with too many parts is rejected, because it would keep every replica busy', () => {
  const jobs = new Jobs()
  jobs.put('a', {})
  const [run] = jobs.run('a') as [number]
  ok(jobs.begin(run))

  const { token } = jobs.get(run)
  const output = Array.from({ length: 40_000 }, () => ({ run, token: token as number, text: 'x' }))
  for (const forged of [output, new Set(output) as never]) {
    is(
      codeOf(() => jobs.stage.submit.report({ begun: [], output: forged })),
      'invalid',
    )
  }
  is(jobs.get(run).output.end, 0)
})

test('a deeply nested input is rejected, because it could stop the group', () => {
  const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)])
  const jobs = new Jobs()

  // A spec may have 100 levels, including its own.
  jobs.put('a', forge({ input: nested(99) }))
  jobs.stop(jobs.run('a')[0] as number)

  is(jobs.history('a').length, 1)
  is(
    codeOf(() => jobs.put('a', forge({ input: nested(498) }))),
    'invalid',
  )
})

test('a run finishes even if its outcome is malformed', () => {
  const jobs = new Jobs()
  jobs.put('a', { overlap: 'allow' })
  const unprintable = Object.create(null)

  for (const outcome of [
    { status: 'done', result: null },
    {
      status: 'done',
      result: { ok: unprintable, message: unprintable, output: unprintable, exitCode: unprintable },
    },
  ]) {
    const [run] = jobs.run('a') as [number]
    jobs.stage.endEffect(jobs.effect(run), outcome as never)
    is(jobs.get(run).status, 'failed')
  }
})

test('the number of jobs with `after: *` is limited', () => {
  const jobs = new Jobs()

  for (let job = 0; job < 100; job++) jobs.put(`${job}`, { after: '*' })

  is(
    codeOf(() => jobs.put('another', { after: '*' })),
    'full',
  )
})

test.run()
