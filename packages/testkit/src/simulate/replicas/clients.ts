// The clients of a user's machine. The user's function `client` decides what they submit and read. Their
// requests and responses are recorded and checked.

import { type Caller, QuorateError, type Rejection } from '@quorate/core'
import {
  type EntryBody,
  History,
  HistoryLog,
  type Incarnation,
  type Index,
  type InputVariant,
  type Machine,
  MachineView,
  ReplicatedState,
  withCaller,
} from '@quorate/core/internal/simulation'
import { type Model, type RecordedOperation, unknownOutput } from '../../checker/history.ts'
import { violationInOrder } from '../../checker/known-order.ts'
import type { Transcript } from '../../report/transcript.ts'
import type { CommandCounts } from '../command-counts.ts'
import { Coverage } from '../coverage.ts'
import { Random } from '../world/random.ts'
import { bad } from './check-options.ts'
import type { Group, Workload } from './group.ts'
import type { Generation } from './invariants/generations.ts'
import type { Replica, SubmitResult, Submitted } from './replica.ts'
import { Violation } from './violation.ts'

/** A command, with its caller if it has one, or the name that the client gave to a read. */
export type SimulatedInput = (
  | { readonly command: string; readonly input: unknown; readonly caller?: Caller }
  | { readonly read: string }
) & {
  /** The version of the machine whose `client` asked. Left out if the machine has no `previous`. */
  readonly version?: number
}

/** Output of a command that the machine has rejected: the message of the rejection. */
export interface Rejected {
  readonly rejected: string
}

// biome-ignore lint/suspicious/noExplicitAny: only the model knows the type of its state
export type SimulatedModel = Model<any, SimulatedInput, unknown>

type Input<Command> = Command extends (...input: infer Inputs) => unknown ? Inputs : never

type Result<Command> = Command extends (...input: never) => infer Returned ? Returned : never

/**
 * The response to a command or read. It never arrives if the replica crashes first, or loses its session, or
 * if the group runs a version that rejects the request.
 */
export interface SimulatedResponse<Value, State, Commands> {
  /**
   * Continues with the result, when the clients of the same node act next. Use the `client` that the
   * functions receive.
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
  /** Number of commands and reads at this replica that have no response yet. */
  readonly waiting: number
  /** Submits a command, as `replica.submit` does. Its response becomes part of the history. */
  submit<Name extends keyof Commands & string>(
    name: Name,
    ...input: Input<Commands[Name]>
  ): SimulatedResponse<Result<Commands[Name]>, State, Commands>
  /** Reads linearizably. `name` tells the model what was read. */
  read<Value>(name: string, select: (state: State) => Value): SimulatedResponse<Value, State, Commands>
  /**
   * Returns a client whose reducers get `caller` as `ctx.caller`. So do those of the client that `andThen`
   * receives.
   */
  as(caller: Caller): SimulatedClient<State, Commands>
}

export interface SimulatedReplica<State> {
  readonly nodeid: number
  /** Index of the last applied entry. */
  readonly index: number
  readonly state: State
  /** Cluster time at that entry, in milliseconds. */
  readonly nowMs: number
  /**
   * Events emitted since the last call of the invariant. After a restart, a replica can emit some of them
   * again.
   */
  readonly events: readonly SimulatedEvent[]
}

/** An event that a reducer has emitted, with the index of its entry. */
export interface SimulatedEvent {
  readonly index: number
  readonly event: unknown
}

/** The clients and the invariant of one version of a machine. */
interface VersionOptions<State, Commands, Previous> {
  /**
   * Lets the clients of one replica submit and read. Called again and again in the faulty phase, and around
   * an upgrade.
   */
  readonly client: (client: SimulatedClient<State, Commands>) => void
  /**
   * Describes what is wrong with the replicas, or returns `undefined`. Called after each step that applies an
   * entry.
   */
  readonly invariant?: (replicas: readonly SimulatedReplica<State>[]) => string | undefined | false
  /**
   * `client`, `invariant` and `previous` for the machine's `previous` version. They replace the others while
   * a replica runs that version. Required if the machine has `migrate`.
   */
  readonly previous?: PreviousClientOptions<Previous>
}

/** The option `previous` of `simulate`, for this older version of the machine. */
export type PreviousClientOptions<M> =
  M extends Machine<infer State, infer Commands> ? VersionOptions<State, Commands, M['previous']> : never

export interface ClientOptions<State, Commands, Previous = undefined>
  extends VersionOptions<State, Commands, Previous> {
  /**
   * Called before each run, also while a failure is shrunk. Reset here what `client` and `invariant`
   * remember.
   */
  readonly beforeRun?: () => void
  /** Sequential model of the machine. At the end of a run, the history of all clients must follow it. */
  readonly model?: SimulatedModel
}

export type AnyClientOptions = ClientOptions<unknown, AnyCommands, Machine>
type AnyCommands = Record<string, (input: unknown) => unknown>
type AnyClient = SimulatedClient<unknown, AnyCommands>
type AnyResponse<Value> = SimulatedResponse<Value, unknown, AnyCommands>

/** The user's functions for one version of the machine, with what the run keeps for them. */
interface Version extends Pick<AnyClientOptions, 'client' | 'invariant'> {
  readonly view: MachineView
  /** The path of this version's options, such as `previous.`. Empty for the newest version. */
  readonly path: string
  /** For each node, the events since the last call of the invariant. */
  readonly events: Map<number, SimulatedEvent[]>
}

/** Returns the versions for which the options have a client, the oldest first. */
function listClients(
  view: MachineView | undefined,
  options: (Pick<AnyClientOptions, 'client' | 'invariant'> & { readonly previous?: unknown }) | undefined,
  path = '',
): Version[] {
  if (view === undefined || options === undefined) return []
  const older = listClients(
    view.previous,
    options.previous as AnyClientOptions | undefined,
    `${path}previous.`,
  )
  return [...older, { ...options, view, path, events: new Map() }]
}

/** The version whose functions ask, and the caller for which they do. */
interface Asker extends Pick<Version, 'view' | 'path'> {
  readonly caller?: Caller
}

type Invoked = Pick<RecordedOperation<SimulatedInput, unknown>, 'client' | 'input' | 'invokedAt'>

type OnResponse = (response: { readonly result: unknown } | { readonly rejection: Rejection }) => void

interface Command {
  readonly origin: Incarnation
  readonly submitted: Submitted
  operation: RecordedOperation<SimulatedInput, unknown>
}

/**
 * An operation with its place in the log. At one index, commands are ordered by their numbers, and reads
 * follow.
 */
interface Placed {
  readonly index: Index
  readonly number: number
  readonly operation: RecordedOperation<SimulatedInput, unknown>
}

const afterCommands = Number.MAX_SAFE_INTEGER
/**
 * In the faulty phase, an upgrade starts after this many commands. So `migrate` gets more than the initial
 * state.
 */
const commandsBeforeUpgrade = 10
/** In the calm phase, the clients of each replica act this often after the switch. */
const turnsAfterUpgrade = 20

/**
 * Lets the user's clients act, and records their requests, responses, and places in the log. Each request
 * must see everything that was confirmed before it started (I6). Finally, the model must allow the history in
 * the log's order.
 */
export class ClientsWorkload implements Workload {
  readonly guard = true
  readonly coverage: Coverage
  readonly #model: SimulatedModel | undefined
  readonly #versions: readonly Version[]
  readonly #group: Group
  readonly #transcript: Transcript | undefined
  readonly #commands: Command[] = []
  readonly #counts: Record<string, { submitted: number; succeeded: number }> = Object.create(null)
  /** Completed reads, in the order of their responses. */
  readonly #reads: Placed[] = []
  /** For each node, the functions given to `andThen` whose responses have arrived. */
  readonly #continuations = new Map<number, ((replica: Replica, random: Random) => void)[]>()
  /** Sum of the replicas' indexes when the invariant was called last. */
  #applied = 0
  /** The highest index that any replica has applied. */
  #last: Index = 0
  /** Number of builds that had been replaced when the clients last acted in the calm phase. */
  #replaced = 0
  #turnsAfterUpgrade = 0

  /** @param transcript if given, receives the entries that the replicas apply */
  constructor(group: Group, options: AnyClientOptions, transcript?: Transcript) {
    this.coverage = new Coverage(group.programs.newest)
    this.#model = options.model
    this.#versions = listClients(new MachineView(group.programs.newest), options)
    this.#group = group
    this.#transcript = transcript
    options.beforeRun?.()
  }

  /** Each version has its own counts, so that the successes of one cannot hide the failures of another. */
  get counts(): CommandCounts {
    return this.#counts
  }

  makeState(machine: Machine, nodeid: number): ReplicatedState {
    // Each entry is read as soon as it is applied, so the history can be short.
    const log = new HistoryLog(
      { entriesMax: 2, bytesMax: Number.POSITIVE_INFINITY },
      machine.functions.hasParts,
    )
    const history = new History(log, new MachineView(machine))
    const applied = (entry: AppliedEntry): void => {
      // Before the first entry, each build has its own initial state.
      const states = entry.index > 1 ? entry.states : null
      for (const logged of history.since(entry.index - 1)) {
        this.#transcript?.add(nodeid, logged, states)
        if (entry.index <= this.#last) continue
        for (const record of logged.records) this.coverage.record(record)
      }
      this.#entryApplied(nodeid, entry)
    }
    return new ObservedState(machine, applied, log)
  }

  act(replica: Replica, random: Random): void {
    if (!replica.isStarted) return
    const continuations = this.#continuations.get(replica.nodeid) ?? []
    this.#continuations.delete(replica.nodeid)
    for (const goOn of continuations) goOn(replica, random)
    const version = this.#findVersion(replica)
    version.client(this.#makeClient(version, replica, random))
  }

  mayUpgrade(phase: 'faults' | 'calm'): boolean {
    if (phase === 'calm') return this.#last > 0
    return this.#group.census.statistics.of('write confirmed') >= commandsBeforeUpgrade
  }

  /**
   * A switch needs all voters, so it mostly happens in the calm phase. Clients act at each restart, so that
   * requests are in flight at the switch. They also act after it, so that they use the migrated state.
   */
  actAtRest(): boolean {
    const { setting, census, programs, replicas, world, instant } = this.#group
    if (!setting.upgrade) return false
    const running = [...replicas.values()].filter(({ nodeid }) => world.isRunning(nodeid))
    const replaced = census.statistics.of('build replaced')
    const isAfter = running.some(({ loop }) => loop.replicated.versions.machine === programs.newest.version)
    if (isAfter ? this.#turnsAfterUpgrade++ >= turnsAfterUpgrade : replaced === this.#replaced) return false
    this.#replaced = replaced
    const random = new Random(instant + this.#turnsAfterUpgrade)
    for (const replica of running) {
      this.act(replica, random)
      replica.settle()
    }
    return true
  }

  /**
   * Returns the functions for the version that a replica runs, or else those for the next one that has some.
   */
  #findVersion({ nodeid, loop }: Replica): Version {
    const running = loop.replicated.versions.machine || this.#group.programs.of(nodeid).version
    return this.#versions.find(({ view }) => view.machine.version >= running) as Version
  }

  #makeClient(asker: Asker, replica: Replica, random: Random): AnyClient {
    const { view } = asker
    const { nodeid, waiting } = replica
    return {
      nodeid,
      random,
      waiting,
      as: (caller) => this.#makeClient({ ...asker, caller }, replica, random),
      submit: (name, ...[input]) => {
        if (!view.hasCommand(name)) {
          bad(
            `the machine has no command '${name}': define a reducer of that name, or let the client submit another`,
          )
        }
        return this.#await(asker, nodeid, (onResponse) =>
          this.#submit(asker, replica, name, input, onResponse),
        )
      },
      read: (name, select) =>
        this.#await(asker, nodeid, (onResponse) => this.#read(view, replica, name, select, onResponse)),
    }
  }

  /**
   * A response arrives while a replica is in the middle of a step. So the client continues at its next turn.
   */
  #await<Value>(asker: Asker, nodeid: number, ask: (onResponse: OnResponse) => void): AnyResponse<Value> {
    const listeners: Parameters<AnyResponse<Value>['andThen']>[] = []
    ask((response) => {
      const continuations = this.#continuations.get(nodeid) ?? []
      this.#continuations.set(nodeid, continuations)
      continuations.push((replica, random) => {
        const client = this.#makeClient(asker, replica, random)
        for (const [onResult, onRejection] of listeners) {
          if ('result' in response) onResult(response.result as Value, client)
          else onRejection?.(response.rejection, client)
        }
      })
    })
    return { andThen: (...functions) => void listeners.push(functions) }
  }

  ask(replica: Replica): void {
    replica.read(() => {})
  }

  emitted(replica: Replica, index: Index, events: readonly unknown[]): void {
    const version = this.#findVersion(replica)
    if (version.invariant === undefined) return
    const emitted = version.events.get(replica.nodeid) ?? []
    emitted.push(...events.map((event) => ({ index, event })))
    version.events.set(replica.nodeid, emitted)
  }

  /** Calls the user's invariants if a replica has applied something. */
  look(): void {
    const replicas = [...this.#group.replicas.values()]
    const applied = replicas.reduce((sum, { loop }) => sum + loop.replicated.index, 0)
    if (applied === this.#applied) return
    this.#applied = applied
    for (const version of this.#versions) if (version.invariant !== undefined) this.#check(version, replicas)
  }

  #check(version: Version, replicas: readonly Replica[]): void {
    const { view, events, invariant } = version
    const seen = replicas
      .filter((replica) => this.#findVersion(replica) === version)
      .map(({ nodeid, loop: { replicated } }) => ({
        nodeid,
        index: replicated.index,
        // Before its first entry, a replica has the initial state of its own build, which may be another
        // version.
        state:
          replicated.index === 0 ? view.initial : view.select(replicated.state, replicated.versions.machine),
        nowMs: replicated.timeMs,
        events: events.get(nodeid) ?? [],
      }))
    for (const { nodeid } of seen) events.delete(nodeid)
    const violation = seen.length === 0 ? undefined : invariant?.(seen)
    if (violation) throw new Violation('your invariant', violation)
  }

  /** Compares the history with the user's model. Leaves out commands that no replica has applied. */
  finish(): void {
    const model = this.#model
    if (model === undefined) return
    const commands = this.#commands.flatMap(({ origin, submitted: { number = 0 }, operation }) => {
      const index = this.#generation.commands.indexOf({ origin, place: number })
      return index === undefined ? [] : [{ index, number, operation }]
    })
    // The sort is stable, so reads of one state stay in the order of their responses.
    const placed = [...commands, ...this.#reads].sort((a, b) => a.index - b.index || a.number - b.number)
    const order = placed.map(({ operation }) => operation)
    const violation = violationInOrder(order, model)
    if (violation !== undefined) {
      throw new Violation('I6', `the model does not allow the history of the clients\n${violation}`)
    }
  }

  #entryApplied(nodeid: number, { index, body, responses, hasFiredTimers }: AppliedEntry): void {
    if (body.type === 'commands') {
      for (const { number } of responses) {
        this.#generation.commands.applied(nodeid, { origin: body.origin, place: number }, index)
      }
    }
    // Another replica may have applied this entry before.
    if (index <= this.#last) return
    this.#last = index
    if (hasFiredTimers) this.#group.census.count('timer fired inside the machine')
  }

  #submit(asker: Asker, replica: Replica, name: string, input: unknown, onResponse: OnResponse): void {
    const { view, path, caller } = asker
    const count = this.#counts[path + name] ?? { submitted: 0, succeeded: 0 }
    this.#counts[path + name] = count
    count.submitted += 1
    const variants = this.#parse(view, replica, name, input)
    if (variants === undefined) return
    const invoked = this.#invoke(view, replica, { command: name, input, ...(caller && { caller }) })
    const { incarnation: origin } = replica.state.self
    const submitted = replica.submit(...withCaller(name, variants, caller), (outcome) => {
      if (outcome.type === 'result') count.succeeded += 1
      this.#respond(replica, command, outcome)
      if (isStored(outcome)) onResponse(outcome)
    })
    const command: Command = { origin, submitted, operation: { ...invoked, output: unknownOutput } }
    this.#commands.push(command)
  }

  /** Returns `undefined` if the group has already switched to a version that rejects the command. */
  #parse(
    view: MachineView,
    { loop }: Replica,
    name: string,
    input: unknown,
  ): readonly InputVariant[] | undefined {
    try {
      return view.parse(name, input, loop.replicated.versions.machine, false).variants
    } catch (error) {
      if (!(error instanceof QuorateError && error.code === 'VersionTooNew')) throw error
      this.#group.census.count('rejected for its version')
      return undefined
    }
  }

  #read(
    view: MachineView,
    replica: Replica,
    name: string,
    select: (state: unknown) => unknown,
    onResponse: OnResponse,
  ): void {
    const invoked = this.#invoke(view, replica, { read: name })
    replica.read(() => {
      const { index, state, versions } = replica.loop.replicated
      if (!view.canShow(versions.machine)) {
        this.#group.census.count('rejected for its version')
        return
      }
      const returnedAt = this.#group.confirm(replica, 'read', index, invoked.invokedAt)
      const operation = { ...invoked, output: select(view.select(state, versions.machine)), returnedAt }
      this.#reads.push({ index, number: afterCommands, operation })
      onResponse({ result: operation.output })
    })
  }

  #invoke({ machine }: MachineView, { nodeid }: Replica, request: SimulatedInput): Invoked {
    const hasVersions = this.#group.programs.newest.previous !== undefined
    const input = hasVersions ? { ...request, version: machine.version } : request
    return { client: nodeid, input, invokedAt: ++this.#group.instant }
  }

  #respond(replica: Replica, command: Command, outcome: SubmitResult): void {
    if (!isStored(outcome)) {
      this.#group.census.count(
        outcome.type === 'other-version' ? 'rejected for its version' : 'outcome unknown',
      )
      return
    }
    const { origin, operation } = command
    const { number } = outcome
    const index = this.#generation.commands.indexOf({ origin, place: number })
    if (index === undefined) {
      throw new Violation('I5', `command ${origin}.${number} has a response, but no replica has applied it`)
    }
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

type StoredOutcome = Extract<SubmitResult, { type: 'result' | 'rejected' }>

const isStored = (outcome: SubmitResult): outcome is StoredOutcome =>
  outcome.type === 'result' || outcome.type === 'rejected'

export interface AppliedEntry {
  readonly index: Index
  readonly states: readonly [before: unknown, after: unknown]
  readonly body: EntryBody
  /**
   * Responses to the commands of this entry, except repeated ones that an earlier entry has already applied.
   */
  readonly responses: readonly StoredOutcome[]
  readonly hasFiredTimers: boolean
}

/** The replicated state of a user's machine. Reports each entry that it applies. */
export class ObservedState extends ReplicatedState {
  readonly #applied: (entry: AppliedEntry) => void

  constructor(machine: Machine, applied: (entry: AppliedEntry) => void, history: HistoryLog | null = null) {
    super(machine, { guard: true, history })
    this.#applied = applied
  }

  override *applyInSteps(
    ...[index, body, own, pacer]: Parameters<ReplicatedState['applyInSteps']>
  ): ReturnType<ReplicatedState['applyInSteps']> {
    const dueMs = this.nextTimerMs
    const before = this.state
    const origin = body.type === 'commands' ? body.origin : own
    const last = this.storedOutcomes(origin).at(-1)?.number ?? 0
    const applied = yield* super.applyInSteps(index, body, own, pacer)
    const responses = this.storedOutcomes(origin)
      .filter(isStored)
      .filter(({ number }) => number > last)
    this.#applied({
      index,
      states: [before, this.state],
      body,
      responses,
      hasFiredTimers: dueMs !== null && dueMs <= this.timeMs,
    })
    return applied
  }
}
