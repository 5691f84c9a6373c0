// The harness for tests of the replicated state. A test file extends it with the steps of its own topic.

import { is } from 'uvu/assert'
import type { EntryBody } from '../model/entry.ts'
import type { Machine } from './define/machine.ts'
import type { HistoryLog } from './history/history-log.ts'
import { type CommandParts, commands, incarnation, type Submitted } from './machine.test-support.ts'
import { type Applied, ReplicatedState } from './state/replicated-state.ts'

interface TestGroupOptions {
  /** The class under test, which may have a seeded fault. */
  readonly State?: typeof ReplicatedState

  readonly guard?: boolean
  readonly history?: HistoryLog
}

/**
 * Stands in for the protocol: numbers entries and commands, and applies them. The first entry must be a VIEW.
 */
export class TestGroup<State = unknown> {
  replicated: ReplicatedState<State>
  readonly #machine: Machine<State>

  /** Number of the next command of each process. */
  readonly #next = new Map<number, number>()

  constructor(machine: Machine<State>, { State = ReplicatedState, ...options }: TestGroupOptions = {}) {
    this.#machine = machine
    this.replicated = new State(machine, options)
  }

  /** Applies the next entry, as process `own` does. */
  apply(body: EntryBody, own = 1): Applied {
    return this.replicated.apply(this.replicated.index + 1, body, incarnation(own))
  }

  /**
   * Applies the next commands of a process as one entry. By default, the process has received all earlier
   * outcomes.
   */
  applyCommands(sent: readonly Submitted[], parts: Omit<CommandParts, 'first'> = {}): Applied {
    const { origin = 1 } = parts
    const first = this.#next.get(origin) ?? 1
    const applied = this.apply(commands(sent, { first, lowest: first, ...parts }), origin)
    this.#next.set(origin, first + sent.length)
    return applied
  }

  /** Continues with a new state, which is restored from a snapshot. */
  restart(): void {
    this.replicated = this.#restoreCopy()
  }

  /** Checks that a replica that continues from a snapshot has the same state, and the same next timer. */
  checkSnapshot(): void {
    is(this.#restoreCopy().nextTimerMs, this.replicated.nextTimerMs)
  }

  #restoreCopy(): ReplicatedState<State> {
    const copy = new ReplicatedState(this.#machine)
    copy.restore(this.replicated.snapshot())

    is(copy.digest(), this.replicated.digest())
    return copy
  }
}
