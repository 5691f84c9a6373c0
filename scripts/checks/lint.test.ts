import { run, tool } from '@quorate/test-support/tools'
import { test } from 'uvu'

test('the code passes the format, lint and import rules (npm run fix applies safe fixes)', async () => {
  await run(tool('biome'), ['ci', '--colors=off', '--error-on-warnings', '--max-diagnostics=100'])
})

test.run()
