// Runs the example as users do.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'

test('jobs run when they are due, and another node repeats a run that a closed node has not finished', () => {
  const program = fileURLToPath(new URL('./main.ts', import.meta.url))
  const { stdout, stderr, status } = spawnSync(process.execPath, [...process.execArgv, program], {
    encoding: 'utf8',
  })
  is(status, 0, stderr)
  match(stdout, /node \d runs 'hello', attempt 1\n {4}hello/)
  match(stdout, /node (\d) runs 'slow', attempt 1\n {2}node (?!\1)\d runs 'slow', attempt 1\n {4}slow/)
  match(stdout, /T\d\d:\d\d:\d\d\.000Z slow: done on node \d/)
})

test.run()
