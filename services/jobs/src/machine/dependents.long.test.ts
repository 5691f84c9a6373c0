// Many jobs fail at the same time, and each failure starts many alerts (jobs with `on: 'failure'`). One timer
// for each start would exceed the machine's timer limit.

import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { Jobs } from './stage.test-support.ts'

const test = suite('many alerts')

test('thousands of simultaneous failures trigger all alerts', () => {
  const jobs = new Jobs()
  const failing = 2_000
  const alerts = 100

  for (let alert = 0; alert < alerts; alert++) {
    jobs.put(`alert-${alert}`, { after: '*', on: 'failure', overlap: 'skip' })
  }
  for (let job = 0; job < failing; job++) jobs.put(`${job}`, { at: '2026-01-02T00:00:00Z', tag: 'none' })

  jobs.outage('5d')

  for (let job = 0; job < failing; job++) equal(jobs.history(`${job}`), ['01-02 00:00 missed'])
  is(jobs.history(`alert-${alerts - 1}`)[0]?.endsWith('waiting'), true)
})

test.run()
