import { run, tool } from '@quorate/test-support/tools'
import { test } from 'uvu'

test('the whole workspace type-checks', async () => {
  await run(tool('tsc'), ['--noEmit', '-p', '.'])
})

test('the web pages type-check', async () => {
  for (const page of ['services/page/app', 'examples/seats/page']) await run(tool('tsc'), ['-p', page])
})

test("`npm run build` can emit each file's declarations in isolation", async () => {
  await run(tool('tsc'), ['-p', 'tsconfig.declarations.json'])
})

test.run()
