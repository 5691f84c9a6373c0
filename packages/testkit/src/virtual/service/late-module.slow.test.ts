// Libraries and users' code may load modules in the middle of a simulation. tsx then waits for its compiler's
// thread and draws random numbers, unless it has the result in its cache.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { runSimulation } from '../../simulate/cli/run-simulation.ts'

const simulation = new URL('late-module.test-support.ts', import.meta.url)

for (const file of ['amount.mts', 'amount.cts']) {
  test(`a seed plays the same run whether or not ${file} must be compiled on the way`, async () => {
    // The path is new, so no cache has the module yet.
    const path = join(temporaryFolder('late-module'), file)
    writeFileSync(path, 'export const amount: number = 2\n')
    process.env['LATE_MODULE'] = path

    const compiled = await runSimulation(simulation, { seeds: 1, shrinkMs: 0 })
    const cached = await runSimulation(simulation, { seeds: 1, shrinkMs: 0 })

    equal(compiled, cached)
  })
}

test.after(() => {
  delete process.env['LATE_MODULE']
})

test.run()
