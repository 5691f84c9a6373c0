// The application's part of the replicated state. It runs the machine's functions. If one throws, its changes are
// undone.
//
// - Reducers change immer drafts. Making and finishing a draft takes several times as long as a small command, so many
//   commands share one draft.
// - Once a command has put an object into a draft, the next command gets a new draft. In the old draft, immer would let
//   the next command change the object itself instead of a copy. The change would then also appear wherever else the
//   state or the application uses the object.
// - If a command is rejected or fails, its draft is dropped. The commands before it run again on a new draft. Tables
//   are not drafts: a journal undoes their changes.
// - A draft stays open during a pause. So the places of pauses do not affect which commands share a draft.
// - States are always frozen, in production too. Otherwise `Object.isFrozen` could return different results on
//   different replicas, and readers could change the state.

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

/** After this many bytes of commands, the fingerprint is updated. An update takes up to 10 ms. */
const newBytesMax = 4 * 1024 * 1024

interface Batch {
  readonly commands: CommandSource
  readonly context: EntryContext
  readonly pacer: Pacer
  readonly responses: CommandResponse[]
}

/** The application's state for readers, snapshots and digests. */
export type ReadableApplication = Pick<ApplicationState, 'state' | 'save' | 'fingerprint'>

export class ApplicationState {
  /** The version of the machine to which the state belongs. */
  #machine: Machine
  readonly #tables: StateTables
  #state: object = Object.freeze({})
  /** The state and its machine at the last `finalize`. */
  #final: object = this.#state
  #finalMachine: Machine
  #newBytes = 0
  /** Estimated memory of `#final`, without its tables. */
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

  /** The state for readers: frozen, with tables that never change. */
  get state(): unknown {
    return this.#tables.readable(this.#state)
  }

  /** Estimated memory. Changes of tables count immediately, and all others from the next `finalize` on. */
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
   * Returns one response for each command. A rejected or failed command changes nothing.
   *
   * @throws an error that other replicas might not get (see `isDeterministic`). The caller must then `rollback`
   */
  *apply(commands: CommandSource, context: EntryContext, pacer: Pacer): Steps<readonly CommandResponse[]> {
    const batch: Batch = { commands, context, pacer, responses: [] }
    for (let place = 0; place < commands.count; ) {
      place = yield* this.#applyWithOneDraft(batch, place, commands.count)
      if (batch.responses[place - 1] instanceof RejectedResponse) commands.noteRejection?.(place - 1)
    }
    // A command that was undone to run again has left a response, even if the source has dropped it since.
    batch.responses.length = commands.count
    return batch.responses
  }

  /** Calls `onMembership`. If it throws, its changes are undone, and `context` has the failure. */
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

  /** Must be called when the determinism guard starts. The guard then watches dates and byte arrays in the state. */
  startGuard(): void {
    registerMutables(this.#state)
  }

  /** Fills this empty state by migrating `old`, the state of the previous version as readers see it. */
  migrateFrom(old: unknown, context: EntryContext, report: (reset: ResetSetting) => void): void {
    const { migrate = () => old, carrySettings } = this.functions
    // One entry can run several migrations. The version serves as the index of the call, so that each migration draws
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

  /** Returns the state as a value that a `ChunkEncoder` takes. */
  save(): unknown {
    return this.#tables.save(this.#state)
  }

  /** Returns the current state in a form that later changes do not affect. */
  checkpoint(): ReadableApplication {
    const { state } = this
    const saved = this.save()
    return { state, save: () => saved, fingerprint: () => fingerprintOf(state) }
  }

  /** @param saved a state of `machine` that `save` returned. No other code may still use it */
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

  /** Applies as many commands as can share one draft, starting at `start`. Returns the place of the next command. */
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
      // The commands ran, but the state that they made is not valid.
      if (place === start + 1) return yield* this.#applyWithout(batch, start, start, error)
      // Applying each command alone shows which one is at fault.
      for (let each = start; each < place; each++) yield* this.#applyWithOneDraft(batch, each, each + 1)
    }
    return place
  }

  /**
   * Records the response to the command at `failed`, and applies those before it again. Returns the place of the next
   * command.
   */
  *#applyWithout(batch: Batch, start: number, failed: number, error: unknown): Steps<number> {
    const { failures } = batch.context
    const failuresBefore = failures.length
    batch.responses[failed] = this.#responseTo(error, batch)
    const ownFailures = failures.length - failuresBefore
    for (let each = start; each < failed; ) each = yield* this.#applyWithOneDraft(batch, each, failed)
    if (failures.length === failuresBefore + ownFailures) return failed + 1
    // An earlier command has now failed, too: the state that it made is not valid. Run the command at `failed` again,
    // without the changes of the earlier one.
    failures.splice(failuresBefore, ownFailures)
    return failed
  }

  /**
   * Returns a function that undoes all later changes after an error, and returns the error. That function throws the
   * error instead if other replicas might not get it.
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
    if (isExpectedRejection(error, context))
      try {
        return rejectedResponse(error, String(commands.name))
      } catch (unserializable) {
        failure = unserializable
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
    context.checkShare(Boolean(commands.freedBytes))
    checkGrowth?.()
    context.endCall()
    return response
  }

  /** Returns a function that rejects the running command or timer if it has added to the state meanwhile (R10.11). */
  #forbidGrowth(draft: object, context: EntryContext, freedBytes = 0): () => void {
    const measure = (): number => {
      // Only a valid state has a size.
      const state = peekState(draft, this.#state, this.functions.hasParts)
      return context.bytes + estimateGrowth(state, this.#state)
    }
    const before = measure() + freedBytes
    return () => {
      if (!context.mayGrow && measure() > before)
        throw new Rejection(
          'memory-full',
          'The memory of the group is full (limits.stateBytesMax), and this command would add data. Delete data first, or give the nodes a larger heap. If the command has an idempotency key, a retry needs a new one',
        )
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

  /** Checks the state that commands or `onMembership` made, and makes it the current one. */
  #accept(state: object): void {
    this.#tables.checkPlaces(state, this.#state)
    checkState(state, this.#state, this.functions.hasParts)
    this.#state = state
  }

  /** Adds the indexes that `initial` defines, so that migrated and restored states have the same ones. */
  #indexed<State>(state: State, { functions }: Machine): State {
    return this.#tables.isEmpty ? state : this.#tables.indexLike(functions.initial(), state)
  }

  /** For a state that `initial` or `migrate` returned. A restored state was checked before its snapshot was taken. */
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
  if (!isDraftable(state))
    throw new QuorateError('BadOption', `A state must be an object, array, Map or Set (got ${String(state)})`)
}

/** Timers and `done` have no caller who could receive a rejection. So it is a failure, unless it postpones a timer. */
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
