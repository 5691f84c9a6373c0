// The clients of a user's machine. The user's function `client` decides what they submit and read. Their requests and
// answers are recorded and checked.

import type { Rejection } from '@quorate/core'
import {
  type EntryBody,
  type Incarnation,
  type Index,
  type Machine,
  ReplicatedState,
} from '@quorate/core/simulation'
import { commandsOf } from '@quorate/core/tools'
import { show } from '../../checker/explain.ts'
import { type Model, type Operation, unknownOutput } from '../../checker/history.ts'
import { violationInOrder } from '../../checker/known-order.ts'
import type { Random } from '../world/random.ts'
import { bad } from './check-options.ts'
import type { Group, Workload } from './group.ts'
import type { Generation } from './invariants/generations.ts'
import type { Outcome, Replica, Submitted } from './replica.ts'
import { Violation } from './violation.ts'

/** A command, or the name that the client gave to a read. */
export type SimulatedInput = { readonly command: string; readonly input: unknown } | { readonly read: string }

/** Output of a command that the machine has rejected: the message of the rejection. */
export interface Rejected {
  readonly rejected: string
}

// biome-ignore lint/suspicious/noExplicitAny: only the model knows the type of its state
export type SimulatedModel = Model<any, SimulatedInput, unknown>

type Input<Command> = Command extends (...input: infer Inputs) => unknown ? Inputs : never

type Result<Command> = Command extends (...input: never) => infer Returned ? Returned : never

/** The answer to a command or read. It never arrives if the replica crashes first, or loses its session. */
export interface SimulatedAnswer<Value, State, Commands> {
  /**
   * Continues with the result, when the clients of the same node act next. Use the `client` that the functions receive.
   *
   * ```ts
   * submit('allocate', 'ann').andThen((lease, { submit }) => submit('renew', lease.token))
   * ```
   */
  andThen(
    onResult: (result: Value, client: SimulatedClient<State, Commands>) => void,
    onRejection?: (rejection: Rejection, client: SimulatedClient<State, Commands>) => void,
  ): void
}

/** Submits and reads at one replica. Valid during one call of `client`. */
export interface SimulatedClient<State, Commands> {
  readonly nodeid: number
  /** Source of random numbers. Use no other, so that a seed always gives the same run. */
  readonly random: Pick<Random, 'below' | 'oneIn' | 'pick'>
  /** Number of commands and reads at this replica that have no answer yet. */
  readonly waiting: number
  /** Submits a command, as `replica.submit` does. Its answer becomes part of the history. */
  submit<Name extends keyof Commands & string>(
    name: Name,
    ...input: Input<Commands[Name]>
  ): SimulatedAnswer<Result<Commands[Name]>, State, Commands>
  /** Reads linearizably. `name` tells the model what was read. */
  read<Value>(name: string, select: (state: State) => Value): SimulatedAnswer<Value, State, Commands>
}

export interface SimulatedReplica<State> {
  readonly nodeid: number
  /** Index of the last applied entry. */
  readonly index: number
  readonly state: State
  /** Cluster time at that entry, in milliseconds. */
  readonly nowMs: number
  /** Events emitted since the last call of the invariant. After a restart, a replica can emit some of them again. */
  readonly events: readonly SimulatedEvent[]
}

/** An event that a reducer has emitted, with the index of its entry. */
export interface SimulatedEvent {
  readonly index: number
  readonly event: unknown
}

export interface ClientOptions<State, Commands> {
  /** Called before each run, also while a failure is shrunk. Reset here what `client` and `invariant` remember. */
  readonly begin?: () => void
  /** Lets the clients of one replica submit and read. Called again and again in the faulty phase. */
  readonly client: (client: SimulatedClient<State, Commands>) => void
  /** Describes what is wrong with the replicas, or returns `undefined`. Called after each step that applies an entry. */
  readonly invariant?: (replicas: readonly SimulatedReplica<State>[]) => string | undefined
  /** Sequential model of the machine. At the end of a run, the history of all clients must follow it. */
  readonly model?: SimulatedModel
}

type Invoked = Pick<Operation<SimulatedInput, unknown>, 'client' | 'input' | 'invokedAt'>

type Answered = (answer: { readonly result: unknown } | { readonly rejection: Rejection }) => void

interface Command {
  readonly origin: Incarnation
  readonly submitted: Submitted
  operation: Operation<SimulatedInput, unknown>
}

/** An operation with its place in the log. At one index, commands are ordered by their numbers, and reads follow. */
interface Placed {
  readonly index: Index
  readonly number: number
  readonly operation: Operation<SimulatedInput, unknown>
}

const afterCommands = Number.MAX_SAFE_INTEGER
const lastCommandsMax = 20

/**
 * Lets the user's clients act, and records their requests, answers, and places in the log. Each request must see
 * everything that was confirmed before it began (I6). Finally, the model must allow the history in the log's order.
 */
export class ClientsWorkload<State, Commands> implements Workload {
  readonly guard = true
  readonly #options: ClientOptions<State, Commands>
  readonly #group: Group
  readonly #lastCommands: string[] | undefined
  readonly #commands: Command[] = []
  /** Answered reads, in the order of their answers. */
  readonly #reads: Placed[] = []
  #events = new Map<number, SimulatedEvent[]>()
  /** For each node, the functions given to `andThen` whose answers have arrived. */
  readonly #continuations = new Map<number, ((client: SimulatedClient<State, Commands>) => void)[]>()
  /** Sum of the replicas' indexes when the invariant was called last. */
  #applied = 0
  /** The highest index that any replica has applied. */
  #last: Index = 0

  /** @param lastCommands if given, receives the last commands with their answers, as text */
  constructor(group: Group, options: ClientOptions<State, Commands>, lastCommands?: string[]) {
    this.#options = options
    this.#group = group
    this.#lastCommands = lastCommands
    options.begin?.()
  }

  makeState(machine: Machine, nodeid: number): ReplicatedState {
    return new ObservedState(machine, (entry) => this.#entryApplied(nodeid, entry))
  }

  act(replica: Replica, random: Random): void {
    if (!replica.isStarted) return
    const { nodeid, waiting } = replica
    const client: SimulatedClient<State, Commands> = {
      nodeid,
      random,
      waiting,
      submit: (name, ...[input]) => {
        if (!this.#group.programs.newest.functions.reducers.has(name))
          bad(
            `the machine has no command '${name}': define a reducer of that name, or let the client submit another`,
          )
        return this.#await(nodeid, (answered) => this.#submit(replica, name, input, answered))
      },
      read: (name, select) =>
        this.#await(nodeid, (answered) =>
          this.#read(replica, name, select as (state: unknown) => unknown, answered),
        ),
    }
    const continuations = this.#continuations.get(nodeid) ?? []
    this.#continuations.delete(nodeid)
    for (const goOn of continuations) goOn(client)
    this.#options.client(client)
  }

  /** An answer arrives while a replica is in the middle of a step. So the client continues at its next turn. */
  #await<Value>(nodeid: number, ask: (answered: Answered) => void): SimulatedAnswer<Value, State, Commands> {
    const listeners: Parameters<SimulatedAnswer<Value, State, Commands>['andThen']>[] = []
    ask((answer) => {
      const continuations = this.#continuations.get(nodeid) ?? []
      this.#continuations.set(nodeid, continuations)
      continuations.push((client) => {
        for (const [onResult, onRejection] of listeners)
          if ('result' in answer) onResult(answer.result as Value, client)
          else onRejection?.(answer.rejection, client)
      })
    })
    return { andThen: (...functions) => void listeners.push(functions) }
  }

  ask(replica: Replica): void {
    replica.read(() => {})
  }

  emitted({ nodeid }: Replica, index: Index, events: readonly unknown[]): void {
    if (this.#options.invariant === undefined) return
    const emitted = this.#events.get(nodeid) ?? []
    emitted.push(...events.map((event) => ({ index, event })))
    this.#events.set(nodeid, emitted)
  }

  /** Calls the user's invariant if a replica has applied something. */
  look(): void {
    const { invariant } = this.#options
    if (invariant === undefined) return
    const seen = [...this.#group.replicas.values()].map(({ nodeid, loop: { replicated } }) => ({
      nodeid,
      index: replicated.index,
      state: replicated.state as State,
      nowMs: replicated.timeMs,
      events: this.#events.get(nodeid) ?? [],
    }))
    const applied = seen.reduce((sum, { index }) => sum + index, 0)
    if (applied === this.#applied) return
    this.#applied = applied
    this.#events = new Map()
    const violation = invariant(seen)
    if (violation !== undefined) throw new Violation('your invariant', violation)
  }

  /** Compares the history with the user's model. Leaves out commands that no replica has applied. */
  finish(): void {
    const { model } = this.#options
    if (model === undefined) return
    const commands = this.#commands.flatMap(({ origin, submitted: { number = 0 }, operation }) => {
      const index = this.#generation.commands.indexOf({ origin, place: number })
      return index === undefined ? [] : [{ index, number, operation }]
    })
    // The sort is stable, so reads of one state stay in the order of their answers.
    const placed = [...commands, ...this.#reads].sort((a, b) => a.index - b.index || a.number - b.number)
    const order = placed.map(({ operation }) => operation)
    const violation = violationInOrder(order, model)
    if (violation !== undefined)
      throw new Violation('I6', `the model does not allow the history of the clients\n${violation}`)
  }

  #entryApplied(nodeid: number, { index, body, answers, hasFiredTimers }: AppliedEntry): void {
    if (body.type === 'commands')
      for (const { number } of answers)
        this.#generation.commands.applied(nodeid, { origin: body.origin, place: number }, index)
    // Another replica may have applied this entry before.
    if (index <= this.#last) return
    this.#last = index
    if (hasFiredTimers) this.#group.census.count('timer fired inside the machine')
    if (this.#lastCommands === undefined || body.type !== 'commands') return
    this.#lastCommands.push(...describeCommands(index, body, answers))
    this.#lastCommands.splice(0, this.#lastCommands.length - lastCommandsMax)
  }

  #submit(replica: Replica, name: string, input: unknown, answered: Answered): void {
    const invoked = this.#invoke(replica, { command: name, input })
    const { incarnation: origin } = replica.state.self
    const submitted = replica.submit(name, [{ input }], (outcome) => {
      this.#answer(replica, command, outcome)
      if (isAnswer(outcome)) answered(outcome)
    })
    const command: Command = { origin, submitted, operation: { ...invoked, output: unknownOutput } }
    this.#commands.push(command)
  }

  #read(replica: Replica, name: string, select: (state: unknown) => unknown, answered: Answered): void {
    const invoked = this.#invoke(replica, { read: name })
    replica.read(() => {
      const { index, state } = replica.loop.replicated
      const returnedAt = this.#group.confirm(replica, 'read', index, invoked.invokedAt)
      const operation = { ...invoked, output: select(state), returnedAt }
      this.#reads.push({ index, number: afterCommands, operation })
      answered({ result: operation.output })
    })
  }

  #invoke({ nodeid }: Replica, input: SimulatedInput): Invoked {
    return { client: nodeid, input, invokedAt: ++this.#group.instant }
  }

  #answer(replica: Replica, command: Command, outcome: Outcome): void {
    if (!isAnswer(outcome)) {
      this.#group.census.count('outcome unknown')
      return
    }
    const { origin, operation } = command
    const { number } = outcome
    const index = this.#generation.commands.indexOf({ origin, place: number })
    if (index === undefined)
      throw new Violation('I5', `command ${origin}.${number} was answered, but no replica has applied it`)
    const returnedAt = this.#group.confirm(replica, 'write', index, operation.invokedAt)
    if (outcome.type === 'rejected') this.#group.census.count('command rejected')
    const output =
      outcome.type === 'result'
        ? outcome.result
        : ({ rejected: outcome.rejection.message } satisfies Rejected)
    command.operation = { ...operation, output, returnedAt }
  }

  /** There is only one generation, because no operator forces a round in these runs. */
  get #generation(): Generation {
    return this.#group.invariants.generations.first
  }
}

type Answer = Extract<Outcome, { type: 'result' | 'rejected' }>

const isAnswer = (outcome: Outcome): outcome is Answer =>
  outcome.type === 'result' || outcome.type === 'rejected'

type CommandsBody = Extract<EntryBody, { type: 'commands' }>

function describeCommands(index: Index, body: CommandsBody, answers: readonly Answer[]): string[] {
  const inWords = (value: unknown): string => show(value, 200)
  return [...commandsOf(body)].flatMap(({ name, input }, place) => {
    const answer = answers.find(({ number }) => number === body.first + place)
    if (answer === undefined) return []
    const outcome =
      answer.type === 'result' ? `→ ${inWords(answer.result)}` : `rejected: ${answer.rejection.code}`
    return [`${index}: ${name}(${input === undefined ? '' : inWords(input)}) ${outcome}`]
  })
}

export interface AppliedEntry {
  readonly index: Index
  readonly body: EntryBody
  /** Answers to the commands of this entry, except repeated ones that an earlier entry has already applied. */
  readonly answers: readonly Answer[]
  readonly hasFiredTimers: boolean
}

/** The replicated state of a user's machine. Reports each entry that it applies. */
export class ObservedState extends ReplicatedState {
  readonly #applied: (entry: AppliedEntry) => void

  constructor(machine: Machine, applied: (entry: AppliedEntry) => void) {
    super(machine, { guard: true })
    this.#applied = applied
  }

  override apply(index: Index, body: EntryBody, own: Incarnation): ReturnType<ReplicatedState['apply']> {
    const dueMs = this.nextTimerMs
    const origin = body.type === 'commands' ? body.origin : own
    const last = this.storedOutcomes(origin).at(-1)?.number ?? 0
    const applied = super.apply(index, body, own)
    const answers = this.storedOutcomes(origin)
      .filter(isAnswer)
      .filter(({ number }) => number > last)
    this.#applied({ index, body, answers, hasFiredTimers: dueMs !== null && dueMs <= this.timeMs })
    return applied
  }
}
