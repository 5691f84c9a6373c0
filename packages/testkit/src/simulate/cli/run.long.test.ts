// Tests the `quorate-simulate` CLI, which exits with 1 after a failure and with 2 after a usage error.
//
// - `late-failure` is a simulation that fails with seeds above 20.
// - `late-success` has a command that succeeds only with seed 2.
// - `exiting-worker` kills its process with seed 0, and exits with code 3 with seed 1.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { hangLimitMs } from '../../cluster/wait.ts'

const resolvePath = (name: string): string => fileURLToPath(new URL(name, import.meta.url))

function runCli(...args: string[]) {
  return spawnSync(process.execPath, [...process.execArgv, resolvePath('main.ts'), ...args], {
    encoding: 'utf8',
    timeout: hangLimitMs,
  })
}

test('quorate-simulate plays seeds until one fails, and prints how to replay that seed', () => {
  const { status, stdout } = runCli(
    resolvePath('late-failure.test-support.ts'),
    '--from',
    '19',
    '--jobs',
    '1',
  )

  is(status, 1)
  match(stdout, /^Commands +[1-9]/)
  match(stdout, /Seed 21 fails\. To play it again: --seed 21\nyour invariant: a seed above 20\n/)
  match(stdout, /\n3 of 1000 seeds, .* and a failure\n$/)
})

test('--seed plays one seed', () => {
  const { status, stdout } = runCli(resolvePath('late-failure.test-support.ts'), '--seed', '3')

  is(status, 0)
  match(
    stdout,
    /^Commands +\d+ completed, 0 of them rejected, .*\n(\w+ .*\n){3} +\d+ {2}of \d+ calls of add have succeeded\n1 of 1 seeds, .* all well\n$/,
  )
})

test('a command must succeed in at least one seed, but not in every seed', () => {
  const play = (seeds: string) =>
    runCli(resolvePath('late-success.test-support.ts'), '--seeds', seeds, '--jobs', '1')

  is(play('3').status, 0)

  const { status, stdout } = play('1')
  is(status, 1)
  match(stdout, "These commands have never succeeded: 'pass'")
})

test("one seed's neverSucceeds still counts after later seeds", () => {
  const file = resolvePath('late-success.test-support.ts')

  is(runCli(file, '--from', '3', '--seeds', '3', '--jobs', '1').status, 0)
})

test('--verbose prints how often each kind of event occurred', () => {
  const { stdout } = runCli(resolvePath('late-failure.test-support.ts'), '--seed', '3', '--verbose')
  match(stdout, /\n +\d+ {2}epoch adopted\n/)
})

test('a file without a simulation is rejected with a single message', () => {
  const { status, stdout, stderr } = runCli(resolvePath('run.ts'), '--jobs', '2')

  is(status, 2)
  is(stdout, '')
  // On a slow host, lines of progress come first.
  match(stderr, /^The default export of \S+run\.ts must be a function .*\nSee quorate-simulate --help\.\n$/m)
})

test('if a worker process exits, the CLI fails, and the other workers play no further seeds', () => {
  const { status, stderr } = runCli(
    resolvePath('exiting-worker.test-support.ts'),
    '--seeds',
    '1000000000',
    '--jobs',
    '2',
  )

  is(status, 1)
  match(stderr, 'A simulation worker exited with code 3.')
})

test('if a worker process is killed, the message names the signal', () => {
  const { status, stderr } = runCli(resolvePath('exiting-worker.test-support.ts'), '--seed', '0')
  is(status, 1)
  match(stderr, 'A simulation worker was killed by SIGKILL.')
})

test('--seed cannot be combined with --jobs', () => {
  const { status, stderr } = runCli(resolvePath('late-failure.test-support.ts'), '--seed', '1', '--jobs', '2')
  is(status, 2)
  match(stderr, "option '--seed <s>' cannot be used with option '--jobs <j>'")
})

test.run()
