// A replicated counter that a client can reserve for a limited time, so that only this client can add to it.
// Shows commands, a rejection, an event and a timer.

import { declareEvents, defineMachine } from '@quorate/core'

export interface Counter {
  readonly value: number
  /** The only client that can add at the moment, or `null` if all can. */
  readonly holder: string | null
}

export const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: (): Counter => ({ value: 0, holder: null }),
  events: declareEvents<{ released: string | null }>(),
  rejections: ['held'],
  timers: {
    release(state, _, ctx) {
      ctx.emit({ released: state.holder })
      state.holder = null
    },
  },
  reducers: {
    add(state, input: { readonly who: string; readonly by: number }, ctx) {
      const { who, by } = input
      if (state.holder !== null && state.holder !== who)
        throw ctx.rejection('held', `${state.holder} holds the counter`, { holder: state.holder })
      state.value += by
      return state.value
    },
    /** Reserves the counter for `who`, for `milliseconds` of cluster time. */
    hold(state, input: { readonly who: string; readonly milliseconds: number }, ctx) {
      if (state.holder !== null) throw ctx.rejection('held', `${state.holder} holds the counter`)
      state.holder = input.who
      ctx.schedule('hold', { afterMs: input.milliseconds }, 'release')
    },
  },
})
