// Plays a few seeds, and only one in a sample. `npm run simulate:services` plays many.

import { runSimulation } from '@quorate/testkit'
import { test } from 'uvu'
import { ok } from 'uvu/assert'
import { isSample } from '../../../test/support/sample.ts'

const file = new URL('simulation.ts', import.meta.url)

test('the clients of all services keep their promises under simulated faults', async () => {
  // Seed 4 plays only the locks, and no upgrade.
  const { events } = await runSimulation(file, isSample ? { seed: 4 } : { seed: 1, seeds: 8 })
  ok(events['lock held'] && (isSample || events['run succeeded']), `${Object.keys(events)}`)
})

test.run()
