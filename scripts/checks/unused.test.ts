import { run, tool } from '@quorate/test-support/tools'
import { test } from 'uvu'

test('no file, export or dependency is unused (knip.jsonc lists the entry points)', async () => {
  await run(tool('knip'), ['--no-progress', '--treat-config-hints-as-errors'])
})

test.run()
