import { test } from 'uvu'
import { run, tool } from '../tools.ts'

test('the types of the whole workspace are right', async () => {
  await run(tool('tsc'), ['--noEmit', '-p', '.'])
})

test('the types of the web page are right', async () => {
  await run(tool('tsc'), ['-p', 'packages/page/app'])
})

test('`npm run build` can write the declarations of each file from that file alone', async () => {
  await run(tool('tsc'), ['-p', 'tsconfig.declarations.json'])
})

test.run()
