// Runs a few seeds. Use `npm run simulate:services` to run more.

import { runSimulation } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'

const file = new URL('simulation.ts', import.meta.url)

test('the clients of all services keep their guarantees under simulated faults', async () => {
  const { events } = await runSimulation(file, { seed: 1, seeds: 8 })
  ok(events['lock held'] && events['run succeeded'], `${Object.keys(events)}`)
})

test('a change of the voters waits for a lagging node that a round has left out', async () => {
  const { events } = await runSimulation(file, { seed: 20273878 })
  ok(events['fault voters'], `${Object.keys(events)}`)
})

test('the workloads exercise every operation that operations.ts does not exempt', async () => {
  const { neverRan } = await runSimulation(new URL('complete.test-support.ts', import.meta.url))
  equal(
    neverRan?.filter((name) => name.startsWith('/')),
    [],
  )

  // These commands have no operation of the same name.
  const indirect = ['locks/forceReleaseByToken', 'store/grant', 'store/keepAlive', 'store/revoke']
  equal(
    indirect.filter((name) => neverRan?.includes(`command ${name}`)),
    [],
  )
})

// Sessions have random ids, which decide the order of their rows and timers.
test('a seed produces the same entries and times whether it runs alone or after another seed', async () => {
  const replay = new URL('replay.test-support.ts', import.meta.url)

  const { events } = await runSimulation(replay, { seeds: 2 })

  // Both runs play the same seed and name an event after their digest, so equal digests leave one name.
  is(Object.keys(events).filter((name) => name.startsWith('digest')).length, 1)
})

test.run()
