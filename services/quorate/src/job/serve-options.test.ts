import { createProgram } from '@quorate/server/command-line'
import { test } from 'uvu'
import { equal, throws } from 'uvu/assert'
import { addJobOptions } from './serve-options.ts'

test('the names in a list may have spaces after their commas', () => {
  const program = addJobOptions(createProgram('serve', ''))
  program.parse(['--job-tags', 'db, ssd', '--job-kinds', 'command, request'], { from: 'user' })
  equal(program.opts(), { jobTags: ['db', 'ssd'], jobKinds: ['command', 'request'] })
})

test('a tag that no job can require is rejected', () => {
  const program = addJobOptions(createProgram('serve', ''))
    .exitOverride()
    .configureOutput({ writeErr() {} })
  for (const tags of ['', 'db,', 'a b', 'x'.repeat(101)])
    throws(() => program.parse(['--job-tags', tags], { from: 'user' }), /Each tag must have/)
})

test.run()
