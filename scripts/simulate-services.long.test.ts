// `npm run simulate:services` loads its code with tsx, unlike the tests of the simulation.

import { spawnSync } from 'node:child_process'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'

test("a seed passes with nothing in tsx's cache", () => {
  const { status, stdout, stderr } = spawnSync('npm', ['run', 'simulate:services', '--', '--seed', '1'], {
    cwd: root,
    encoding: 'utf8',
    env: { ...process.env, TSX_DISABLE_CACHE: '1' },
  })

  is(status, 0, stdout + stderr)
  match(stdout, /\n1 of 1 seeds, .* all well\n$/)
})

test.run()
