// `npm test` and `npm run test:all`.

import { createCli, main, UsageError } from '@quorate/server/internal/command-line'
import { unpackCorosync } from '@quorate/test-support/unpack-corosync'
import { root } from '@quorate/test-support/workspace'
import { buildTools, hostTools, installCorosync, installPromtool } from './install-packages.ts'
import { Checkpoint } from './test/checkpoint.ts'
import { isCheck, isSlow, needsCorosync, noTests, playsSample, selectTests } from './test/files.ts'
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

function describeRest(files: readonly string[]): string {
  const [slow, checks, sampled] = [isSlow, isCheck, playsSample].map((is) => files.filter(is).length)
  return `Left to "npm test -- --rest": ${slow} slow files, ${checks} checks, and the remaining cases of ${sampled} sampled files.`
}

function openCheckpoint(): Checkpoint | null {
  const checkpoint = Checkpoint.open(root)
  if (checkpoint === null)
    console.log(
      'This run cannot be resumed, because the files differ from the last commit, or there is no git repository.',
    )
  return checkpoint
}

const cli = createCli(
  'npm test --',
  "Runs the framework's tests, the suites on real daemons, and the quick files of all other packages.",
)
  .argument(
    '[patterns...]',
    'only the files whose path contains one of these, slow or not, with all their cases',
  )
  .option(
    '--rest',
    'what npm test leaves out: the slow files (*.slow.test.ts), the checks of npm run check, and all cases of the sampled files',
  )
  .option('--all', 'everything, with the long tests (*.long.test.ts), as npm run test:all does')
  .option('--list', 'prints the paths of the test files, and runs none')
  .addHelpText(
    'after',
    `
Tests on real Corosync daemons need no root. If Corosync is missing, its packages are unpacked into node_modules.
Only --all changes the host: as root on Debian, it installs the packages that the long tests need.
After a failure or an interruption, --all without patterns continues with the files that have not passed on this commit.
The last line is N passed, N failed. The exit code is 1 if a test failed.
On GitHub Actions, --all also fails if a test was skipped.`,
  )
  .action(async (patterns, { all: long = false, rest = false, list }) => {
    if (rest && (long || patterns.length > 0))
      throw new UsageError('--rest takes neither --all nor patterns.')
    const isSample = !long && !rest && patterns.length === 0
    const selected = selectTests({ patterns, long })
    let files = selected
    if (isSample) files = selected.filter((file) => !isCheck(file) && !isSlow(file))
    if (rest) files = selected.filter((file) => isCheck(file) || isSlow(file) || playsSample(file))
    if (files.length === 0) throw new UsageError(noTests(patterns))
    if (list) return console.log(files.join('\n'))
    if (long && files.some((path) => path.startsWith('test/'))) installCorosync(...forLongTests)
    if (long) installPromtool()
    // Offline, the tests that need Corosync report that they are skipped.
    if (files.some(needsCorosync))
      await unpackCorosync().catch(({ message }: Error) => console.error(message))
    const obstacle = rest ? (await import('@quorate/testkit')).clusterUnavailable() : null
    if (obstacle !== null) throw new Error(`--rest must not pass without real daemons. ${obstacle}`)
    process.env['QUORATE_TEST_SAMPLE'] = isSample ? '1' : '0'
    if (long) process.env['QUORATE_TEST_ALL'] = '1' // Random tests play more runs.
    // The fast tests download nothing. With this variable, each of their processes would first parse all certificates.
    if (!long) delete process.env['NODE_EXTRA_CA_CERTS']
    // Several tests build the Debian package. With the default level, each takes minutes.
    process.env['DPKG_DEB_COMPRESSOR_LEVEL'] = '0'
    const { failed, skipped } = await runTests(files, {
      ...(long && { timeoutMs: 3_600_000 }),
      ...(long && patterns.length === 0 && { checkpoint: openCheckpoint() }),
      ...(isSample && { areQuick: true, omitted: describeRest(selected) }),
    })
    // A skip would go unnoticed in a green workflow.
    if (failed > 0 || (long && skipped > 0 && 'GITHUB_ACTIONS' in process.env)) process.exitCode = 1
  })

await main(cli)
