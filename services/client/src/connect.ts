// A typed client for any service created with `defineService`. The types are inferred from the service's
// definition, so no code generation is needed.

import { createByName } from '@quorate/util'
import type { SignalOptions } from './base/abort.ts'
import {
  type CommandOptions,
  type Operations,
  type Page,
  type QueryOptions,
  ServiceCalls,
  type ServiceCallsOptions,
  ServiceRejection,
  type ServiceTypes,
} from './base/calls.ts'
import { Login, type TokenSource } from './base/login.ts'
import { clientOptionNames, Nodes, type NodesOptions } from './base/nodes.ts'
import { checkNoOptions, checkOptions } from './base/options.ts'
import type { Live, LiveResult } from './base/streams/live.ts'
import { LiveValues } from './base/streams/live-values.ts'
import type { Stream, StreamOptions, WatchOptions } from './base/streams/watches.ts'
import type { AdminOperations } from './types.ts'

/** A service created with `defineService`. Its `types` property exists only at compile time. */
export interface TypedService<Types extends ServiceTypes = ServiceTypes> {
  readonly types?: Types
}

/** Maps each command or query to an async function that also accepts options. */
type Calls<All, Options> = {
  readonly [Name in keyof All]: All[Name] extends (...input: infer Input) => infer Result
    ? (...args: [...Input, options?: Options]) => Promise<Awaited<Result>>
    : never
}

/** Maps each watch to a function that returns a stream. */
type Watches<All> = {
  readonly [Name in keyof All]: All[Name] extends (...input: infer Input) => infer Value
    ? (...args: [...Input, options?: WatchOptions<Input[0], Value>]) => Stream<Value>
    : never
}

/** Maps each watch to a function that returns a live value. */
type Lives<All> = {
  readonly [Name in keyof All]: All[Name] extends (...input: infer Input) => infer Value
    ? (...input: Input) => Live<LiveResult<Value>>
    : never
}

/** Maps each paginated query to a generator of its items, and omits all other queries. */
type Lists<All> = {
  readonly [Name in keyof All as All[Name] extends (...input: never) => Page
    ? Name
    : never]: All[Name] extends (...input: infer Input) => Page<infer Item>
    ? (...args: [...Input, options?: QueryOptions]) => AsyncGenerator<Item, void>
    : never
}

export interface ConnectOptions extends Omit<NodesOptions, 'token'> {
  /**
   * The initial access token, or a function that returns one. The client calls the function before its first
   * request, and again when a node rejects the token. If the function throws, the call is retried until its
   * deadline, and if it returns `null`, the client is signed out until `setToken`. All of its tokens must
   * belong to the same identity, so use `setToken` to switch users.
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
   * One function for each exposed command. It retries the command until a node responds, and the group
   * applies it only once. If it throws, the error's `outcome` says whether the command may have been applied.
   *
   * Concurrent commands are applied in any order. To order two commands, await the first.
   */
  readonly submit: Calls<Types['commands'], CommandOptions>

  /** One function for each query. The response includes every command that was confirmed before the call. */
  readonly query: Calls<Types['queries'], QueryOptions>

  /** One function for each query that returns a page. It yields the items of all pages. */
  readonly list: Lists<Types['queries']>

  /**
   * One function for each watch. A watch of table rows yields lists: first all rows, even if there are none,
   * and then the changes made by one or more whole commands. Any other watch yields the current value and
   * then each newer one.
   *
   * After a lost connection, a watch resumes at any node and never goes back in time. Once it has started, it
   * waits indefinitely for a node.
   */
  readonly watch: Watches<Types['watches']>

  /**
   * One function for each watch. It returns the live value that keeps the watch's current result. Equal
   * inputs get the same object, so you can call it in each render.
   */
  readonly live: Lives<Types['watches']>

  /**
   * Yields the events emitted after the stream starts (see `Stream.start`). It resumes like a watch.
   *
   * @throws {ServiceError} `too-old` or `superseded` if events were missed and no node still has them
   */
  events(options?: StreamOptions): Stream<(Types & ServiceTypes)['event']>

  /** Returns whether an error is the machine's rejection of a command, optionally with a specific code. */
  isRejection<Code extends (Types & ServiceTypes)['rejectionCode']>(
    error: unknown,
    code?: Code,
  ): error is RejectionOf<(Types & ServiceTypes)['rejectionData'], Code>
}

/** One `ServiceRejection` for each code, so that a check of `code` narrows `data`. */
type RejectionOf<Data, Code extends string> = Code extends keyof Data
  ? ServiceRejection<Code, Data[Code]>
  : ServiceRejection<Code>

/** The built-in service of each node: status, tokens, TLS, members, settings and the log. */
export type AdminClient = ServiceClient<AdminOperations>

/** The result of `connect`. */
export interface Connection<Service extends TypedService>
  extends ServiceClient<TypesOf<Service>>,
    AsyncDisposable {
  /** Returns the client for one of the services that were passed to `combineServices`. */
  part<Name extends keyof PartsOf<Service> & string>(
    name: Name,
  ): ServiceClient<TypesOf<PartsOf<Service>[Name]>>

  readonly admin: AdminClient

  /**
   * Resolves once each live value with a subscriber includes every command that was confirmed before this
   * call, or has an error instead. It costs one request for each live value.
   *
   * @throws {ServiceError} `unavailable` if this has not happened within `outageDeadlineMs`, or the client
   * was closed
   * @throws the signal's reason
   */
  sync(options?: SignalOptions): Promise<void>

  /**
   * Replaces the login. Live values are empty when this returns, and then start again. Open calls, lists,
   * watches and events fail with `login-ended`. A command is never repeated under the new login, and its
   * `outcome` may be `unknown`. A closed client stays closed.
   *
   * @param token same as the `token` option. With `null`, calls fail immediately with `unauthorized`
   * @throws {TypeError} if the token is malformed, or a URL would expose it (see `allowTokenOverHttp`). The
   * client is then signed out
   */
  setToken(token: TokenSource): void

  /** Closes the connections. Calls and watches that are still open fail with `unavailable`. */
  close(): Promise<void>
}

type TypesOf<Service> = Service extends TypedService ? NonNullable<Service['types']> : never
type PartsOf<Service> = Service extends { readonly parts: infer Parts } ? Parts : unknown

/**
 * A command expires at its deadline, so this has to cover a stall. With a Corosync token timeout of 10 s, the
 * group stalls for 22 s when a host dies.
 */
const defaultDeadlineMs = 30_000

/**
 * Returns a client of a service. It opens connections on demand, and runs in Node.js and in browsers.
 *
 * ```ts
 * import type { service } from './service.ts'
 *
 * await using ipam = connect<typeof service>(['https://10.0.0.1:8080', 'https://10.0.0.2:8080'], { token })
 * const lease = await ipam.submit.allocate({ pool: 'lan', owner: 'ann' })
 * for await (const changes of ipam.watch.leases()) console.log(changes)
 * ```
 *
 * @param urls the nodes' URLs, nearest first. The client uses the same node until that node stops
 *   responding. In a browser, a URL may be relative
 * @param options `deadlineMs` defaults to 30,000 here
 * @throws {TypeError} if the list is empty, an entry is not a URL, or a URL would expose the token (see
 *   `allowTokenOverHttp`)
 */
export function connect<Service extends TypedService>(
  urls: string | readonly string[],
  connectOptions: ConnectOptions = {},
): Connection<Service> {
  const names = { ...clientOptionNames, namespace: true } as const
  checkOptions(connectOptions, names)
  const { namespace, ...options } = connectOptions

  const login = new Login(
    (token) => new Nodes([urls].flat(), { ...options, token }, defaultDeadlineMs),
    options.token,
  )
  const close = async (): Promise<void> => login.close()

  return {
    ...createClient<TypesOf<Service>>(login, namespace),
    part: (name) => createClient(login, name),
    admin: createClient(login, 'admin', { isNumbered: isNumberedAdminCommand }),
    sync: (syncOptions) => LiveValues.for(login.nodes).sync(syncOptions),
    setToken: (token) => login.replace(token),
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** Like `connect(urls).admin`, but uses connections that the caller owns. */
export const connectAdmin = (nodes: Nodes): AdminClient =>
  connectThrough(nodes, 'admin', { isNumbered: isNumberedAdminCommand })

const numberedAdminCommands = [
  'drain',
  'resume',
  'holdUpgrades',
  'releaseUpgrades',
  'revoke',
  'enableTls',
  'disableTls',
]

/** Returns whether an admin command is sent with a sequence number (C4.7 in docs/internals/calls.md). */
function isNumberedAdminCommand(name: string, input: unknown): boolean {
  if (name === 'setSetting' || name === 'unsetSetting') {
    // Numbering requires a majority, but a single node's setting must be changeable without one.
    const node = (input as { readonly node?: number } | undefined)?.node
    return node === undefined
  }

  return numberedAdminCommands.includes(name)
}

/** Like `connect`, but uses connections that the caller owns. */
export function connectThrough<Types extends Operations>(
  nodes: Nodes,
  namespace: string | undefined,
  options?: ServiceCallsOptions,
): ServiceClient<Types> {
  return createClient({ nodes }, namespace, options)
}

/** `ServiceCalls` cannot check these names, because our own clients also pass it retry options. */
const queryOptionNames = { signal: true, stale: true, holdMs: true } as const

function createClient<Types extends Operations>(
  login: Pick<Login, 'nodes'>,
  namespace: string | undefined,
  options?: ServiceCallsOptions,
): ServiceClient<Types> {
  // The client outlives a login, so its calls are rebound whenever the login's nodes change.
  let calls: ServiceCalls | undefined
  const bindCalls = (): ServiceCalls => {
    if (calls?.nodes !== login.nodes) calls = new ServiceCalls(login.nodes, namespace, options)
    return calls
  }

  const client = {
    [Symbol.toStringTag]: 'ServiceClient',
    submit: createMethods((...args) => bindCalls().submit(...args)),
    query: createMethods(async (name, input, queryOptions: QueryOptions = {}) => {
      checkOptions(queryOptions, queryOptionNames)
      return bindCalls().query(name, input, queryOptions)
    }),
    list: createMethods((name, input, queryOptions: QueryOptions = {}) => {
      checkOptions(queryOptions, queryOptionNames)
      return bindCalls().list(name, input, queryOptions)
    }),
    watch: createMethods((...args) => bindCalls().watch(...args)),
    live: createMethods((name, input, extra) => {
      checkNoOptions([extra])
      return bindCalls().live(name, input)
    }),
    events: (streamOptions?: StreamOptions) => bindCalls().events(streamOptions),
    isRejection: (error: unknown, code?: string): error is never =>
      error instanceof ServiceRejection && error.code === (code ?? error.code),
  }
  return client as ServiceClient<Types>
}

/** Returns an object with a method for every name, because operation names are unknown at runtime. */
function createMethods(call: (name: string, input: unknown, options: never) => unknown): object {
  return createByName((name) => (input: unknown, options: never) => call(name, input, options))
}
