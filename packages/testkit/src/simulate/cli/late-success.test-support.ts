// A simulation whose only command is rejected with every seed except 2. Seed 4 expects that.

import { defineMachine, Rejection } from '@quorate/core'
import { simulate } from '../replicas/simulate.ts'

const gate = defineMachine({
  name: 'gate',
  version: 1,
  initial: () => ({}),
  reducers: {
    pass(_state, seed: number) {
      if (seed !== 2) throw new Rejection('closed', 'The gate is closed')
    },
  },
})

export default (seeds: { readonly seed: number; readonly seeds: number }) =>
  simulate(gate, {
    ...seeds,
    nodes: 3,
    steps: 100,
    neverSucceeds: seeds.seed === 4 ? ['pass'] : [],
    client: ({ submit }) => submit('pass', seeds.seed),
  })
