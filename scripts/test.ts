// `npm test` and `npm run test:all`.

import { createCli, main, UsageError } from '@quorate/server/command-line'
import { buildTools, hostTools, installCorosync, installPromtool } from './install-packages.ts'
import { noTests, selectTests } from './test/files.ts'
import { unpackCorosync } from './unpack-corosync.ts'
import { runTests } from './test/run.ts'

/** Debian packages that the long tests need. A test compares the C headers in `-dev` packages with our prototypes. */
const forLongTests = [
  ...buildTools,
  ...hostTools,
  'chromium',
  'nginx-light',
  'pacemaker',
  'pacemaker-cli-utils',
  'spin',
  'gcc',
  'libcorosync-common-dev',
  'libcpg-dev',
  'libcmap-dev',
  'libquorum-dev',
  'libvotequorum-dev',
]

const cli = createCli('npm test --', 'Checks types, lint and documentation, and runs all fast tests.')
  .argument('[patterns...]', 'only the test files whose path contains one of these')
  .option('--all', 'also the long tests (*.long.test.ts), as npm run test:all does')
  .option('--list', 'prints the paths of the test files, and runs none')
  .addHelpText(
    'after',
    `
Tests on real Corosync daemons need root. On Debian, missing packages for these tests are installed first.
The last line is N passed, N failed. The exit code is 1 if a test failed.
On GitHub Actions, --all also fails if a test was skipped.`,
  )
  .action(async (patterns, { all: long = false, list }) => {
    const files = selectTests({ patterns, long })
    if (files.length === 0) throw new UsageError(noTests(patterns))
    if (list) return console.log(files.join('\n'))
    if (long && files.some((path) => path.startsWith('test/'))) installCorosync(...forLongTests)
    await unpackCorosync()
    if (long) installPromtool()
    if (long) process.env['QUORATE_TEST_ALL'] = '1' // Random tests play more runs.
    // Several tests build the Debian package. With the default level, each takes minutes.
    process.env['DPKG_DEB_COMPRESSOR_LEVEL'] = '0'
    const { failed, skipped } = await runTests(files, long ? { timeoutMs: 3_600_000 } : {})
    // A skip would go unnoticed in a green workflow.
    if (failed > 0 || (long && skipped > 0 && 'GITHUB_ACTIONS' in process.env)) process.exitCode = 1
  })

await main(cli)
