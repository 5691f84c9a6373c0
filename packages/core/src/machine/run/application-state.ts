// Holds the application's half of the replicated state, and calls the reducers and other machine functions
// that change it. For each entry, the `EntryRunner` (../state/entry-runner.ts) passes the commands to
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
// - A draft stays open when the replica pauses to let the event loop run (see pacer.ts), so that the timing
//   of these pauses has no effect on which commands share a draft.

import { freeze, isDraftable } from 'immer'
import { QuorateError, Rejection } from '../../errors.ts'
import { fingerprintOf } from '../data/fingerprint.ts'
import { estimateBytes, estimateGrowth } from '../data/size.ts'
import type { Machine } from '../define/machine.ts'
import { isReservedCode } from '../define/rejections.ts'
import type { ResetSetting } from '../define/settings/schema.ts'
import { callChecked } from '../determinism/checked-call.ts'
import { findRunningRules, isGuarded } from '../determinism/guard.ts'
import { pinBytes, protectMutables, registerMutables } from '../determinism/mutable-values.ts'
import { fromPrerelease } from '../state/prerelease-state.ts'
import type { MembershipChange } from '../state/sessions.ts'
import { StateTables } from '../tables/state-tables.ts'
import type { TableTree } from '../tables/table-tree.ts'
import { builtInCommands } from './built-in-commands.ts'
import type { CommandSource } from './commands.ts'
import type { EntryContext } from './context.ts'
import { canServeAnotherCommand, checkDraft, listChanges, peekState } from './draft-check.ts'
import { findImmer } from './drafts.ts'
import { isDeterministic, type Phase, toReadableError } from './machine-failure.ts'
import type { MachineFunctions, ReducerFunction } from './machine-functions.ts'
import type { Pacer, Steps } from './pacer.ts'
import {
  type CommandResponse,
  failedResponse,
  notCalled,
  RejectedResponse,
  toRejectedResponse,
  toResultResponse,
} from './responses.ts'
import { checkState } from './state-check.ts'
import { toTree } from './state-tree.ts'

/** The fingerprint is updated after this many bytes of commands. One such update takes up to 10 ms. */
const fingerprintIntervalBytes = 4 * 1024 * 1024

/** The arguments of one call to `apply`, and the responses that it has collected so far. */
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

  #state: object = Object.freeze({})
  readonly #tables: StateTables
  #bytesSinceFingerprint = 0

  /** The trees that hold the rows of the tables in `#state`. */
  #trees: readonly TableTree[] = []

  // The state and its machine as of the last `finalize`, to which `rollback` returns.
  #finalState: object = this.#state
  #finalMachine: Machine

  /** Estimated size of `#finalState`, excluding its tables. */
  #finalBytes = estimateBytes(this.#finalState)

  /** The state is empty until `begin`, `restore` or `migrateFrom` fills it. */
  constructor(machine: Machine) {
    this.#machine = machine
    this.#finalMachine = machine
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

  /**
   * Replaces the state with the initial state of `machine`.
   *
   * @param context the group's first entry. Without it, the state only stands in until that entry
   */
  begin(machine: Machine, context?: EntryContext): void {
    const createState = () => machine.functions.initial()
    const state = context === undefined ? createState() : callChecked(context, createState)

    this.#checkAndReplace(this.#tables.adopt(state, 'The initial state'))
    this.#machine = machine
  }

  /**
   * Runs the commands in order and returns a response for each. A rejected or failed command changes nothing.
   *
   * @throws an error that other replicas might not get (see `isDeterministic`). The caller must `rollback`
   */
  *apply(commands: CommandSource, context: EntryContext, pacer: Pacer): Steps<readonly CommandResponse[]> {
    const batch: Batch = { commands, context, pacer, responses: [] }

    let next = 0
    while (next < commands.count) {
      next = yield* this.#applyWithOneDraft(batch, next, commands.count)

      const last = next - 1
      if (batch.responses[last] instanceof RejectedResponse) commands.onRejected?.(last)
    }

    // The source may drop its remaining commands after a rejection. Some of them may already have run once
    // and been undone, so their leftover responses are cut off.
    batch.responses.length = commands.count
    return batch.responses
  }

  /** Calls each `onMembership` handler. If one throws, its changes are undone and `context` records that. */
  *changeMembership(change: MembershipChange, context: EntryContext, pacer: Pacer): Steps<void> {
    for (const [index, onMembership] of this.functions.onMembership.entries()) {
      const nextStep = pacer.endPreviousCall()
      if (nextStep === 'pause') yield

      pacer.startCall('membership', 'onMembership', index)
      const undo = this.#savepoint(context)
      try {
        const draft = findImmer('state').createDraft(this.#state)
        context.beginCall(index, 'onMembership')
        this.#callMachine(context, () => onMembership(draft, change, context))
        context.endCall()
        this.#commitDraft(draft, context)
      } catch (thrown) {
        const error = rethrowUnlessDeterministic(thrown)
        undo()
        context.recordFailure(error)
      }
    }
  }

  /** Call this when the determinism guard starts, so that it watches the state's byte arrays. */
  startGuard(): void {
    registerMutables(this.#state)
  }

  /**
   * Makes a state that earlier entries have built equal to one that is restored under protocol version 4. It
   * becomes a tree (state-tree.ts), and loses the index keys that came from this host's `Temporal.Now`.
   */
  normalize(): void {
    this.#replace(this.#withIndexes(toTree(this.#state), this.#machine))
  }

  /** Fills this empty state by migrating the previous version's state, as readers see it. */
  migrateFrom(oldState: unknown, context: EntryContext, onReset: (reset: ResetSetting) => void): void {
    const { migrate = () => oldState, carrySettings } = this.functions
    const runMigration = () => carrySettings(oldState, migrate(oldState, context), onReset)

    // One entry can run several migrations. Using the version as the call's index gives each of them
    // different random numbers.
    context.beginCall(this.#machine.version, 'migrate')
    const migrated = this.#callMachine(context, runMigration, { mayCreateTables: true })
    context.endCall()

    checkIsState(migrated)
    const adopted = this.#tables.adopt(migrated, 'The migrated state')
    this.#checkAndReplace(this.#withIndexes(adopted, this.#machine))
  }

  /** Returns the indexes that `initial` defines, such as `jobs.status`. */
  listIndexes(): readonly string[] {
    return this.#tables.listIndexes(this.functions.initial())
  }

  /** Undoes all changes since the last `finalize`. */
  rollback(): void {
    this.#state = this.#finalState
    this.#trees = this.#tables.listTrees(this.#state)
    this.#machine = this.#finalMachine
    this.#tables.journal.rollback()
  }

  /** Makes all changes so far permanent, so that `rollback` no longer undoes them. */
  finalize(): void {
    this.#finalBytes += estimateGrowth(this.#state, this.#finalState)
    this.#finalState = this.#state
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

  /** Installs a state of `machine` that `save` returned. The caller must not use `saved` afterwards. */
  restore(saved: unknown, machine: Machine): void {
    const restored = this.#tables.restore(saved)
    const converted = fromPrerelease(machine, restored)
    const state = converted === restored ? restored : this.#tables.adopt(converted, 'The stored state')

    this.#replace(this.#withIndexes(state, machine))
    this.#machine = machine
  }

  /** Updates the fingerprint after every few megabytes of commands, so that no single update takes long. */
  recordAppliedBytes(bytes: number): void {
    this.#bytesSinceFingerprint += bytes
    if (this.#bytesSinceFingerprint < fingerprintIntervalBytes) return

    this.#bytesSinceFingerprint = 0

    // The result is not needed. Computing it fills the cache that the next call will use.
    this.fingerprint()
  }

  /** Returns a hash of the state. The cost depends on how much has changed since the last call. */
  fingerprint(): number {
    return fingerprintOf(this.#state)
  }

  /** Applies as many commands in [start, end) as can share a draft. Returns the index of the next command. */
  *#applyWithOneDraft(batch: Batch, start: number, end: number): Steps<number> {
    const undo = this.#savepoint(batch.context)
    let index = start
    let haveAllReturned = false

    try {
      const draft = findImmer('state').createDraft(this.#state)
      do {
        const nextStep = batch.pacer.endPreviousCall()
        if (nextStep === 'pause') yield

        batch.responses[index] = this.#runCommand(draft, index, batch)
        index += 1
      } while (index < end && canServeAnotherCommand(draft))

      haveAllReturned = true
      this.#commitDraft(draft, batch.context)
    } catch (thrown) {
      const error = rethrowUnlessDeterministic(thrown)
      undo()
      if (!haveAllReturned) return yield* this.#recoverFromError(batch, start, index, error)

      // Every reducer returned, but the resulting state is invalid. If only one command ran, it is the
      // culprit. Otherwise, apply the commands one at a time to find out which one is at fault.
      if (index === start + 1) return yield* this.#recoverFromError(batch, start, start, error)
      for (let suspect = start; suspect < index; suspect++) {
        yield* this.#applyWithOneDraft(batch, suspect, suspect + 1)
      }
    }

    return index
  }

  /**
   * Records the error response for the command at `failedIndex`, and reapplies the commands from `start` up
   * to it, whose changes were discarded with the shared draft. Returns the index of the next command to run.
   */
  *#recoverFromError(batch: Batch, start: number, failedIndex: number, error: unknown): Steps<number> {
    const { failures } = batch.context
    const failuresBefore = failures.length
    batch.responses[failedIndex] = recordError(error, batch)
    const failuresAdded = failures.length - failuresBefore

    let next = start
    while (next < failedIndex) {
      next = yield* this.#applyWithOneDraft(batch, next, failedIndex)
    }
    if (failures.length === failuresBefore + failuresAdded) return failedIndex + 1

    // One of the earlier commands has now failed too, because the state that it produced is invalid. The
    // command at `failedIndex` had seen that state, so forget its failure and let it run again.
    failures.splice(failuresBefore, failuresAdded)
    return failedIndex
  }

  /** Returns a function that undoes all later changes outside the draft: to tables, and through `context`. */
  #savepoint(context: EntryContext): () => void {
    const undoContext = context.savepoint()
    const { journal } = this.#tables
    const { changeCount } = journal

    return () => {
      undoContext()
      journal.rollback(changeCount)
    }
  }

  #runCommand(draft: object, index: number, { commands, context, pacer }: Batch): CommandResponse {
    commands.prepare(index)
    const { name } = commands
    if (name === null) return notCalled

    pacer.startCall(context.phase, name, index)
    context.beginCall(index, name, commands)
    const reducer = this.#findReducer(name, context.phase)
    if (reducer === undefined) throw unknownReducerError(name, this.#machine, context)

    const mustNotGrow = !context.callLimits.mayGrow && context.isMemoryFull
    const checkGrowth = mustNotGrow ? this.#createGrowthCheck(draft, context, commands.freedBytes) : null

    const result = this.#callMachine(context, () => reducer(draft, commands.input, context))
    const response = toResultResponse(result, name)

    context.callLimits.checkAfterCall(commands)
    checkGrowth?.()
    context.endCall()
    return response
  }

  /**
   * Measures the state before a command or timer runs, and returns a check that rejects the call if the state
   * has grown since (R10.11).
   */
  #createGrowthCheck(draft: object, context: EntryContext, freedBytes = 0): () => void {
    const measure = (): number => {
      // `peekState` also validates the draft, because only a valid state can be measured.
      const state = peekState(draft, this.#state, this.functions.hasParts)
      return context.bytes + estimateGrowth(state, this.#state)
    }
    const allowedBytes = measure() + freedBytes

    return () => {
      // The reducer may have called `allowGrowth` in the meantime.
      if (context.callLimits.mayGrow) return

      if (measure() > allowedBytes) {
        throw new Rejection(
          'memory-full',
          'The memory of the group is full (limits.stateBytesMax), and this command would add data. ' +
            'Delete data first, or give the nodes a larger heap. ' +
            'If the command has an idempotency key, a retry needs a new one',
        )
      }
    }
  }

  #findReducer(name: string, phase: Phase): ReducerFunction | undefined {
    const { reducers, timers, effects } = this.functions
    if (phase === 'timers') return timers.get(name)
    if (phase === 'effects') return effects.get(name)
    return reducers.get(name) ?? builtInCommands.get(name)
  }

  /** Runs application code with write access to tables, and with the determinism checks. */
  #callMachine<T>(context: EntryContext, run: () => T, options?: { readonly mayCreateTables: boolean }): T {
    return callChecked(context, () => this.#tables.journal.run(run, options))
  }

  /** Finishes a draft, validates the result and makes it the current state. */
  #commitDraft(draft: object, context: EntryContext): void {
    checkDraft(draft)
    const changes = context.rules.stateIsTree ? listChanges(draft) : null
    const state: object = findImmer('state').finishDraft(draft)

    this.#tables.checkLocations(state, this.#state)
    const largeCollections = checkState(state, this.#state, this.functions.hasParts)
    this.#state = changes === null ? state : (toTree(state, this.#state, changes) as object)

    for (const collection of largeCollections) context.largeCollections.push(collection)
  }

  /** Adds the indexes that `initial` defines, so that migrated and restored states have the same ones. */
  #withIndexes<State>(state: State, { functions }: Machine): State {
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
    const isTree = findRunningRules()?.stateIsTree === true
    this.#state = freeze((isTree ? this.#tables.separate(state) : state) as object, true)
    this.#trees = this.#tables.listTrees(this.#state)

    protectMutables(this.#state)
    if (isTree) {
      pinBytes(this.#state)
      for (const tree of this.#trees) tree.pinBytes()
    }
    if (isGuarded()) this.startGuard()
  }
}

/** @throws {QuorateError} `BadOption` if `initial` or `migrate` returned something that cannot be a state */
export function checkIsState(state: unknown): void {
  if (!isDraftable(state)) {
    throw new QuorateError('BadOption', `A state must be an object, array, Map or Set (got ${String(state)})`)
  }
}

/**
 * Returns whether an error is an ordinary rejection rather than a failure. Timers and an effect's `done` have
 * no caller to receive a rejection, so theirs count as failures, except for one that postpones a timer.
 */
function isExpectedRejection(error: unknown, { phase, callLimits }: EntryContext): error is Rejection {
  if (!(error instanceof Rejection)) return false
  return phase === 'commands' || (callLimits.mayPostpone && isReservedCode(error.code))
}

/** Returns a caught error in a readable form, or rethrows it if other replicas might not get it. */
function rethrowUnlessDeterministic(thrown: unknown): unknown {
  const error = toReadableError(thrown)
  if (!isDeterministic(error)) throw error
  return error
}

/** Records a command's error as a failure unless it is an ordinary rejection, and returns the response. */
function recordError(error: unknown, { commands, context }: Batch): CommandResponse {
  if (!isExpectedRejection(error, context)) {
    context.recordFailure(error)
    return failedResponse
  }

  try {
    return toRejectedResponse(error, String(commands.name))
  } catch (serializationError) {
    context.recordFailure(serializationError)
    return failedResponse
  }
}

function unknownReducerError(name: string, machine: Machine, { index, phase }: EntryContext): QuorateError {
  const kindByPhase: Partial<Record<Phase, string>> = { timers: 'timer', effects: 'effect' }
  const kind = kindByPhase[phase] ?? 'command'

  return new QuorateError(
    'UnknownReducer',
    `Entry ${index} needs the ${kind} '${name}', which version ${machine.version} of machine '${machine.name}' lacks in this ` +
      'build. Another build has a different definition with the same version. Start that build here. Add or ' +
      "remove functions only in a new version, which names the unchanged old one as 'previous'",
  )
}
