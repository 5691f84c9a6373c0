// A machine whose commands do everything that a command can do, and a replicated state that applies the
// commands of process 1.

import { Rejection } from '../errors.ts'
import { defineMachine } from './define/define-machine.ts'
import type { StateOf } from './define/machine.ts'
import type { Context } from './define/reducer-context.ts'
import { incarnation, process, type Submitted, view } from './machine.test-support.ts'
import type { Applied } from './state/replicated-state.ts'
import { TestGroup } from './test-group.test-support.ts'

export interface Item {
  n: number
}

export const frozenItem: Item = Object.freeze({ n: 0 })

/** The context that was last passed to the `keep` command. */
export let kept: Context | null = null

interface LedgerState {
  total: number
  items: Item[]
  seen: unknown[]
}

function add(state: LedgerState, by: number): number {
  state.total += by
  return state.total
}

function again(state: LedgerState, _: undefined, ctx: Context): void {
  state.total += 1
  ctx.schedule('again', { afterMs: 0 }, 'again')
}

export const machine = defineMachine({
  name: 'ledger',
  version: 1,
  initial: (): LedgerState => ({ total: 0, items: [], seen: [] }),
  timers: {
    add,
    again,
    crash(state) {
      state.total = -1
      throw new TypeError('a bug')
    },
  },
  reducers: {
    add,
    again,
    push(state, item: Item) {
      state.items.push(item)
      return state.items
    },
    raise(state, by: number) {
      for (const item of state.items) item.n += by
      return state.items[0]
    },
    pushFrozen(state) {
      state.items.push(frozenItem)
    },
    spoil(state, input: { code: string; by: number }, ctx) {
      state.total = -1
      for (const item of state.items) item.n = -1
      ctx.schedule('spoiled', { afterMs: 5000 }, 'add', 1000)
      ctx.cancel('later')
      ctx.emit('spoiled')
      throw new Rejection(input.code, 'spoiled it', { by: input.by })
    },
    draw(state, _, ctx) {
      const drawn = [ctx.random(), ctx.id()]
      state.seen.push(drawn)
      return drawn
    },
    look(state, _, ctx) {
      state.seen.push({ index: ctx.index, now: ctx.now, origin: ctx.origin?.incarnation ?? null })
    },
    later(_state, input: { key: string; at: number; by: number }, ctx) {
      ctx.schedule(input.key, { afterMs: input.at - ctx.now }, 'add', input.by)
    },
    call(_state, input: { at: number; command: string }, ctx: Context) {
      ctx.schedule('call', { afterMs: input.at - ctx.now }, input.command)
    },
    stop(_state, key: string, ctx) {
      ctx.cancel(key)
    },
    tell(_state, event: unknown, ctx) {
      ctx.emit(event)
    },
    crash(state) {
      state.total = -1
      throw new TypeError('a bug')
    },
    keep(_state, _, ctx) {
      kept = ctx
    },
    wait() {
      return Promise.resolve(1)
    },
    echo(_state, input: unknown) {
      return input
    },
    give() {
      return { list: [() => 1] }
    },
  },
  onMembership(state, change, ctx) {
    const listNodeids = (members: readonly { nodeid: number }[]) => members.map(({ nodeid }) => nodeid)
    state.seen.push({ joined: listNodeids(change.joined), left: listNodeids(change.left), at: ctx.index })
    if (change.members.length === 5) throw new Rejection('crowd', 'too many')
  },
})

export const one = incarnation(1)

/** A replicated state in which process 1 has a session. */
export class Ledger extends TestGroup<StateOf<typeof machine>> {
  constructor() {
    super(machine)
    this.apply(view({ participants: [process(1), process(2)] }))
  }

  get total(): number {
    return this.replicated.state.total
  }

  /** Applies the next commands of process 1. */
  submit(...sent: readonly Submitted[]): Applied {
    return this.applyCommands(sent, { lowest: 1, timeMs: this.replicated.timeMs })
  }

  results(...sent: readonly Submitted[]): unknown[] {
    return this.submit(...sent).outcomes.map((outcome) =>
      outcome.type === 'result' ? outcome.result : outcome.type,
    )
  }
}
