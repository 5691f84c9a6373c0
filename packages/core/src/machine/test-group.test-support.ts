// The test harness for the replicated state. Test files subclass it to add shorthands for their own machine.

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

/** Stands in for the protocol: numbers and applies entries and commands. The first entry must be a VIEW. */
export class TestGroup<State = unknown> {
  replicated: ReplicatedState<State>
  readonly #machine: Machine<State>

  /** The next sequence number of each process. */
  readonly #nextSequenceNumbers = new Map<number, number>()

  constructor(
    machine: Machine<State>,
    { State: StateClass = ReplicatedState, ...options }: TestGroupOptions = {},
  ) {
    this.#machine = machine
    this.replicated = new StateClass(machine, options)
  }

  /** Applies the next entry, on the replica of process `self`. */
  apply(body: EntryBody, self = 1): Applied {
    return this.replicated.apply(this.replicated.index + 1, body, incarnation(self))
  }

  /** Applies a process's next commands as one entry. By default, the process has all earlier outcomes. */
  applyCommands(batch: readonly Submitted[], parts: Omit<CommandParts, 'first'> = {}): Applied {
    const { origin = 1 } = parts
    const first = this.#nextSequenceNumbers.get(origin) ?? 1
    const applied = this.apply(commands(batch, { first, lowest: first, ...parts }), origin)
    this.#nextSequenceNumbers.set(origin, first + batch.length)
    return applied
  }

  /** Simulates a restart, by replacing the state with a copy that is restored from its snapshot. */
  restart(): void {
    this.replicated = this.#restoreAndCheckCopy()
  }

  /** Checks that a replica that continues from a snapshot has the same state, and the same next timer. */
  checkSnapshot(): void {
    is(this.#restoreAndCheckCopy().nextTimerMs, this.replicated.nextTimerMs)
  }

  #restoreAndCheckCopy(): ReplicatedState<State> {
    const copy = new ReplicatedState(this.#machine)
    copy.restore(this.replicated.snapshot())

    is(copy.digest(), this.replicated.digest())
    return copy
  }
}
