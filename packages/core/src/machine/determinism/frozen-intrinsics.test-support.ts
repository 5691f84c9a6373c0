// A program that applies some commands without the guard, and prints their results and the state's digest.

import { defineMachine } from '../define/define-machine.ts'
import { resultsOf, startGroup } from './unguarded.test-support.ts'

const machine = defineMachine({
  name: 'orders',
  version: 1,
  initial: () => ({ orders: new Map<string, Date>() }),
  reducers: {
    order(state, _, ctx) {
      // A logger would do this.
      void [Date.now(), Math.random()]

      state.orders.set(ctx.id(), new Date(ctx.timeOfDay))
      return state.orders.size
    },
  },
})

const group = startGroup(machine)
const results = resultsOf(group.applyCommands([['order'], ['order']]))
console.log(JSON.stringify([Object.isFrozen(Math), results, group.replicated.digest()]))
