// The machine of poison-entry.long.test.ts. A negative input is its poison.

import { defineMachine } from '@quorate/core'

const countDown = (from: number): number => (from === 0 ? 0 : 1 + countDown(from - 1))

/** @param accepts the check with which a developer repairs version 1 */
export const defineSteps = (accepts: (steps: number) => boolean) =>
  defineMachine({
    name: 'steps',
    version: 1,
    initial: () => ({ total: 0 }),
    reducers: {
      recurse(state, steps: number, ctx) {
        if (!accepts(steps)) throw ctx.rejection('bad-steps')
        state.total += countDown(steps)
      },
      loop(state, steps: number, ctx) {
        if (!accepts(steps)) throw ctx.rejection('bad-steps')
        for (let left = steps; left !== 0; left--) state.total += 1
      },
    },
  })

export const machine = defineSteps(() => true)
