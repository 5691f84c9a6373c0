// Tests simulated runs of the protocol.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { playProtocol } from './protocol-run.ts'

/** `npm run simulate` plays more seeds. */
const seeds = process.env['QUORATE_TEST_ALL'] === '1' ? 120 : 30
const steps = 800

test(`${seeds} seeds violate no invariant`, () => {
  for (let seed = 1; seed <= seeds; seed++) {
    const { violation } = playProtocol({ seed, steps })
    assert.is(violation, undefined, `npm run simulate -- --seed ${seed} --steps ${steps} --trace`)
  }
})

test('no invariant is violated if a node that once had a wrong configuration is the first to commit an entry', () => {
  assert.is(playProtocol({ seed: 8000124 }).violation, undefined)
})

test('with votequorum, a group may wait if it re-forms before a rolled-back voter has caught up', () => {
  assert.is(playProtocol({ seed: 20283383 }).violation, undefined)
})

test('a seed always gives the same run', () => {
  for (let seed = 1; seed <= 3; seed++) {
    const first = playProtocol({ seed })
    const second = playProtocol({ seed })

    assert.is(second.digest, first.digest, `Seed ${seed}`)
    assert.is(second.steps, first.steps)
  }
})

test.run()
