// `npm run coverage`: runs tests and reports which code they have reached. V8 records the coverage, and c8
// writes the reports.

import { join } from 'node:path'
import { createCli, main, UsageError } from '@quorate/server/internal/command-line'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run, tool } from '@quorate/test-support/tools'
import { unpackCorosync } from '@quorate/test-support/unpack-corosync'
import { root } from '@quorate/test-support/workspace'
import { noTests, selectTests } from './test/files.ts'
import { runTests } from './test/run.ts'

const reporters = ['text', 'lcov', 'html'].flatMap((name) => ['--reporter', name])
const sources = [
  '--all',
  '--src=packages',
  '--src=services',
  '--include=packages/*/src/**',
  '--include=services/*/src/**',
  '--exclude=**/*.test.ts',
]

const cli = createCli(
  'npm run coverage --',
  'Runs the tests of npm test under coverage. Prints a table, and writes coverage/index.html and coverage/lcov.info.',
)
  .argument('[patterns...]', 'only the test files whose path contains one of these')
  .action(async (patterns) => {
    const files = selectTests({ patterns })
    if (files.length === 0) throw new UsageError(noTests(patterns))

    await unpackCorosync()
    const recorded = temporaryFolder('coverage')
    process.env['NODE_V8_COVERAGE'] = recorded
    const { failed } = await runTests(files)

    const folders = ['--temp-directory', recorded, '--reports-dir', join(root, 'coverage')]
    console.log(await run(tool('c8'), ['report', ...reporters, ...sources, ...folders]))
    if (failed > 0) process.exitCode = 1
  })

await main(cli)
