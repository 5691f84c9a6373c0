import { spawnSync } from 'node:child_process'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'

test('a file that runs directly fails if a hook throws', () => {
  const args = ['--import', 'tsx', '--conditions=@quorate/source', 'scripts/test/fixtures/before-throws.ts']

  const { status, stdout } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' })

  is(status, 1)
  match(stdout, 'no cluster today')
})

test.run()
