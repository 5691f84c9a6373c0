// Tests the command line of `npm run bench`, without running a benchmark.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { clusterUnavailable } from '@quorate/testkit'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'

const usageExitCode = 2

function bench(...args: string[]) {
  return benchWithEnv({}, ...args)
}

function benchWithEnv(env: NodeJS.ProcessEnv, ...args: string[]) {
  const nodeArgs = [...process.execArgv, join(root, 'scripts/bench.ts'), ...args]
  return spawnSync(process.execPath, nodeArgs, {
    cwd: root,
    encoding: 'utf8',
    env: { ...process.env, ...env },
  })
}

test('an unknown benchmark is rejected with a list of all benchmarks', () => {
  const { status, stderr, stdout } = bench('no-such-bench')

  is(status, usageExitCode)
  match(stderr, 'Name one benchmark: ')
  is(stdout, '')
})

test('an unknown option is rejected', () => {
  const { status, stderr } = bench('--quik')

  is(status, usageExitCode)
  match(stderr, "unknown option '--quik'")
})

for (const [args, message] of [
  [['memory', '--minutes=0'], 'It must be a number above 0.'],
  [['tables', '--minutes=1'], 'The benchmark "tables" measures as long as it needs'],
  [['compare', '--only', 'raed'], 'has no part "raed"'],
  [['tables', '--report', '--quick'], 'cannot be used with'],
] as const) {
  test(`${args.join(' ')} is rejected before anything is measured`, () => {
    const { status, stderr, stdout } = bench(...args)

    is(status, usageExitCode)
    match(stderr, message)
    is(stdout, '')
  })
}

// The storage benchmark checks for a cluster first. Without one, it would print a different error.
if (clusterUnavailable() === null) {
  test('a benchmark that cannot run on this host says why, without a stack trace', () => {
    const { status, stderr } = benchWithEnv({ TMPDIR: '/dev/shm', TSX_DISABLE_CACHE: '1' }, 'storage')

    is(status, 1)
    match(stderr, /^\S+ is in memory \(tmpfs\), but this benchmark measures syncs\. Set TMPDIR .+\n$/)
  })
}

test('--list describes every benchmark', () => {
  const { status, stdout } = bench('--list')

  is(status, 0)
  for (const name of ['memory', 'replica', 'tables', 'transport']) {
    match(stdout, new RegExp(`^${name}: .+`, 'm'))
  }
})

test('--help succeeds', () => {
  const { status, stdout } = bench('--help')

  is(status, 0)
  match(stdout, '--check')
})

test.run()
