// The types with which users of `simulate` describe their clients and their checks. A `client` function
// decides what to submit and read, an `invariant` inspects the replicas as they apply entries, and a `model`
// says which responses are correct. `perform` has the handlers of effects, and `check` inspects the final state.
// The implementation is in clients-workload.ts.

import type { Caller, EffectAttempt, Rejection } from '@quorate/core'
import type { Machine } from '@quorate/core/internal/simulation'
import type { Model } from '../../checker/history.ts'
import type { Random } from '../world/random.ts'

/** A request as the model sees it: either a command, or the name that the client gave to a read. */
export type SimulatedInput = (
  | { readonly command: string; readonly input: unknown; readonly caller?: Caller }
  | { readonly read: string }
) & {
  /** The version of the machine whose `client` made the request. Omitted if the machine has no `previous`. */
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
   * Registers handlers for the response, which run the next time that this node's clients act. For further
   * requests, use the `client` that is passed to the handler.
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

/** Submits and reads at one replica. Valid only during one call of `client`. */
export interface SimulatedClient<State, Commands> {
  readonly nodeid: number

  /** Use this as your only source of randomness, so that a seed always produces the same run. */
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
   * Returns a client whose commands reach their reducers with `caller` as `ctx.caller`. The client that is
   * passed to an `andThen` handler keeps this caller.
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

  /** Events emitted since the invariant's last call. After a restart, a replica can emit some again. */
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
   * Lets the clients of one replica submit and read. Called repeatedly in the faulty phase, and around
   * an upgrade.
   */
  readonly client: (client: SimulatedClient<State, Commands>) => void

  /**
   * Describes what is wrong with the replicas, or returns `undefined`. Called after each step that applies an
   * entry.
   */
  readonly invariant?: (replicas: readonly SimulatedReplica<State>[]) => string | undefined | false

  /**
   * `client`, `invariant` and `previous` for the machine's `previous` version. They are used instead while
   * a replica runs that version. Required if the machine has `migrate`.
   */
  readonly previous?: PreviousClientOptions<Previous>
}

/** The `previous` option of `simulate`, for an older version of the machine. */
export type PreviousClientOptions<M> =
  M extends Machine<infer State, infer Commands> ? VersionOptions<State, Commands, M['previous']> : never

/** The second argument of a handler in `simulate`. */
export interface SimulatedAttempt<Commands>
  extends Pick<EffectAttempt, 'id' | 'key' | 'token' | 'attempt'>,
    Pick<SimulatedClient<unknown, Commands>, 'nodeid' | 'random'> {
  /**
   * Sends a command from the outside world, such as a webhook that this work causes. It arrives at any node,
   * before or after the attempt's outcome, and is repeated until it gets a response.
   */
  submit<Name extends keyof Commands & string>(name: Name, ...input: Input<Commands[Name]>): void
}

/** Like the handlers of `replica.perform`, but synchronous. */
export type SimulatedHandlers<Commands, Effects> = {
  readonly [Name in keyof Effects]?: (
    input: Input<Effects[Name]>[0],
    attempt: SimulatedAttempt<Commands>,
  ) => Result<Effects[Name]>
}

export interface ClientOptions<State, Commands, Previous = undefined, Effects = unknown>
  extends VersionOptions<State, Commands, Previous> {
  /**
   * Called before each run, including the runs that shrink a failure. Use it to reset any state that `client`
   * and `invariant` keep.
   */
  readonly beforeRun?: () => void

  /** Sequential model of the machine. At the end of a run, the history of all clients must conform to it. */
  readonly model?: SimulatedModel

  /**
   * Handlers for the machine's effects, which every replica offers to perform. The seed lets some attempts
   * fail or time out, and loses some together with their node, before or after their handler ran.
   */
  readonly perform?: SimulatedHandlers<Commands, Effects>

  /**
   * Describes what is wrong with the final state, or throws. With `check` or `perform`, a run continues after
   * the faults until its effects have ended and its timers have fired, even if they are months away.
   */
  // biome-ignore lint/suspicious/noConfusingVoidType: a check that asserts returns nothing
  readonly check?: (state: State) => string | false | undefined | void
}

/** The options as the simulator handles them internally, without the types of a particular machine. */
export type AnyClientOptions = ClientOptions<unknown, AnyCommands, Machine, AnyCommands>

export type AnyHandlers = Readonly<
  Record<string, (input: unknown, attempt: SimulatedAttempt<AnyCommands>) => unknown>
>

export type AnyCommands = Record<string, (input: unknown) => unknown>
