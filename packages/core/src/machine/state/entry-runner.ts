// Runs the machine's functions for one log entry: first the timers that are due, then the entry's commands or
// change of membership, and finally the `done` functions of effects that have ended.
//
// Everything that the runner changes directly can be rolled back. Sessions, idempotency keys and the
// membership cannot, so it defers those updates to a `Completion`, which `ReplicatedState` calls once the
// entry can no longer fail.
//
// A VIEW entry starts an epoch, and records the group's members, voters and versions for it.

import type { CommandsBody, EntryBody, ViewBody } from '../../model/entry.ts'
import { allVoters } from '../../model/group.ts'
import type { Incarnation } from '../../model/identity.ts'
import type { Machine } from '../define/machine.ts'
import { findVersion } from '../define/versions.ts'
import type { ApplicationState } from '../run/application-state.ts'
import { CommandBatch, type CommandSource, encodeCommand } from '../run/commands.ts'
import type { EntryContext } from '../run/context.ts'
import type { MachineFailure } from '../run/machine-failure.ts'
import type { Pacer, Steps } from '../run/pacer.ts'
import { type CommandOutcome, type CommandResponse, listOutcomes } from '../run/responses.ts'
import { DueTimers } from './due-timers.ts'
import type { GroupState } from './group-state.ts'
import { KeyedCommands } from './keyed-commands.ts'
import { diffMembership, type Session } from './sessions.ts'

/** Makes an entry's irreversible updates, and returns the outcomes of the commands that `self` submitted. */
type Completion = (self: Incarnation) => readonly CommandOutcome[]

/** The part of the replica's history that records the calls of each phase, given as an encoded batch. */
interface CallRecorder {
  recordCalls(context: EntryContext, commands: Uint8Array, responses?: readonly CommandResponse[]): void
}

const none: readonly never[] = []
const nothingToComplete: Completion = () => none

/** If the time of day is set back by more than this, the search for cron times starts over. */
const clockSetbackToleranceMs = 1000

export class EntryRunner {
  /** The name of each effect that has failed for good in this entry. */
  failedEffects: readonly string[] = none

  readonly #machine: Machine
  readonly #group: GroupState
  readonly #application: ApplicationState
  readonly #history: CallRecorder | null
  readonly #context: EntryContext
  readonly #pacer: Pacer

  constructor(
    machine: Machine,
    group: GroupState,
    application: ApplicationState,
    history: CallRecorder | null,
    context: EntryContext,
    pacer: Pacer,
  ) {
    this.#machine = machine
    this.#group = group
    this.#application = application
    this.#history = history
    this.#context = context
    this.#pacer = pacer
  }

  /** Runs all phases of the entry. If it throws, the caller must roll back the state. */
  *run(body: EntryBody): Steps<Completion> {
    const { timers, timeMs, versions } = this.#group
    const startsEpoch = body.type === 'view'
    timers.compensateForStall(timeMs, this.#context.now, startsEpoch)

    // An entry runs only one version of the machine, so timers due at a switch wait for the next entry.
    const switchesVersion = startsEpoch && body.versions.machine !== versions.machine
    if (!switchesVersion) yield* this.#fireTimers()

    let completion = nothingToComplete
    if (body.type === 'commands') {
      completion = yield* this.#runCommands(body)
    } else if (body.type === 'view') {
      completion = yield* this.#runView(body)
    }

    yield* this.#advanceEffects()
    return completion
  }

  *#fireTimers(): Steps<void> {
    const { timers, limits } = this.#group
    const { now, timeOfDay, rules } = this.#context
    const oldOffsetMs = this.#group.timeOfDay.offsetMs
    const offsetMs = timeOfDay - now

    // When the time of day is set back, cron times that had already passed can come around again.
    if (offsetMs < oldOffsetMs - clockSetbackToleranceMs) timers.restartCrons(now + oldOffsetMs, timeOfDay)

    if (timers.nextMs(offsetMs, rules.leaseMarginMs) > now) return

    this.#context.beginPhase('timers')
    const dueTimers = new DueTimers(timers, now, offsetMs, rules.leaseMarginMs, limits.timersPerEntryMax)
    const responses = yield* this.#callMachine(dueTimers)
    dueTimers.finish(responses)
  }

  *#runCommands(body: CommandsBody): Steps<Completion> {
    // Commands from an expired session must not run, even if their sender has a new session by now (R10.1).
    const session = this.#group.sessions.get(body.origin)
    if (session === undefined || session.index !== body.session) {
      return (self) => (body.origin === self ? listOutcomes(undefined, body, new Map()) : none)
    }

    const commands = this.#selectRunnableCommands(session, body)
    let responses: readonly CommandResponse[] = none
    if (commands !== null) {
      this.#context.beginPhase('commands', session.process)
      responses = yield* this.#callMachine(commands)
    }

    return (self) => {
      session.confirm(body.lowest)
      const firstNumber = session.next
      if (commands !== null) session.add(commands.finish(responses))

      if (body.origin !== self) return none
      return listOutcomes(session, body, this.#failuresByNumber(firstNumber))
    }
  }

  /** Returns the commands that are neither duplicates nor out of order (R10.5), or `null` if none are. */
  #selectRunnableCommands(session: Session, body: CommandsBody): KeyedCommands | null {
    const { keys, limits, versions } = this.#group
    const { from, to } = session.dueRange(body, limits.openCommandsMax)
    if (from === to) return null

    const { commands, count, first } = body
    const batch = new CommandBatch(commands, count, from - first, to - first, versions.machine)
    return new KeyedCommands(batch, keys, limits, this.#context.now, this.#context.stateBytesMax)
  }

  /** Indexes the commands' failures by command number, given the number of the first command that ran. */
  #failuresByNumber(firstNumber: number): Map<number, MachineFailure> {
    const failures = this.#context.failures.filter(({ phase }) => phase === 'commands')
    return new Map(failures.map((failure) => [firstNumber + failure.place, failure]))
  }

  *#runView(view: ViewBody): Steps<Completion> {
    const group = this.#group
    const context = this.#context

    const version = view.versions.machine
    const switchesVersion = version !== group.versions.machine
    const limits = switchesVersion ? findVersion(this.#machine, version).limits : group.limits
    if (switchesVersion) this.#switchVersion(version)
    if (view.guard && !group.guard) this.#application.startGuard()

    const change = diffMembership(group.members, view)
    context.beginPhase('membership')
    yield* this.#application.changeMembership(change, context, this.#pacer)
    this.#history?.recordCalls(context, encodeCommand('onMembership', change))
    group.effects.setMembers(change.members, allVoters(view.voters))

    return () => {
      group.id = view.group
      group.versions = view.versions
      group.limits = limits
      group.guard = view.guard
      group.members = change.members

      group.sessions.applyView(context.index, view, context.now, limits)
      return none
    }
  }

  #switchVersion(version: number): void {
    const oldVersion = this.#group.versions.machine
    this.#context.beginPhase('migration')

    const isNewGroup = oldVersion === 0
    if (isNewGroup) {
      this.#application.begin(findVersion(this.#machine, version), this.#context)
    } else {
      // The state was migrated before the entry started, so all that is left is to record the call.
      this.#history?.recordCalls(this.#context, encodeCommand('migrate', { from: oldVersion, to: version }))
    }
  }

  /** Expires the workers' leases, runs `done` for effects that have ended, and assigns waiting effects. */
  *#advanceEffects(): Steps<void> {
    const { effects } = this.#group
    const context = this.#context
    context.beginPhase('effects')
    effects.endLeases(context.now)

    const doneCalls = effects.doneCalls()
    if (doneCalls.count > 0) {
      yield* this.#callMachine(doneCalls)
      this.failedEffects = effects.listFailed()
    }

    // Each effect is removed before its `done` runs, but the rollback puts it back if `done` throws.
    effects.removeEnded()

    effects.assign(context.now, () => context.allocateRevision())
  }

  *#callMachine(commands: CommandSource): Steps<readonly CommandResponse[]> {
    const responses = yield* this.#application.apply(commands, this.#context, this.#pacer)
    this.#history?.recordCalls(this.#context, commands.encoded(), responses)
    return responses
  }
}
