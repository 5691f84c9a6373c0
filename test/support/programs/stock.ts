// A machine that tests pass to the `quorate` CLI by its file name.

import { defineMachine, Table } from '@quorate/core'

export const stock = defineMachine({
  name: 'stock',
  version: 1,
  initial: () => ({ items: new Table<number>() }),
  reducers: {
    put(state, { name, count }: { readonly name: string; readonly count: number }) {
      state.items.set(name, count)
      return state.items.size
    },
  },
})
