// Holds the application's part of the replicated state, and calls the reducers and other machine functions
// that change it. For each entry, `ReplicatedState` (../state/replicated-state.ts) passes the commands to
// `apply`, which runs their reducers on an immer draft, checks the result and makes it the new state. A
// function that throws has its changes undone, so a rejected or failed command leaves the state as it was.
// States are always frozen, even in production, because otherwise readers could modify them and
// `Object.isFrozen` could give different results on different replicas.
//
// Creating and finishing a draft takes several times as long as a small command, so consecutive commands
// share a draft. This has three consequences:
//
// - When a command is rejected or fails, the whole draft is discarded, and the commands before it run again
//   on a new one. The state's tables are not covered by the draft, so their changes are recorded in a journal
//   and rolled back.
// - Once a command has put an object into the draft, the next command gets a new draft. Otherwise immer would
//   let that command modify the object itself rather than a copy, and the change would show up wherever else
//   the state or the application refers to the object.
// - A draft stays open when the replica pauses at the end of its time slice, so that the timing of these
//   pauses has no effect on which commands share a draft.

import { freeze, isDraftable } from 'immer'
import { QuorateError, Rejection } from '../../errors.ts'
import { fingerprintOf } from '../data/fingerprint.ts'
import { estimateBytes, estimateGrowth } from '../data/size.ts'
import type { Machine } from '../define/machine.ts'
import { isReservedCode } from '../define/rejections.ts'
import type { ResetSetting } from '../define/settings/schema.ts'
import { failOnViolation, isGuarded } from '../determinism/guard.ts'
import { forbidWrites, registerMutables } from '../determinism/mutable-values.ts'
import type { MembershipChange } from '../state/sessions.ts'
import { StateTables } from '../tables/state-tables.ts'
import type { TableTree } from '../tables/table-tree.ts'
import type { CommandSource } from './commands.ts'
import type { EntryContext } from './context.ts'
import { createImmer } from './drafts.ts'
import { isDeterministic, type Phase, readable } from './machine-failure.ts'
import type { MachineFunctions, ReducerFunction } from './machine-functions.ts'
import { ownCommands } from './own-commands.ts'
import type { Pacer, Steps } from './pacer.ts'
import {
  type CommandResponse,
  failedResponse,
  notCalled,
  RejectedResponse,
  rejectedResponse,
  resultResponse,
} from './responses.ts'
import { canServeAnotherCommand, checkDraft, checkState, peekState } from './state-check.ts'

const immer = createImmer({ autoFreeze: true })

/** Bytes of commands after which the fingerprint is updated. One such update takes up to 10 ms. */
const newBytesMax = 4 * 1024 * 1024

interface Batch {
  readonly commands: CommandSource
  readonly context: EntryContext
  readonly pacer: Pacer
  readonly responses: CommandResponse[]
}

/** The read-only view of the application's state that readers, snapshots and digests use. */
export type ReadableApplication = Pick<ApplicationState, 'state' | 'save' | 'fingerprint'>

export class ApplicationState {
  /** The version of the machine to which the state belongs. */
  #machine: Machine
  readonly #tables: StateTables
  #state: object = Object.freeze({})
  /** The state and its machine as of the last `finalize`, to which `rollback` returns. */
  #final: object = this.#state
  #finalMachine: Machine
  #newBytes = 0
  /** Estimated size of `#final` in bytes, excluding its tables. */
  #finalBytes = estimateBytes(this.#final)
  /** The tables of `#state`. */
  #trees: readonly TableTree[] = []

  /** The state is empty until `begin`, `restore` or `migrateFrom` fills it. */
  constructor(machine: Machine) {
    this.#machine = this.#finalMachine = machine
    this.#tables = new StateTables(machine.functions.hasParts)
  }

  get functions(): MachineFunctions {
    return this.#machine.functions
  }

  /** The state as readers see it. It is frozen, and later commands do not change its tables. */
  get state(): unknown {
    return this.#tables.readable(this.#state)
  }

  /**
   * Estimated size in bytes. Changes to tables count immediately, and other changes only after the next
   * `finalize`.
   */
  get bytes(): number {
    let bytes = this.#finalBytes
    for (const tree of this.#trees) bytes += tree.bytes
    return bytes
  }

  begin(machine: Machine): void {
    this.#checkAndReplace(this.#tables.adopt(machine.functions.initial(), 'The initial state'))
    this.#machine = machine
  }

  /**
   * Runs the commands in order and returns one response for each. A rejected or failed command changes
   * nothing.
   *
   * @throws an error that other replicas might not get (see `isDeterministic`). The caller must then
   * `rollback`
   */
  *apply(commands: CommandSource, context: EntryContext, pacer: Pacer): Steps<readonly CommandResponse[]> {
    const batch: Batch = { commands, context, pacer, responses: [] }
    for (let place = 0; place < commands.count; ) {
      place = yield* this.#applyWithOneDraft(batch, place, commands.count)
      if (batch.responses[place - 1] instanceof RejectedResponse) commands.noteRejection?.(place - 1)
    }
    // The source may drop its remaining commands after a rejection. Some of them may already have run once
    // and been undone, so their leftover responses are cut off.
    batch.responses.length = commands.count
    return batch.responses
  }

  /**
   * Calls each `onMembership` handler. If one throws, its changes are undone and `context` records the
   * failure.
   */
  *changeMembership(change: MembershipChange, context: EntryContext, pacer: Pacer): Steps<void> {
    for (const [place, onMembership] of this.functions.onMembership.entries()) {
      if (pacer.mustPause()) yield
      pacer.startCall('membership', 'onMembership', place)
      const undo = this.#mark(context)
      try {
        this.#accept(this.#changeMembership(place, context, (draft) => onMembership(draft, change, context)))
      } catch (thrown) {
        context.fail(undo(thrown))
      }
    }
  }

  /**
   * Must be called when the determinism guard starts, so that it watches the dates and byte arrays in the
   * state.
   */
  startGuard(): void {
    registerMutables(this.#state)
  }

  /** Fills this empty state by migrating `old`, the state of the previous version as readers see it. */
  migrateFrom(old: unknown, context: EntryContext, report: (reset: ResetSetting) => void): void {
    const { migrate = () => old, carrySettings } = this.functions
    // One entry can run several migrations. Using the version as the call's index gives each of them
    // different random numbers.
    context.beginCall(this.#machine.version, 'migrate')
    const migrated = this.#guarded(() => carrySettings(old, migrate(old, context), report), true)
    context.endCall()
    checkIsState(migrated)
    this.#checkAndReplace(this.#indexed(this.#tables.adopt(migrated, 'The migrated state'), this.#machine))
  }

  /** Returns the indexes that `initial` defines, such as `jobs.status`. */
  listIndexes(): readonly string[] {
    return this.#tables.listIndexes(this.functions.initial())
  }

  /** Undoes all changes since the last `finalize`. */
  rollback(): void {
    this.#state = this.#final
    this.#trees = this.#tables.listTrees(this.#state)
    this.#machine = this.#finalMachine
    this.#tables.journal.rollback()
  }

  finalize(): void {
    this.#finalBytes += estimateGrowth(this.#state, this.#final)
    this.#final = this.#state
    this.#finalMachine = this.#machine
    this.#tables.finalize()
  }

  /** Returns the state in a form that `ChunkEncoder` can encode. */
  save(): unknown {
    return this.#tables.save(this.#state)
  }

  /** Returns the current state in a form that later changes do not affect. */
  checkpoint(): ReadableApplication {
    const { state } = this
    const saved = this.save()
    return { state, save: () => saved, fingerprint: () => fingerprintOf(state) }
  }

  /** @param saved a state of `machine`, as returned by `save`. No other code may keep using it */
  restore(saved: unknown, machine: Machine): void {
    const restored = this.#tables.restore(saved)
    this.#replace(this.#indexed(restored, machine))
    this.#machine = machine
  }

  /** Updates the fingerprint after every few megabytes of commands, so that no single update takes long. */
  noteApplied(bytes: number): void {
    this.#newBytes += bytes
    if (this.#newBytes < newBytesMax) return
    this.#newBytes = 0
    this.fingerprint()
  }

  fingerprint(): number {
    return fingerprintOf(this.#state)
  }

  /**
   * Applies as many commands from `start` on as can share one draft, and returns the position of the next
   * command.
   */
  *#applyWithOneDraft(batch: Batch, start: number, end: number): Steps<number> {
    let place = start
    let haveAllRun = false
    const undo = this.#mark(batch.context)
    try {
      const draft = immer.createDraft(this.#state)
      do {
        if (batch.pacer.mustPause()) yield
        batch.responses[place] = this.#run(draft, place, batch)
      } while (++place < end && canServeAnotherCommand(draft))
      haveAllRun = true
      this.#accept(finish(draft))
    } catch (thrown) {
      const error = undo(thrown)
      if (!haveAllRun) return yield* this.#applyWithout(batch, start, place, error)
      // Every reducer returned, but the resulting state is invalid. If only one command ran, it is the
      // culprit.
      if (place === start + 1) return yield* this.#applyWithout(batch, start, start, error)
      // Otherwise, apply the commands one at a time to find out which one is at fault.
      for (let each = start; each < place; each++) yield* this.#applyWithOneDraft(batch, each, each + 1)
    }
    return place
  }

  /**
   * Records the error response for the command at `failed`, and reapplies the commands from `start` up to it,
   * whose changes were discarded with the shared draft. Returns the position of the next command to run.
   */
  *#applyWithout(batch: Batch, start: number, failed: number, error: unknown): Steps<number> {
    const { failures } = batch.context
    const failuresBefore = failures.length
    batch.responses[failed] = this.#responseTo(error, batch)
    const ownFailures = failures.length - failuresBefore
    for (let each = start; each < failed; ) each = yield* this.#applyWithOneDraft(batch, each, failed)
    if (failures.length === failuresBefore + ownFailures) return failed + 1
    // One of the earlier commands has now failed too, because the state that it produced is invalid. The
    // command at `failed` had seen that state, so forget its failure and let it run again.
    failures.splice(failuresBefore, ownFailures)
    return failed
  }

  /**
   * Sets a savepoint, and returns an error handler that undoes all changes made since and returns the error.
   * If other replicas might not get the same error, the handler rethrows it instead.
   */
  #mark(context: EntryContext): (thrown: unknown) => unknown {
    const rollback = context.mark()
    const { journal } = this.#tables
    const { changeCount } = journal
    return (thrown) => {
      const error = readable(thrown)
      if (!isDeterministic(error)) throw error
      rollback()
      journal.rollback(changeCount)
      return error
    }
  }

  #responseTo(error: unknown, { commands, context }: Batch): CommandResponse {
    let failure = error
    if (isExpectedRejection(error, context)) {
      try {
        return rejectedResponse(error, String(commands.name))
      } catch (unserializable) {
        failure = unserializable
      }
    }
    context.fail(failure)
    return failedResponse
  }

  #run(draft: object, place: number, { commands, context, pacer }: Batch): CommandResponse {
    commands.read(place)
    const { name } = commands
    if (name === null) return notCalled
    pacer.startCall(context.phase, name, place)
    context.beginCall(place, name, commands)
    const reducer = this.#reducer(name, context.phase)
    if (reducer === undefined) throw unknownReducer(name, this.#machine, context)
    const checkGrowth =
      !context.mayGrow && context.isMemoryFull
        ? this.#forbidGrowth(draft, context, commands.freedBytes)
        : null
    const response = resultResponse(
      this.#guarded(() => reducer(draft, commands.input, context)),
      name,
    )
    context.checkCounts(Boolean(commands.freedBytes))
    checkGrowth?.()
    context.endCall()
    return response
  }

  /**
   * Measures the state before a command or timer runs, and returns a check that rejects the call if the state
   * has grown since (R10.11).
   */
  #forbidGrowth(draft: object, context: EntryContext, freedBytes = 0): () => void {
    const measure = (): number => {
      // `peekState` also validates the draft, because only a valid state can be measured.
      const state = peekState(draft, this.#state, this.functions.hasParts)
      return context.bytes + estimateGrowth(state, this.#state)
    }
    const before = measure() + freedBytes
    return () => {
      if (!context.mayGrow && measure() > before) {
        throw new Rejection(
          'memory-full',
          'The memory of the group is full (limits.stateBytesMax), and this command would add data. Delete data first, or give the nodes a larger heap. If the command has an idempotency key, a retry needs a new one',
        )
      }
    }
  }

  #reducer(name: string, phase: Phase): ReducerFunction | undefined {
    const { reducers, timers, effects } = this.functions
    if (phase === 'timers') return timers.get(name)
    return phase === 'effects' ? effects.get(name) : (reducers.get(name) ?? ownCommands.get(name))
  }

  #changeMembership(place: number, context: EntryContext, change: (draft: object) => void): object {
    const draft = immer.createDraft(this.#state)
    context.beginCall(place, 'onMembership')
    this.#guarded(() => change(draft))
    context.endCall()
    return finish(draft)
  }

  #guarded<T>(run: () => T, mayMakeTables = false): T {
    const journaled = () => this.#tables.journal.run(run, mayMakeTables)
    return isGuarded() ? failOnViolation(() => forbidWrites(journaled)) : journaled()
  }

  /** Validates the state that commands or `onMembership` produced, and makes it the current state. */
  #accept(state: object): void {
    this.#tables.checkPlaces(state, this.#state)
    checkState(state, this.#state, this.functions.hasParts)
    this.#state = state
  }

  /** Adds the indexes that `initial` defines, so that migrated and restored states have the same ones. */
  #indexed<State>(state: State, { functions }: Machine): State {
    return this.#tables.isEmpty ? state : this.#tables.indexLike(functions.initial(), state)
  }

  /**
   * Validates and installs a state from `initial` or `migrate`. Restored states skip the validation, because
   * they passed it before their snapshot was taken.
   */
  #checkAndReplace(state: unknown): void {
    checkState(state, {}, this.functions.hasParts)
    this.#replace(state)
  }

  #replace(state: unknown): void {
    checkIsState(state)
    this.#state = freeze(state as object, true)
    this.#trees = this.#tables.listTrees(this.#state)
    if (isGuarded()) registerMutables(this.#state)
  }
}

/** @throws {QuorateError} `BadOption`: `initial` or `migrate` returned something that cannot be a state */
export function checkIsState(state: unknown): void {
  if (!isDraftable(state)) {
    throw new QuorateError('BadOption', `A state must be an object, array, Map or Set (got ${String(state)})`)
  }
}

/**
 * Returns whether an error is an ordinary rejection rather than a failure. Timers and an effect's `done` have
 * no caller to receive a rejection, so theirs count as failures, except for a rejection that postpones a
 * timer.
 */
const isExpectedRejection = (error: unknown, { phase, mayPostpone }: EntryContext): error is Rejection =>
  error instanceof Rejection && (phase === 'commands' || (mayPostpone && isReservedCode(error.code)))

function finish(draft: object): object {
  checkDraft(draft)
  return immer.finishDraft(draft)
}

function unknownReducer(name: string, machine: Machine, { index, phase }: EntryContext): QuorateError {
  const what = `${{ timers: 'timer', effects: 'effect' }[phase as string] ?? 'command'} '${name}'`
  return new QuorateError(
    'UnknownReducer',
    `Entry ${index} needs the ${what}, which version ${machine.version} of machine '${machine.name}' lacks in this ` +
      'build. Another build has a different definition with the same version. Start that build here. Add or ' +
      "remove functions only in a new version, which names the unchanged old one as 'previous'",
  )
}
