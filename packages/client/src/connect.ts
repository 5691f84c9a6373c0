// The typed client of any service that `defineService` has made. Its types come from the service's
// definition, and nothing is generated.

import { createByName } from '@quorate/util'
import type { SignalOptions } from './base/abort.ts'
import type { CommandOptions, Operations, ServiceCallsOptions } from './base/calls.ts'
import {
  type Page,
  type QueryOptions,
  ServiceCalls,
  ServiceRejection,
  type ServiceTypes,
} from './base/calls.ts'
import { Login, type TokenSource } from './base/login.ts'
import { Nodes, type NodesOptions } from './base/nodes.ts'
import { type Live, type LiveResult, LiveValues } from './base/streams/live.ts'
import type { Stream, StreamOptions, WatchOptions } from './base/streams/watches.ts'
import type { AdminOperations } from './types.ts'

/** A result of `defineService`. Only the compiler has its property `types`. */
export interface TypedService<Types extends ServiceTypes = ServiceTypes> {
  readonly types?: Types
}

type Calls<All, Options> = {
  readonly [Name in keyof All]: All[Name] extends (...input: infer Input) => infer Result
    ? (...args: [...Input, options?: Options]) => Promise<Awaited<Result>>
    : never
}

type Watches<All> = {
  readonly [Name in keyof All]: All[Name] extends (...input: infer Input) => infer Value
    ? (...args: [...Input, options?: WatchOptions<Input[0], Value>]) => Stream<Value>
    : never
}

type Lives<All> = {
  readonly [Name in keyof All]: All[Name] extends (...input: infer Input) => infer Value
    ? (...input: Input) => Live<LiveResult<Value>>
    : never
}

type Lists<All> = {
  readonly [Name in keyof All as All[Name] extends (...input: never) => Page
    ? Name
    : never]: All[Name] extends (...input: infer Input) => Page<infer Item>
    ? (...args: [...Input, options?: QueryOptions]) => AsyncGenerator<Item, void>
    : never
}

export interface ConnectOptions extends Omit<NodesOptions, 'token'> {
  /**
   * The first login. The client calls a function before its first request, and again when a node rejects the
   * token. If it throws, the call is retried until its deadline. If it returns `null`, the client is signed
   * out until `setToken`. All its tokens must belong to one identity: change the user with `setToken`.
   */
  readonly token?: TokenSource
  /** The `namespace` of the service. Default: none. */
  readonly namespace?: string
}

/**
 * The operations of one service. Every call can throw a `ServiceError`. Its code is `unavailable` if no node
 * has responded within `deadlineMs`, and `bad-request` if the input does not fit its schema.
 */
export interface ServiceClient<Types extends Operations> {
  /**
   * One function for each exposed command. It repeats the command until a node responds, and the group
   * applies it only once. If it throws, the `outcome` of the error says whether the command may have been
   * applied.
   *
   * Concurrent commands are applied in any order. To order two commands, await the first.
   */
  readonly submit: Calls<Types['commands'], CommandOptions>
  /** One function for each query. The response includes every command that was confirmed before the call. */
  readonly query: Calls<Types['queries'], QueryOptions>
  /** One function for each query that returns a page. It yields the items of all pages. */
  readonly list: Lists<Types['queries']>
  /**
   * One function for each watch. For rows of a table, it yields lists: first all rows, even if there are
   * none, and then the changes of one or more whole commands. For another value, it yields the value and then
   * newer ones. After a lost connection, it continues at any node, and never goes back. Once it has started,
   * it waits for a node without a timeout.
   */
  readonly watch: Watches<Types['watches']>
  /**
   * One function for each watch. It returns the live value that keeps the watch's current result. Equal
   * inputs get the same object, so you can call it in each render.
   */
  readonly live: Lives<Types['watches']>
  /**
   * Yields the machine's events, from the start of the stream on: see `Stream.start`. It resumes like a
   * watch.
   *
   * @throws {ServiceError} `too-old`, `superseded`: events were missed, and no node has them
   */
  events(options?: StreamOptions): Stream<(Types & ServiceTypes)['event']>
  /** Returns whether the machine has rejected a command: with this code, or with any if none is given. */
  isRejection<Code extends (Types & ServiceTypes)['rejectionCode']>(
    error: unknown,
    code?: Code,
  ): error is ServiceRejection<Code>
}

/** The built-in service of each node: status, tokens, TLS, members, settings and the log. */
export type AdminClient = ServiceClient<AdminOperations>

/** The result of `connect`. */
export interface Connection<Service extends TypedService>
  extends ServiceClient<TypesOf<Service>>,
    AsyncDisposable {
  /** Returns the client of a part of `combineServices`. */
  part<Name extends keyof PartsOf<Service> & string>(
    name: Name,
  ): ServiceClient<TypesOf<PartsOf<Service>[Name]>>
  readonly admin: AdminClient
  /**
   * Resolves once each live value with a subscriber includes every command that was confirmed before this
   * call, or has an error instead. It costs one request for each live value.
   *
   * @throws {ServiceError} `unavailable`: this has not happened within `outageDeadlineMs`, or the client was
   * closed
   * @throws the signal's reason
   */
  sync(options?: SignalOptions): Promise<void>
  /**
   * Replaces the login. Live values are empty when this returns, and then start again. Open calls, lists,
   * watches and events fail with `login-ended`. A command is never repeated under the new login, and its
   * `outcome` may be `unknown`. A closed client stays closed.
   *
   * @param token as the option `token`. With `null`, calls fail immediately with `unauthorized`
   * @throws {TypeError} the token cannot be sent. The client is then signed out
   */
  setToken(token: TokenSource): void
  /** Closes the connections. Calls and watches that are still open fail with `unavailable`. */
  close(): Promise<void>
}

type TypesOf<Service> = Service extends TypedService ? NonNullable<Service['types']> : never
type PartsOf<Service> = Service extends { readonly parts: infer Parts } ? Parts : unknown

/** A command expires with the deadline. When a host dies, a group with a token of 10 s stalls for 22 s. */
const defaultDeadlineMs = 30_000

/**
 * Returns a client of a service. It opens connections when it needs them, and runs in Node.js and in
 * browsers.
 *
 * ```ts
 * import type { service } from './service.ts'
 *
 * await using ipam = connect<typeof service>(['http://10.0.0.1:8080', 'http://10.0.0.2:8080'], { token })
 * const lease = await ipam.submit.allocate({ pool: 'lan', owner: 'ann' })
 * for await (const changes of ipam.watch.leases()) console.log(changes)
 * ```
 *
 * @param urls of the nodes, the nearest first. The client asks the same node until that node stops
 *   responding. In a browser, a URL may be relative
 * @param options `deadlineMs` defaults to 30,000 here
 * @throws {TypeError} the list is empty, or an entry is not a URL
 */
export function connect<Service extends TypedService>(
  urls: string | readonly string[],
  { namespace, ...options }: ConnectOptions = {},
): Connection<Service> {
  const login = new Login(
    (token) => new Nodes([urls].flat(), { ...options, token }, defaultDeadlineMs),
    options.token,
  )
  const close = async (): Promise<void> => login.close()
  return {
    ...createClient<TypesOf<Service>>(login, namespace),
    part: (name) => createClient(login, name),
    admin: createClient(login, 'admin', { isNumbered: isNumberedInAdmin }),
    sync: (options) => LiveValues.of(login.nodes).sync(options),
    setToken: (token) => login.replace(token),
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** Like `connect(urls).admin`, through connections that the caller owns. */
export const connectAdmin = (nodes: Nodes): AdminClient =>
  connectThrough(nodes, 'admin', { isNumbered: isNumberedInAdmin })

/**
 * C4.7 of docs/internals/calls.md. A setting of one node, which names that node, must change even without a
 * majority.
 */
function isNumberedInAdmin(name: string, input: unknown): boolean {
  if (name === 'setSetting' || name === 'unsetSetting') {
    return (input as { readonly node?: number } | undefined)?.node === undefined
  }
  return ['drain', 'resume', 'holdUpgrades', 'releaseUpgrades', 'revoke', 'enableTls', 'disableTls'].includes(
    name,
  )
}

/** Like `connect`, through connections that the caller owns. */
export function connectThrough<Types extends Operations>(
  nodes: Nodes,
  namespace: string | undefined,
  options?: ServiceCallsOptions,
): ServiceClient<Types> {
  return createClient({ nodes }, namespace, options)
}

function createClient<Types extends Operations>(
  login: Pick<Login, 'nodes'>,
  namespace: string | undefined,
  options?: ServiceCallsOptions,
): ServiceClient<Types> {
  let calls: ServiceCalls | undefined
  const current = (): ServiceCalls => {
    if (calls?.nodes !== login.nodes) calls = new ServiceCalls(login.nodes, namespace, options)
    return calls
  }
  const client = {
    [Symbol.toStringTag]: 'ServiceClient',
    submit: byName((...call) => current().submit(...call)),
    query: byName((...call) => current().query(...call)),
    list: byName((...call) => current().list(...call)),
    watch: byName((...call) => current().watch(...call)),
    live: byName((name, input) => current().live(name, input)),
    events: (given?: StreamOptions) => current().events(given),
    isRejection: (error: unknown, code?: string): error is ServiceRejection =>
      error instanceof ServiceRejection && error.code === (code ?? error.code),
  }
  return client as ServiceClient<Types>
}

/**
 * Returns an object that has a function for every name. Only the compiler knows which names the service has.
 */
const byName = (call: (name: string, input: unknown, options: never) => unknown): object =>
  createByName((name) => (input: unknown, options: never) => call(name, input, options))
