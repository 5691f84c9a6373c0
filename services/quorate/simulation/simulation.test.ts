// Plays a few seeds. `npm run simulate:services` plays many.

import { runSimulation } from '@quorate/testkit'
import { test } from 'uvu'
import { ok } from 'uvu/assert'
import { isSample } from '../../../test/support/sample.ts'

const file = new URL('simulation.ts', import.meta.url)

test('the clients of all services keep their promises under simulated faults', async () => {
  // Seed 5 plays the locks, and seed 6 the jobs.
  const { events } = await runSimulation(file, isSample ? { seed: 5, seeds: 2 } : { seed: 1, seeds: 8 })
  ok(events['lock held'] && events['run succeeded'], `${Object.keys(events)}`)
})

test.run()
