import { createProgram } from '@quorate/server/command-line'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { addJobOptions } from './serve-options.ts'

test('the names in a list may have spaces after their commas', () => {
  const program = addJobOptions(createProgram('serve', ''))
  program.parse(['--job-tags', 'db, ssd', '--job-kinds', 'command, request'], { from: 'user' })
  equal(program.opts(), { jobTags: ['db', 'ssd'], jobKinds: ['command', 'request'] })
})

test.run()
