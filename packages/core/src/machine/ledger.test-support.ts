// A fixture for tests of the replicated state. Its machine has a command for all that a reducer can do:
// change the state, use timers, events and randomness, reject its input, and break the rules in various ways.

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

  /** Values that the machine received from its context or from membership changes, for tests to inspect. */
  seen: unknown[]
}

function add(state: LedgerState, by: number): number {
  state.total += by
  return state.total
}

/** Reschedules itself forever, without a delay. */
function again(state: LedgerState, _: undefined, ctx: Context): void {
  state.total += 1
  ctx.schedule('again', { afterMs: 0 }, 'again')
}

/** Fails after it has changed the state. */
function crash(state: LedgerState): void {
  state.total = -1
  throw new TypeError('a bug')
}

/** `onMembership` throws a rejection when the view has this many members. */
const crowdSize = 5

export const machine = defineMachine({
  name: 'ledger',
  version: 1,
  initial: (): LedgerState => ({ total: 0, items: [], seen: [] }),
  timers: {
    add,
    again,
    crash,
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

    /** Changes the state, the timers and the events, and then rejects, so all of it must be rolled back. */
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

    /** Records the command's context. */
    look(state, _, ctx) {
      state.seen.push({ index: ctx.index, now: ctx.now, origin: ctx.origin?.incarnation ?? null })
    },

    /** Schedules `add` for the cluster time `at`. */
    later(_state, input: { key: string; at: number; by: number }, ctx) {
      ctx.schedule(input.key, { afterMs: input.at - ctx.now }, 'add', input.by)
    },

    /** Schedules any timer by its name, which need not exist. */
    call(_state, input: { at: number; command: string }, ctx: Context) {
      ctx.schedule('call', { afterMs: input.at - ctx.now }, input.command)
    },

    stop(_state, key: string, ctx) {
      ctx.cancel(key)
    },

    tell(_state, event: unknown, ctx) {
      ctx.emit(event)
    },

    crash,

    /** Leaks the context, so that a test can use it after the command has returned. */
    keep(_state, _, ctx) {
      kept = ctx
    },

    /** Returns a promise, although reducers must be synchronous. */
    wait() {
      return Promise.resolve(1)
    },

    echo(_state, input: unknown) {
      return input
    },

    /** Returns a result that cannot be encoded. */
    give() {
      return { list: [() => 1] }
    },
  },
  onMembership(state, change, ctx) {
    const listNodeids = (members: readonly { nodeid: number }[]) => members.map(({ nodeid }) => nodeid)
    state.seen.push({ joined: listNodeids(change.joined), left: listNodeids(change.left), at: ctx.index })
    if (change.members.length === crowdSize) throw new Rejection('crowd', 'too many')
  },
})

/** The incarnation of process 1. */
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
  submit(...batch: readonly Submitted[]): Applied {
    return this.applyCommands(batch, { lowest: 1, timeMs: this.replicated.timeMs })
  }

  /** Like `submit`, but returns each command's result, or the type of its outcome if it has no result. */
  results(...batch: readonly Submitted[]): unknown[] {
    return this.submit(...batch).outcomes.map((outcome) =>
      outcome.type === 'result' ? outcome.result : outcome.type,
    )
  }
}
