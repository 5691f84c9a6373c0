// Runs a few seeds of the simulation. Use the command in simulation.ts to run more.

import { test } from 'uvu'
import { ok } from 'uvu/assert'
import play from './simulation.ts'

test('the lock service keeps its invariants under simulated faults', () => {
  const { events } = play({ seed: 1, seeds: 8 })
  ok((events['write confirmed'] ?? 0) > 100)
})

test.run()
