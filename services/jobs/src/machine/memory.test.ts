import { outputSizeMax } from '@quorate/client/internal/shared'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { codeOf, Jobs } from './stage.test-support.ts'

test('while the memory is full, scheduled runs continue, and replace old records and output', () => {
  const jobs = new Jobs()
  jobs.put('a', { every: '1m' })
  jobs.stage.setMemoryFull(true)

  for (let run = 1; run <= 3; run++) {
    jobs.pass('1m')
    jobs.begin(run)
    const output = [{ run, token: jobs.get(run).token, text: 'x'.repeat(outputSizeMax) }]
    jobs.stage.submit.report({ begun: [], output })
    is(jobs.stage.state.outputSize, outputSizeMax)

    jobs.end(run)
  }

  equal(jobs.history('a'), ['00:03 succeeded'])
})

test('while the memory is full, runs do not pile up, and jobs can be stopped, paused and deleted', () => {
  const jobs = new Jobs()
  jobs.put('a', { every: '1m', overlap: 'queue' })

  jobs.stage.setMemoryFull(true)
  equal([codeOf(() => jobs.put('b', {})), codeOf(() => jobs.run('a'))], ['memory-full', 'memory-full'])

  jobs.pass('1m')
  jobs.begin(1)
  jobs.pass('3m')
  is(jobs.stage.state.openRuns, 1)

  jobs.stage.submit.announce({ labels: ['command', 'request'], host: 'host1' })
  jobs.stop(1)
  jobs.stage.submit.setPaused({ name: 'a', isPaused: true, by: 'a longer name' })
  jobs.remove('a')
})

test.run()
