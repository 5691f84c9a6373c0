// The machine for poison-entry.long.test.ts. A poison entry is a committed command that no replica can finish
// applying. Here, a negative input makes `recurse` overflow the stack and `loop` spin forever.

import { defineMachine } from '@quorate/core'

function countRecursively(steps: number): number {
  return steps === 0 ? 0 : 1 + countRecursively(steps - 1)
}

/**
 * Defines version 1 of the machine with the given input check, so that the test can play a developer who
 * fixes the bug without changing the version.
 */
export function defineSteps(isValid: (steps: number) => boolean) {
  return defineMachine({
    name: 'steps',
    version: 1,
    initial: () => ({ total: 0 }),
    reducers: {
      recurse(state, steps: number, ctx) {
        if (!isValid(steps)) throw ctx.rejection('bad-steps')
        state.total += countRecursively(steps)
      },

      loop(state, steps: number, ctx) {
        if (!isValid(steps)) throw ctx.rejection('bad-steps')
        for (let remaining = steps; remaining !== 0; remaining--) state.total += 1
      },
    },
  })
}

/** The buggy machine, which accepts any input. */
export const machine = defineSteps(() => true)
