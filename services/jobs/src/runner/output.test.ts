// The output of an attempt, as the group keeps it.

import { Output, type OutputPart, outputSizeMax } from '@quorate/client/internal/shared'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { Jobs } from '../machine/stage.test-support.ts'

function start() {
  const jobs = new Jobs()
  jobs.put('a', {})
  jobs.run('a')
  jobs.begin(1)

  const token = jobs.get(1).token as number
  const report = (part: OutputPart) =>
    jobs.stage.from(1).report({ begun: [], output: [{ run: 1, token, ...part }] })

  return { jobs, report }
}

test('offsets count every character, whether the application, its node or the group drops it', () => {
  for (const length of [1_000, 30_000, 70_000, 200_000]) {
    const { jobs, report } = start()
    const application = new Output()
    const node = new Output()
    let written = ''

    for (const letter of 'abcdefghij') {
      written += letter.repeat(length)
      application.add(letter.repeat(length))
      const { text, omitted } = application.take(letter === 'j' ? outputSizeMax : 40_000)
      node.add(text, omitted)
      report(node.take(16_000))
    }

    const { text, omitted } = node.take(outputSizeMax)
    jobs.end(1, { output: text, omitted })

    const kept = written.slice(-outputSizeMax)
    equal(jobs.get(1).output, { start: written.length - kept.length, end: written.length })
    is(jobs.output(1), kept)
  }
})

test('a forged number of omitted characters is ignored', () => {
  const { jobs, report } = start()

  for (const omitted of [-1, 0.5, 1e15, '7', null]) report({ text: 'x', omitted: omitted as number })

  equal([jobs.get(1).output, jobs.output(1)], [{ start: 0, end: 5 }, 'xxxxx'])
})

test.run()
