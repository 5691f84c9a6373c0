// The output of an attempt, as the group keeps it.

import { Output } from '@quorate/client/shared'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { Jobs } from '../machine/stage.test-support.ts'
import { waitingMax } from './reports.ts'

test('if an attempt writes too much before it ends, its output says how much was omitted', () => {
  const jobs = new Jobs()
  jobs.put('a', {})
  jobs.run('a')
  jobs.begin(1)
  const output = new Output(waitingMax)
  output.add('x'.repeat(100_000))
  jobs.end(1, { output: output.take(Number.POSITIVE_INFINITY) })
  const [, omitted, text] = /^\n\[(\d+) characters omitted\]\n(x+)$/.exec(jobs.output(1)) ?? []
  is(Number(omitted) + (text ?? '').length, 100_000)
})

test.run()
