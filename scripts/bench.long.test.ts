// Calls of `npm run bench` that measure nothing.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { clusterUnavailable } from '@quorate/testkit'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'

function bench(...arguments_: string[]) {
  return benchWith({}, ...arguments_)
}

function benchWith(env: NodeJS.ProcessEnv, ...arguments_: string[]) {
  const all = [...process.execArgv, join(root, 'scripts/bench.ts'), ...arguments_]
  return spawnSync(process.execPath, all, { cwd: root, encoding: 'utf8', env: { ...process.env, ...env } })
}

test('an unknown bench is refused with a list of all benches', () => {
  const { status, stderr, stdout } = bench('no-such-bench')

  is(status, 2)
  match(stderr, 'Name one benchmark: ')
  is(stdout, '')
})

test('an unknown option is refused', () => {
  const { status, stderr } = bench('--quik')
  is(status, 2)
  match(stderr, "unknown option '--quik'")
})

for (const [arguments_, message] of [
  [['memory', '--minutes=0'], 'It must be a number above 0.'],
  [['core', '--minutes=1'], 'The benchmark "core" measures as long as it needs'],
  [['compare', '--only', 'raed'], 'has no part "raed"'],
] as const) {
  test(`${arguments_.join(' ')} is refused before anything is measured`, () => {
    const { status, stderr, stdout } = bench(...arguments_)

    is(status, 2)
    match(stderr, message)
    is(stdout, '')
  })
}

// The storage bench checks for a cluster first. Without one, it would print a different error.
if (clusterUnavailable() === null) {
  test('a bench that cannot run on this host says why, without a stack trace', () => {
    const { status, stderr } = benchWith({ TMPDIR: '/dev/shm', TSX_DISABLE_CACHE: '1' }, 'storage')
    is(status, 1)
    match(stderr, /^\S+ is in memory \(tmpfs\), but this benchmark measures syncs\. Set TMPDIR .+\n$/)
  })
}

test('--list describes every bench', () => {
  const { status, stdout } = bench('--list')
  is(status, 0)
  for (const name of ['core', 'memory', 'replica', 'transport']) {
    match(stdout, new RegExp(`^${name}: .+`, 'm'))
  }
})

test('--help succeeds', () => {
  const { status, stdout } = bench('--help')
  is(status, 0)
  match(stdout, '--check')
})

test.run()
