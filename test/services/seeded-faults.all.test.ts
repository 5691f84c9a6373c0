// The simulation of the services detects each of their seeded faults. scenarios.slow.test.ts passes without
// the faults.

import { spawnSync } from 'node:child_process'
import { runSimulation } from '@quorate/testkit'
import { test } from 'uvu'
import { match } from 'uvu/assert'
import { bundleWithFault } from '../../scripts/simulate/faulty-bundle.ts'
import { plantedBugs } from '../service-simulation/planted-bugs.ts'
import { seededFaults } from '../service-simulation/seeded-faults.ts'

/**
 * Runs a scenario and prints its error. Only a failed check, call or client assertion counts as a detection.
 * Any other error means that the fault or the scenario is broken.
 */
const scenarioScript = `
  const { scenarios } = await import(process.argv[1])
  const [[, scenario], other] = Object.entries(scenarios).filter(([name]) => name.startsWith(process.argv[2]))
  if (other) throw new Error('A second scenario has this name: ' + other[0])
  console.log(await scenario().then(() => 'The scenario passes', String))`

for (const [name, { scenario }] of Object.entries(seededFaults)) {
  test(`the simulation detects ${name}`, async () => {
    const file = await bundleWithFault('test/service-simulation/scenarios.ts', name)

    const { stdout, stderr } = spawnSync(
      process.execPath,
      ['--input-type=module', '--eval', scenarioScript, file, scenario],
      { encoding: 'utf8' },
    )

    match(stdout, /^(AssertionError|ServiceError|Error: Not within|Error: This is a bug)/, stdout + stderr)
  })
}

for (const [name, { report }] of Object.entries(plantedBugs)) {
  test(`random seeds detect ${name}`, async () => {
    const file = await bundleWithFault('test/service-simulation/simulation.ts', name)
    match(await runSimulation(file, { seeds: 100, shrinkMs: 0 }).then(() => 'All seeds pass', String), report)
  })
}

test.run()
