// The command line of `npm run simulate`: each mode prints one JSON object, and no argument is ignored.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { faultsWithoutTest } from './simulate/seeded-faults.ts'

const usageExitCode = 2

function simulateJson(...args: string[]): {
  readonly status: number | null
  readonly printed: Record<string, unknown>
} {
  const nodeArgs = [...process.execArgv, join(root, 'scripts/simulate.ts'), ...args, '--json']
  const { status, stdout } = spawnSync(process.execPath, nodeArgs, { cwd: root, encoding: 'utf8' })
  return { status, printed: JSON.parse(stdout) }
}

interface Shrunk {
  readonly plan: { readonly steps: readonly number[] }
  readonly violation: string
  readonly trace: readonly string[]
}

test('--seeds prints one JSON object', () => {
  const { status, printed } = simulateJson('--seeds', '2', '--steps', '200', '--jobs', '1')

  assert.is(status, 0)
  assert.is(printed['seeds'], 2)
})

test('--seed prints one JSON object, which includes the trace on request', () => {
  const { status, printed } = simulateJson('--seed', '3', '--steps', '200', '--trace')

  assert.is(status, 0)
  assert.is(printed['seed'], 3)
  assert.is(printed['violation'], null)
  assert.is((printed['trace'] as string[]).length, 200)
})

test('a failing seed prints one JSON object, with a shrunk run that also fails', () => {
  const args = ['--fault', 'commit-on-own-delivery', '--nodes', '3', '--steps', '300']
  const { violations } = simulateJson('--seeds', '60', ...args).printed as { violations: { seed: number }[] }

  const { status, printed } = simulateJson('--seed', String(violations[0]?.seed), ...args)
  assert.is(status, 1)
  assert.type(printed['violation'], 'string')

  const shrunk = printed['shrunk'] as Shrunk
  assert.ok(shrunk.plan.steps.length < 300)
  assert.type(shrunk.violation, 'string')
  assert.equal(shrunk.trace, [])
})

test('--seeded-faults, which adds bugs on purpose, prints one JSON object', () => {
  const { status, printed } = simulateJson('--seeded-faults', 'commit-on-own-delivery', '--jobs', '1')

  assert.is(status, 0)

  const [first] = printed['faults'] as Record<string, unknown>[]
  assert.is(first?.['fault'], 'commit-on-own-delivery')
  assert.is(first?.['shownBy'], 'seed')
  assert.equal(printed['missed'], [])
})

test('every seeded fault without a test is caught by a seed', () => {
  const { status, printed } = simulateJson('--seeded-faults', ...faultsWithoutTest)
  assert.equal([status, printed['missed']], [0, []])
})

for (const [args, advice] of [
  [['--seeds', '2', '--trace'], 'Name its seed: --seed X --trace'],
  [['--policy', 'votequorum', '--no-disks'], 'use --policy majority'],
  [['--seed', '3', '--seeds', '2'], "cannot be used with option '--seeds <n>'"],
  [['--seeded-faults', '--nodes', '3'], "cannot be used with option '--nodes <n>'"],
  [['--nodes', '4'], 'Allowed choices are 1, 2, 3, 5, 7'],
] as const) {
  test(`${args.join(' ')} is rejected with a hint`, () => {
    const nodeArgs = [...process.execArgv, join(root, 'scripts/simulate.ts'), ...args]

    const { status, stderr } = spawnSync(process.execPath, nodeArgs, { cwd: root, encoding: 'utf8' })

    assert.is(status, usageExitCode)
    assert.match(stderr, advice)
  })
}

test.run()
