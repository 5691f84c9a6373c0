import { run, tool } from '@quorate/test-support/tools'
import { test } from 'uvu'

test('the types of the whole workspace are right', async () => {
  await run(tool('tsc'), ['--noEmit', '-p', '.'])
})

test('the types of the web pages are right', async () => {
  for (const page of ['packages/page/app', 'examples/seats/page']) await run(tool('tsc'), ['-p', page])
})

test('`npm run build` can write the declarations of each file from that file alone', async () => {
  await run(tool('tsc'), ['-p', 'tsconfig.declarations.json'])
})

test.run()
