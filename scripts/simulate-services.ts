// Plays seeds of services/quorate/simulation. It takes the options of `quorate-simulate`, and
// `--seeded-fault NAME`.

import { simulateFile } from '@quorate/testkit/internal/simulation'
import { bundleWithFault } from './simulate/faulty-bundle.ts'

const args = process.argv.slice(2)
const place = args.indexOf('--seeded-fault')
const [, fault] = place === -1 ? [] : args.splice(place, 2)
process.exitCode = await simulateFile([
  await bundleWithFault('services/quorate/simulation/simulation.ts', fault),
  ...args,
])
