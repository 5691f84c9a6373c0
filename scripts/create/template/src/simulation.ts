// Plays the service on three simulated nodes, with crashes, partitions and lost responses. The tests play a
// few seeds. `npx quorate-simulate src/simulation.ts` plays many.

import { type SimulatedCaller, simulateService } from '@quorate/testkit/service'
import { service } from './service.ts'

const caller: SimulatedCaller<typeof service> = {
  act: ({ client, random }) => client.submit.add(random.below(11) - 5),
}

export default ({ seed }: { seed: number }) =>
  simulateService(service, {
    seed,
    callers: { ann: caller, bob: caller },
    invariant: ({ value }) => value < 0 && `The value is ${value}`,
  })
