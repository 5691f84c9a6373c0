import { run, tool } from '@quorate/test-support/tools'
import { test } from 'uvu'

test('format, lint and import rules hold (npm run fix applies safe corrections)', async () => {
  await run(tool('biome'), ['ci', '--colors=off', '--error-on-warnings', '--max-diagnostics=100'])
})

test.run()
