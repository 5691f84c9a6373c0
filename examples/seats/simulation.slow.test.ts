import { runSimulation } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, match, ok } from 'uvu/assert'
import play from './simulation.ts'

const file = new URL('simulation.ts', import.meta.url)

test('a seed produces the same run, regardless of earlier runs in its process', async () => {
  const first = await runSimulation(file, { seed: 1 })
  const second = await runSimulation(file, { seed: 2 })

  const both = await runSimulation(file, { seeds: 2 })

  ok(both.events['fault crash'] && both.commands['buy']?.succeeded)
  equal(both.steps, first.steps + second.steps)
})

test("a simulation does not replace the timers of the test runner's process", async () => {
  match(await play({ seed: 1 }).then(String, String), 'needs its own process')
})

test.run()
