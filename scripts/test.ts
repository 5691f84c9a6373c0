// `npm test`, `npm run test:long` and `npm run test:all`.

import { createCli, main, UsageError } from '@quorate/server/internal/command-line'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { unpackCorosync } from '@quorate/test-support/unpack-corosync'
import { root } from '@quorate/test-support/workspace'
import { buildTools, hostTools, installCorosync, installPromtool } from './install-packages.ts'
import { Checkpoint } from './test/checkpoint.ts'
import { isCheck, isSlow, needsCorosync, noTests, playsSample, selectTests, type Tier } from './test/files.ts'
import { type RunOptions, runTests } from './test/run.ts'

/** Debian packages for the long tests. A test compares the headers in `-dev` packages with our prototypes. */
const forLongTests = [
  'chromium',
  'nginx-light',
  'gcc',
  'libcorosync-common-dev',
  'libcpg-dev',
  'libcmap-dev',
  'libquorum-dev',
  'libvotequorum-dev',
]

const forAllTests = [...forLongTests, ...buildTools, ...hostTools, 'pacemaker', 'pacemaker-cli-utils', 'spin']

/** Timeout of one test in `test:long` and `test:all`. It only catches a hang. */
const longTimeoutMs = 3_600_000

/** `sample` is a plain `npm test`, `rest` is what that leaves out, and `ci` is `npm test` with patterns. */
type Mode = 'sample' | 'rest' | Tier

interface Flags {
  readonly rest?: boolean
  readonly long?: boolean
  readonly all?: boolean
}

function chooseMode(patterns: readonly string[], { rest, long, all }: Flags): Mode {
  if (rest && (long || all || patterns.length > 0)) {
    throw new UsageError('--rest cannot be combined with --long, --all or patterns.')
  }

  if (all) return 'all'
  if (long) return 'long'
  if (rest) return 'rest'
  return patterns.length === 0 ? 'sample' : 'ci'
}

function selectFiles(mode: Mode, patterns: readonly string[]): string[] {
  if (mode === 'sample') return selectTests({}).filter((file) => !isCheck(file) && !isSlow(file))
  if (mode === 'rest') {
    return selectTests({}).filter((file) => isCheck(file) || isSlow(file) || playsSample(file))
  }
  return selectTests({ patterns, tier: mode })
}

const isLong = (mode: Mode): mode is 'long' | 'all' => mode === 'long' || mode === 'all'

async function installPrerequisites(mode: Mode, files: readonly string[]): Promise<void> {
  if (isLong(mode)) {
    const packages = mode === 'all' ? forAllTests : forLongTests
    if (files.some((path) => path.startsWith('test/'))) installCorosync(...packages)
    installPromtool()
  }

  // Offline, the tests that need Corosync report that they are skipped.
  if (files.some(needsCorosync)) {
    await unpackCorosync().catch(({ message }: Error) => console.error(message))
  }

  if (mode === 'rest') {
    const obstacle = (await import('@quorate/testkit')).clusterUnavailable()
    if (obstacle !== null) throw new Error(`--rest must not pass without real daemons. ${obstacle}`)
  }
}

/** Sets the variables that the processes of the test files inherit. */
function setEnvironment(mode: Mode): void {
  process.env['QUORATE_TEST_SAMPLE'] = mode === 'sample' ? '1' : '0'

  // The fast tests download nothing. With this variable, each process would first parse all certificates.
  if (!isLong(mode)) delete process.env['NODE_EXTRA_CA_CERTS']

  if (mode === 'all') {
    // Random tests play more seeds.
    process.env['QUORATE_TEST_ALL'] = '1'
    // With the default level, compressing the Debian package takes minutes.
    process.env['DPKG_DEB_COMPRESSOR_LEVEL'] = '0'
    // The tests on booted hosts share one Debian system and one package.
    process.env['QUORATE_TEST_BUILDS'] = temporaryFolder('builds')
  }
}

function createRunOptions(mode: Mode, patterns: readonly string[]): RunOptions {
  if (mode === 'sample') return { areQuick: true, omitted: describeRest() }
  if (!isLong(mode)) return {}
  return { timeoutMs: longTimeoutMs, checkpoint: patterns.length === 0 ? openCheckpoint(mode) : null }
}

function describeRest(): string {
  const files = selectTests({})
  const [slow, checks, sampled] = [isSlow, isCheck, playsSample].map((is) => files.filter(is).length)
  return `Left to "npm test -- --rest": ${slow} slow files, ${checks} checks, and the remaining cases of ${sampled} sampled files.`
}

function openCheckpoint(tier: Tier): Checkpoint | null {
  const checkpoint = Checkpoint.open(root, tier)
  if (checkpoint === null) {
    console.log(
      'This run cannot be resumed, because the files differ from the last commit, or there is no git repository.',
    )
  }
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
  .option('--long', 'all behaviour, with the long tests (*.long.test.ts), as npm run test:long does')
  .option(
    '--all',
    'also booted hosts, packaging, other applications (*.all.test.ts) and more seeds, as npm run test:all does',
  )
  .option('--list', 'prints the paths of the test files, and runs none')
  .addHelpText(
    'after',
    `
Tests on real Corosync daemons need no root. If Corosync is missing, its packages are unpacked into node_modules.
Only --long and --all change the host: as root on Debian, they install the packages that their tests need.
After a failure or an interruption, they continue with the files that have not passed on this commit, unless you give patterns.
The last line is N passed, N failed. The exit code is 1 if a test failed.
On GitHub Actions, --long and --all also fail if a test was skipped.`,
  )
  .action(async (patterns, options) => {
    const mode = chooseMode(patterns, options)
    const files = selectFiles(mode, patterns)
    if (files.length === 0) throw new UsageError(noTests(patterns))
    if (options.list) return console.log(files.join('\n'))

    await installPrerequisites(mode, files)
    setEnvironment(mode)
    const { failed, skipped } = await runTests(files, createRunOptions(mode, patterns))

    // A skip would go unnoticed in a green workflow.
    const forbidsSkips = isLong(mode) && 'GITHUB_ACTIONS' in process.env
    if (failed > 0 || (forbidsSkips && skipped > 0)) process.exitCode = 1
  })

await main(cli)
