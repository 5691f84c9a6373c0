// Plays a few seeds of the simulation. The command in simulation.ts plays many.

import { test } from 'uvu'
import { ok } from 'uvu/assert'
import { isSample } from '../../../test/support/sample.ts'
import play from './simulation.ts'

test('the lock service keeps its invariants under simulated faults', () => {
  const seeds = isSample ? 2 : 8
  const { events } = play({ seed: 1, seeds })
  ok((events['write confirmed'] ?? 0) > 12.5 * seeds)
})

test.run()
