// `npm run simulate:services`: runs test/service-simulation. It takes the options of `quorate-simulate`,
// plus `--seeded-fault NAME`.

import { simulateFile } from '@quorate/testkit/internal/simulation'
import { bundleWithFault } from './simulate/faulty-bundle.ts'

const args = process.argv.slice(2)
const optionIndex = args.indexOf('--seeded-fault')
const hasFault = optionIndex !== -1
const fault = hasFault ? args[optionIndex + 1] : undefined
const remainingArgs = hasFault ? args.toSpliced(optionIndex, 2) : args

const bundle = await bundleWithFault('test/service-simulation/simulation.ts', fault)
process.exitCode = await simulateFile([bundle, ...remainingArgs])
