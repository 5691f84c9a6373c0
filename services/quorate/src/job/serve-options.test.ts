import { createCli } from '@quorate/server/internal/command-line'
import { test } from 'uvu'
import { equal, throws } from 'uvu/assert'
import { addJobOptions } from './serve-options.ts'

test('a list of names may have spaces after its commas', () => {
  const cli = addJobOptions(createCli('serve', ''))

  cli.parse(['--job-tags', 'db, ssd', '--job-kinds', 'command, request'], { from: 'user' })

  equal(cli.opts(), { jobTags: ['db', 'ssd'], jobKinds: ['command', 'request'] })
})

test('a tag that no job can require is rejected', () => {
  const cli = addJobOptions(createCli('serve', ''))
    .exitOverride()
    .configureOutput({ writeErr() {} })

  for (const tags of ['', 'db,', 'a;b', 'x'.repeat(101)]) {
    throws(() => cli.parse(['--job-tags', tags], { from: 'user' }), /Each tag must have/)
  }
})

test('spaces separate the items of a list, as commas do', () => {
  const cli = addJobOptions(createCli('serve', ''))

  cli.parse(['--job-tags', 'db ssd', '--job-kinds', 'command request'], { from: 'user' })

  equal(cli.opts(), { jobTags: ['db', 'ssd'], jobKinds: ['command', 'request'] })
})

test.run()
