// The `call` object that an operation receives along with its input. It identifies the caller, and lets the
// operation read the state, wait for changes and submit a command. dispatch/run/call.ts implements it.

import type { Identity, Page } from '@quorate/client'
import type { Caller, Commands, Machine, Schema, StateOf } from '@quorate/core'
import type { Scope } from '../access/prefixes.ts'
import type { Followed, OutputOf, Rows } from './operation.ts'
import type { PageEntry, PageInput } from './pages.ts'
import type { ServiceNode } from './service-node.ts'

/** A machine's commands, typed to take the already parsed inputs that their reducers receive. */
export type ParsedCommands<M> = {
  readonly [Name in keyof Commands<M>]: M extends {
    readonly definition: { readonly inputs: { readonly [Key in Name]: infer Input extends Schema } }
  }
    ? Commands<M>[Name] extends (...input: never) => infer Result
      ? (input: OutputOf<Input>) => Result
      : never
    : Commands<M>[Name]
}

/**
 * The call that a query receives. Code that awaits one of its methods resumes in the client's time slice. If
 * the client has disconnected, the methods throw instead, unless the call has already submitted a command.
 */
export interface QueryCall<M extends Machine = Machine, Context = unknown, Scopes extends string = never> {
  readonly node: ServiceNode<M>

  /** The result of the service's `setup` on this node. */
  readonly context: Context

  /** The authenticated client. */
  readonly identity: Identity

  /** The client as reducers see it. */
  readonly caller: Caller

  /** IP address of the client, or `socket` if it uses the operator's socket. */
  readonly address: string

  /** SHA-256 of the group's token or certificate that the client has presented; otherwise `null`. */
  readonly credential: string | null

  /** True once the client has disconnected, or its credential has expired or been revoked. */
  readonly isClosed: boolean

  /** True if the client accepts this node's own state, which may be out of date. */
  readonly isStale: boolean

  /**
   * Returns the names of a kind, such as `locks`, that the caller may use. Declare the kind in
   * `operationsOf`.
   */
  scope(kind: Scopes): Scope

  /** Reads linearizably like `ServiceNode.read`, or reads this node's local state if `isStale` is set. */
  read<T>(select: (state: StateOf<M>) => T): Promise<Awaited<T>>

  /**
   * Reads one page of a list. The node keeps serving other clients while it does.
   *
   * @param list returns a table, or the result of its `range`, `prefix` or `where`. Any other list must
   *   itself start after `input.cursor`, as `Scope.list` does
   * @param show turns a row into an item, or skips it with `undefined`. Default: the row itself
   */
  page<Row, Item = Row>(
    input: PageInput,
    list: (state: StateOf<M>) => Iterable<PageEntry<Row>>,
    show?: (row: Row, key: string, state: StateOf<M>) => Item | undefined,
  ): Promise<Page<NoInfer<Item>>>

  /**
   * Waits until `isDone` accepts the selected value or the client's `holdMs` is over, and returns the value
   * at that moment. It starts from this node's local state, so call `submit` or `read` first. To submit a
   * command as soon as the state allows it, use the option `retry` instead.
   *
   * `select` only runs again when a part of the state that it read changes, so it must not depend on anything
   * else that can change. The determinism guard checks this for both functions.
   *
   * @throws {TypeError} if the operation does not have `waits: true`
   */
  until<T>(select: (state: StateOf<M>) => T, isDone: (value: T) => boolean): Promise<T>
}

/** The call that a command receives. */
export interface Call<M extends Machine = Machine, Context = unknown, Scopes extends string = never>
  extends QueryCall<M, Context, Scopes> {
  /** The key that all copies of this call share; `undefined` if the client has sent none. */
  readonly idempotencyKey: string | undefined

  /**
   * Submits a command on behalf of the caller. The reducer gets the input unchanged, because the operation's
   * schema replaces the machine's. The response waits for the command even if the operation does not.
   *
   * If the client retries, the operation runs again and its command returns the original outcome. Derive the
   * operation's result from that outcome rather than from a read, because the state may have changed since.
   *
   * A call can submit only one command. `submit` throws if it is used a second time, or after the operation
   * has failed. Commands that bypass it, such as those sent with `node.submit`, can be applied twice.
   */
  readonly submit: ParsedCommands<M>
}

/** The call that a watch receives. It lasts until the stream closes. */
export interface WatchCall<M extends Machine = Machine, Context = unknown, Scopes extends string = never>
  extends QueryCall<M, Context, Scopes> {
  /**
   * Return this from `open` to report a function of the state, as the short form does. The stream resumes at
   * any node. If `select` returns a table or a part of one, the schema `result` describes its rows.
   */
  follow<Value>(select: (state: StateOf<M>) => Value): Followed<Value>

  /**
   * Follows rows, and filters or reshapes them as `page` does. The `result` schema describes the items.
   *
   * @param show turns a row into an item, or hides it by returning `undefined`. It may depend on the input
   * and the caller. An item is only sent again when its row changes, so anything that `show` reads from
   * `state` must change together with the row
   */
  follow<Row, Item>(
    select: (state: StateOf<M>) => Rows<Row>,
    show: (row: Row, key: string, state: StateOf<M>) => Item | undefined,
  ): Followed<Rows<NoInfer<Item>>>

  /** Tells the node that the feed has new values from a source other than the state. */
  readonly wake: () => void

  /** Runs a function when the stream closes, as in `call.defer(() => emitter.off('news', call.wake))`. */
  defer(end: () => void): void
}
