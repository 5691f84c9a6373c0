// An operation is one thing that a client can call. Most follow from the machine alone. `operationsOf` makes the others:
// those that run code on the node, for example to wait for a change, or to page through a table.

import type { Machine, Schema } from '@quorate/core'
import type { Role } from '../access/rules.ts'
import type { Call, WatchCall } from '../dispatch/call.ts'

export type InputOf<S extends Schema> = NonNullable<S['~standard']['types']>['input']
export type OutputOf<S extends Schema> = NonNullable<S['~standard']['types']>['output']

/**
 * Returns the names that a parsed input concerns, by their kind, as in `({ pool }) => ({ pools: pool })`. An identity with
 * prefixes needs one for each of these names. `undefined` stands for all names of its kind.
 */
export type FindNames<Input> = (
  input: Input,
) => Readonly<Record<string, string | readonly string[] | undefined>>

/** The options that all kinds of operations have. */
interface OperationOptions<Input extends Schema, Result extends Schema> {
  /** One sentence for the OpenAPI document. */
  readonly summary: string
  /** Lowest role that may call it. */
  readonly role: Role
  /**
   * Admits identities with prefixes. With `scoped`, the operation itself checks their names, and omits foreign ones from
   * its result: see `Call.scope`. Default: only identities without restrictions may call it.
   */
  readonly names?: FindNames<OutputOf<Input>> | 'scoped'
  readonly input: Input
  /** The client gets the result as this schema parses it. So it gets no fields that the schema does not list. */
  readonly result: Result
}

/** A result, before its schema has parsed it. It may be a part of the frozen state. */
type Returned<T> = T extends Uint8Array | Date
  ? T
  : T extends object
    ? { readonly [Key in keyof T]: Returned<T[Key]> }
    : T

interface QueryDefinition<M extends Machine, Context, Input extends Schema, Result extends Schema>
  extends OperationOptions<Input, Result> {
  /** True if it uses `Call.until`. Clients then say with `holdMs` how long it may wait. Default: false. */
  readonly waits?: boolean
  /** To deny the request, throw a `Rejection` or a `RequestError`. */
  run(
    input: OutputOf<Input>,
    call: Call<M, Context>,
  ): Returned<InputOf<Result>> | Promise<Returned<InputOf<Result>>>
}

export interface CommandDefinition<M extends Machine, Context, Input extends Schema, Result extends Schema>
  extends QueryDefinition<M, Context, Input, Result> {
  /**
   * True if a repeated request does no harm, so that it needs no `Idempotency-Key`. Otherwise, `run` must submit exactly
   * one command, whose input follows from the request alone. Default: false.
   */
  readonly idempotent?: boolean
  /** Fields of the input that the audit shows. With this option, the calls of operators are audited whatever `role` is. */
  readonly audit?: readonly string[]
  /** Maximum size of the input as JSON, in bytes. Default: 65,536. */
  readonly inputBytesMax?: number
}

/**
 * Returns the values that are new since its last call. `null` closes the stream, and the client reconnects.
 * If the feeds of several clients return the same frozen object, the node encodes it only once.
 */
export type Feed<Value> = () => readonly Value[] | null

export interface WatchDefinition<M extends Machine, Context, Input extends Schema, Result extends Schema>
  extends OperationOptions<Input, Result> {
  /**
   * Starts the watch for one client. The node calls the feed at the start and after each `call.wake()`, but only when the
   * client can receive more. So a feed that reads the state needs no buffer for a slow client.
   */
  open(
    input: OutputOf<Input>,
    call: WatchCall<M, Context>,
  ): Feed<Returned<InputOf<Result>>> | Promise<Feed<Returned<InputOf<Result>>>>
}

/** The kinds of operations. Each is the first segment of their paths. */
export type Kind = 'commands' | 'queries' | 'watches'

/** A result of `operationsOf`, for the option `operations` of `defineService`. */
export interface Operation<K extends Kind = Kind, Input = unknown, Result = unknown> {
  readonly kind: K
  readonly definition: object
  /** Only the compiler has this property. */
  readonly types?: { readonly input: Input; readonly result: Result }
}

/** The result of `operationsOf`. */
export interface OperationBuilder<M extends Machine, Context> {
  command<Input extends Schema, Result extends Schema>(
    definition: CommandDefinition<M, Context, Input, Result>,
  ): Operation<'commands', InputOf<Input>, OutputOf<Result>>
  query<Input extends Schema, Result extends Schema>(
    definition: QueryDefinition<M, Context, Input, Result>,
  ): Operation<'queries', InputOf<Input>, OutputOf<Result>>
  watch<Input extends Schema, Result extends Schema>(
    definition: WatchDefinition<M, Context, Input, Result>,
  ): Operation<'watches', InputOf<Input>, OutputOf<Result>>
}

/**
 * Returns the functions that define operations for a machine. `Context` is the result of the service's `setup`.
 *
 * ```ts
 * const define = operationsOf<typeof ipam>()
 * const leases = define.query({
 *   summary: 'Lists the leases',
 *   role: 'reader',
 *   input: z.strictObject(pageFields),
 *   result: pageOf(lease),
 *   run: (page, call) => call.page(page, (state) => call.scope('pools').list(state.leases, page)),
 * })
 * export const service = defineService({ machine: ipam, operations: { leases } })
 * ```
 */
export const operationsOf = <M extends Machine, Context = undefined>(): OperationBuilder<M, Context> => ({
  command: (definition) => ({ kind: 'commands', definition }),
  query: (definition) => ({ kind: 'queries', definition }),
  watch: (definition) => ({ kind: 'watches', definition }),
})
