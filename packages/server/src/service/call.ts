// One call of an operation, as the operation's code sees it. dispatch/run/call.ts implements it.

import type { Identity, Page } from '@quorate/client'
import type { Caller, Commands, Machine, Schema, StateOf } from '@quorate/core'
import type { Scope } from '../access/prefixes.ts'
import type { Followed, OutputOf, Rows } from './operation.ts'
import type { PageEntry, PageInput } from './pages.ts'
import type { ServiceNode } from './service-node.ts'

/** The commands of a machine, with the inputs that their reducers get. */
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
 * The call of a query. Code that awaits one of its methods resumes in the client's turn. If the client has
 * gone, the methods throw instead, unless the call has already submitted a command.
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
  /** True once the client has disconnected, or its credential has ended. */
  readonly isClosed: boolean
  /** True if the client accepts this node's own state, which may be out of date. */
  readonly isStale: boolean

  /**
   * Returns the names of a kind, such as `locks`, that the caller may use. Name the kind in `operationsOf`.
   */
  scope(kind: Scopes): Scope

  /** Reads as `ServiceNode.read` does, or from this node's own state if `isStale`. */
  read<T>(select: (state: StateOf<M>) => T): Promise<Awaited<T>>

  /**
   * Reads one page of a list. The node serves other clients meanwhile.
   *
   * @param list returns a table, or the result of its `range`, `prefix` or `where`. Any other list must
   *   itself start after `input.cursor`, as that of `Scope.list` does
   * @param show turns a row into an item, or skips it with `undefined`. Default: the row itself
   */
  page<Row, Item = Row>(
    input: PageInput,
    list: (state: StateOf<M>) => Iterable<PageEntry<Row>>,
    show?: (row: Row, key: string, state: StateOf<M>) => Item | undefined,
  ): Promise<Page<NoInfer<Item>>>

  /**
   * Waits until `isDone` accepts the selected value, or until the client's `holdMs` is over. Returns the
   * value at that moment. It starts with this node's state, so `submit` or `read` first. To submit a command
   * when the state allows it, use the option `retry` instead.
   *
   * `select` runs again only if something has changed that it has read of its argument. So it must depend on
   * nothing else that changes. The determinism guard checks this for both functions.
   *
   * @throws {TypeError} the operation does not have `waits: true`
   */
  until<T>(select: (state: StateOf<M>) => T, isDone: (value: T) => boolean): Promise<T>
}

/** The call of a command. */
export interface Call<M extends Machine = Machine, Context = unknown, Scopes extends string = never>
  extends QueryCall<M, Context, Scopes> {
  /** The key that all copies of this call share; `undefined` if the client has sent none. */
  readonly idempotencyKey: string | undefined
  /**
   * Submits a command for the caller. The reducer gets the input as it is: the operation's schema replaces
   * that of the machine. If the client retries, the code runs again, and its command gets the first outcome.
   * So take the result of the operation from that of the command, and not from a read: the state may have
   * changed since the first run.
   *
   * A call can submit only one command, and a second throws. Commands that bypass this, such as those of
   * `node.submit`, can be applied twice. Once the operation has failed, `submit` throws, too. The response
   * waits for the command, even if the code does not.
   */
  readonly submit: ParsedCommands<M>
}

/** The call of a watch, which lasts until its stream closes. */
export interface WatchCall<M extends Machine = Machine, Context = unknown, Scopes extends string = never>
  extends QueryCall<M, Context, Scopes> {
  /**
   * Return this from `open` to report a function of the state, as the short form does. The stream resumes at
   * any node. If `select` returns a table or a part of one, the schema `result` describes its rows.
   */
  follow<Value>(select: (state: StateOf<M>) => Value): Followed<Value>
  /**
   * Follows rows, and filters or reshapes them as `page` does. The schema `result` describes the items.
   *
   * @param show turns a row into an item, or hides it with `undefined`. It may depend on the input and the
   *   caller. The client gets an item again only if its row changes. So whatever `show` reads of `state` must
   *   change together with the row
   */
  follow<Row, Item>(
    select: (state: StateOf<M>) => Rows<Row>,
    show: (row: Row, key: string, state: StateOf<M>) => Item | undefined,
  ): Followed<Rows<NoInfer<Item>>>
  /** Tells the node that the feed has new values from another source than the state. */
  readonly wake: () => void
  /** Runs a function when the stream closes, as in `call.defer(() => emitter.off('news', call.wake))`. */
  defer(end: () => void): void
}
