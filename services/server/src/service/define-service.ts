// `defineService` declares what remote callers may do with a machine. The HTTP routes, the OpenAPI document,
// the types of `connect` and the CLI's commands are all derived from this one definition.
//
// Each property of `commands`, `queries` and `watches` is an entry, written either in a short form
// (shorthand.ts) or in the long form (operation.ts). A service links to its previous version, so that a node
// can serve both during an upgrade.

import { inspect } from 'node:util'
import type { TypedService } from '@quorate/client'
import type {
  Caller,
  EffectHandlers,
  EventOf,
  Machine,
  RejectionCodeOf,
  RejectionDataOf,
} from '@quorate/core'
import type {
  Anything,
  Observed,
  ObservedNames,
  OrObserved,
  OrPlaceholders,
  Unless,
} from '@quorate/core/internal'
import type { Role } from '../access/rules.ts'
import type { Authenticate } from '../access/users.ts'
import { describeLostOption } from './lost-rules.ts'
import type { AnyOperation, Kind } from './operation.ts'
import { checkRejectionOptions } from './rejection-options.ts'
import type { ServiceNode } from './service-node.ts'
import type {
  Checked,
  CommandCalls,
  CommandEntries,
  CommandMistakes,
  NeededContext,
  ReadCalls,
  ReadEntries,
  ReadMistakes,
} from './service-types.ts'
import { expandEntry, expandEvents, rejectDefinition } from './shorthand.ts'
import type { Breakable, VersionMistakes } from './successor.ts'

/** Options that an adapter adds to each definition, such as the HTTP adapter's `routes`. */
// biome-ignore lint/suspicious/noEmptyInterface lint/correctness/noUnusedVariables: the adapters augment it.
export interface AdapterOptions<M extends Machine, Context> {}

/** The options that a later version can inherit without any change to their types. */
export interface PlainOptions<M extends Machine, Events, Kinds extends string> {
  /** The role that may follow the machine's events. Users also need `userEvents`. Default: nobody may. */
  readonly events?: Events & Role

  /**
   * HTTP statuses of rejections, by their codes. Clients take 502 to 504 for a failed node, so these are not
   * allowed. Default: 409.
   */
  readonly statuses?: { readonly [Code in RejectionCodeOf<M>]?: number }

  /**
   * For a code with the status 429, returns how long the client should wait, given the rejection's data. The header
   * `Retry-After` has this time, rounded up to seconds. Default: one second.
   */
  readonly retryAfterMs?: {
    readonly [Code in RejectionCodeOf<M>]?: (data: RejectionDataOf<M, Code>) => number
  }

  /**
   * Comes before each name in the paths, as in `/commands/locks/acquire`. Default: none, or the name of its
   * part in `combineServices`.
   */
  readonly namespace?: string

  /** Kinds of names, such as `pools`, to whose prefixes an identity can be restricted. Default: none. */
  readonly prefixKinds?: readonly Kinds[]

  /**
   * Authenticates the service's own users, whose tokens the group does not know. A user has the role `client`
   * for this service's operations and no access to anything else. Open streams and long polls are
   * reauthenticated every 10 s. With this option, each query and watch must take the caller or state a role.
   * Default: the service has no users.
   */
  readonly authenticate?: Authenticate

  /**
   * Handlers of the machine's effects, as for `replica.perform`. Each effect needs one, unless the service
   * has a `setup`.
   */
  readonly perform?: EffectHandlers<M>

  /** Maximum number of effects of each name that one node performs concurrently, 1 to 1000. Default: 16. */
  readonly concurrency?: { readonly [Name in keyof EffectHandlers<M>]?: number }
}

/** The argument of `defineService`. Each entry has a short form, or the long form of `operationsOf`. */
export interface ServiceDefinition<
  M extends Machine = Machine,
  Commands = unknown,
  CommandNames extends string = string,
  Queries = unknown,
  Watches = unknown,
  Events = unknown,
  Context = unknown,
  Kinds extends string = string,
> extends PlainOptions<NoInfer<M>, Events, Kinds>,
    AdapterOptions<NoInfer<M>, NoInfer<Context>> {
  readonly machine: M

  /**
   * The short form submits the machine's command of this name, which must have a schema in `inputs`. It is
   * the role that the command needs, or `{ role, … }` with further options.
   */
  readonly commands?: Checked<
    'commands',
    Commands,
    CommandEntries<NoInfer<M>, CommandNames>,
    CommandMistakes<M, Commands, Kinds>
  >

  /**
   * The short form is a function of the state, which every role may call. To give it an input or options, use
   * `query`. Its third argument is the caller. To deny access, throw a `Rejection`.
   */
  readonly queries?: Checked<
    'queries',
    Queries,
    ReadEntries<'queries', NoInfer<M>>,
    ReadMistakes<'queries', Queries, Kinds>
  >

  /**
   * The short form is the same as for a query, and runs again whenever a part of the state that it read
   * changes. If it returns a table, or its `prefix`, `range` or `where`, the client gets these rows once and
   * then only their changes.
   */
  readonly watches?: Checked<
    'watches',
    Watches,
    ReadEntries<'watches', NoInfer<M>>,
    ReadMistakes<'watches', Watches, Kinds>
  >

  /**
   * Returns whether a user gets an event, as in `(event, caller) => event.owner === caller.name`. Identities
   * of the group get all events. A later version may emit other events, so it does not inherit this. Default:
   * users may not follow events.
   */
  readonly userEvents?: (event: EventOf<NoInfer<M>>, caller: Caller) => boolean

  /**
   * Runs once on each node, before it listens, to declare settings, metrics and problems. Operations get its
   * result as `call.context`. During an upgrade, it runs for each version: stop what it starts with
   * `node.defer`. It may run while `node.state` throws, so follow the state with `node.replica.subscribe`, or
   * check `node.isReadable`.
   */
  readonly setup?: (node: ServiceNode<NoInfer<M>>) => Context | Promise<Context>

  /**
   * The service of the machine's `previous` version, unchanged. It serves requests until the group switches.
   * Without it, an upgraded node returns 503 until then, unless the new version has no `migrate`.
   */
  readonly previous?: ServicePart

  /**
   * The types that this version changes on purpose, although the clients of `previous` rely on them, such as
   * `['watches.flags', 'events']`. A later version does not inherit this. Default: the compiler rejects such changes.
   */
  readonly breaks?: readonly Breakable[]

  /** Version of the build, for the status. */
  readonly build?: string
}

/** One version of a service, with all its operations in the long form. */
export interface ServiceVersion extends Omit<ServiceDefinition, Kind | 'machine'> {
  /** `undefined` in a stateless service. */
  readonly machine?: Machine

  /** The operations, by keys such as `commands/vote`. */
  readonly operations: ReadonlyMap<string, AnyOperation>
}

/** A service that can be a part in `combineServices`. */
export interface ServicePart {
  /** Newest first. */
  readonly versions: readonly [ServiceVersion, ...ServiceVersion[]]
}

/** A service together with where it is mounted on a node: its URL namespace, and its part of the machine. */
export interface Mount extends ServicePart {
  readonly namespace: string | undefined

  /** Name of its part of the node's machine; `null` if it has the whole machine, or is stateless. */
  readonly part: string | null
}

/**
 * A result of `defineService` or `combineServices`. `serve` runs it, and `connect<typeof service>` has its
 * types.
 */
export interface Service<M extends Machine = Machine> {
  readonly machine: M
  readonly mounts: readonly Mount[]
  readonly build: string | undefined

  /** The service of the version before this one, if the definition names it. */
  readonly previous?: Service | undefined
}

type Values<Entries> = Entries[keyof Entries]

/** If the operations need a context, `setup` must return it. */
type SetupRule<M extends Machine, Context> = undefined extends Context
  ? unknown
  : { readonly setup: (node: ServiceNode<M>) => Context | Promise<Context> }

type OrEmpty<Entries> = unknown extends Entries ? Record<never, never> : Entries

/** The types of a service as its clients see them. */
type ClientTypes<M, Commands, Queries, Watches, Events> = {
  readonly commands: CommandCalls<M, Commands>
  readonly queries: ReadCalls<'queries', Queries>
  readonly watches: ReadCalls<'watches', Watches>
  readonly event: [Events] extends [never] ? never : EventOf<M>
  readonly rejectionCode: RejectionCodeOf<M>
  readonly rejectionData: { readonly [Code in RejectionCodeOf<M>]: RejectionDataOf<M, Code> }
}

/** Stands in for an entry of a definition that has failed to compile. */
type AnyEntry = {
  readonly kind: Anything
  readonly types?: Record<'input' | 'result' | 'machine', Anything>
}

/** The result of `defineService`. */
export interface DefinedService<
  M extends Machine,
  Commands,
  Queries,
  Watches,
  Events,
  Context,
  Kinds extends string,
  Breaks = never,
> extends Service<M>,
    ServicePart,
    TypedService<ClientTypes<M, Commands, Queries, Watches, Events>> {
  /** The option `breaks`, for the checks of `combineServices`. It does not exist at run time. */
  readonly '~breaks'?: Breaks

  /**
   * The options without `machine`, `previous`, `breaks`, `build`, `routes` and `userEvents`, so that the next
   * version names only what differs: `defineService({ ...v1.definition, machine, previous: v1 })`.
   */
  readonly definition: PlainOptions<M, Events, Kinds> & {
    readonly commands: OrEmpty<Commands>
    readonly queries: OrEmpty<Queries>
    readonly watches: OrEmpty<Watches>
  } & (unknown extends Context
      ? unknown
      : { readonly setup: (node: Pick<ServiceNode<M>, 'state' | 'submit'>) => Context | Promise<Context> })
}

/**
 * Defines a service: a machine, and what remote callers may do with it.
 *
 * ```ts
 * export const service = defineService({
 *   machine: ipam,
 *   commands: { allocate: 'client', createPool: 'operator' },
 *   queries: { leasesOf: query(z.string(), (state, owner) => [...state.leases.where('owner', owner)]) },
 *   watches: { leases: (state) => state.leases },
 * })
 * await serve(service)
 * ```
 *
 * If the definition reuses entries that do not fit its machine, or would break the clients of `previous`, the
 * compiler lists them in an error about `this`.
 *
 * @throws {TypeError} if the definition is invalid
 */
export function defineService<
  M extends Machine,
  Commands = unknown,
  CommandNames extends string = never,
  Queries = unknown,
  Watches = unknown,
  Events = never,
  Context = unknown,
  const Kinds extends string = never,
  Previous = unknown,
  Breaks extends Breakable = never,
  Setup = unknown,
  SeenCommands = unknown,
  SeenQueries = unknown,
  SeenWatches = unknown,
  QueryNames extends string = never,
  WatchNames extends string = never,
>(
  this: NoInfer<
    Unless<
      VersionMistakes<{
        machine: M
        setup: Setup
        previous: Previous
        breaks: Breaks
        commands: OrObserved<Commands, SeenCommands>
        queries: OrObserved<Queries, SeenQueries>
        watches: OrObserved<Watches, SeenWatches>
        types: ClientTypes<M, Commands, Queries, Watches, Events>
      }>
    >
  >,
  definition: ServiceDefinition<M, Commands, CommandNames, Queries, Watches, Events, Context, Kinds> &
    NoInfer<SetupRule<M, NeededContext<Values<Commands> | Values<Queries> | Values<Watches>>>> & {
      readonly previous?: Previous
      readonly breaks?: readonly Breaks[]
      readonly setup?: Setup
      readonly commands?: Observed<SeenCommands>
      readonly queries?: Observed<SeenQueries> & ObservedNames<QueryNames>
      readonly watches?: Observed<SeenWatches> & ObservedNames<WatchNames>
    },
): DefinedService<
  M,
  OrPlaceholders<Commands, CommandNames, AnyEntry>,
  OrPlaceholders<Queries, QueryNames, AnyEntry>,
  OrPlaceholders<Watches, WatchNames, AnyEntry>,
  Events,
  Context,
  Kinds,
  NoInfer<Breaks>
> {
  // The type parameters only serve the caller. At run time, the definition is validated as plain data.
  const untyped = definition as unknown as ServiceDefinition
  const {
    machine,
    previous,
    build,
    breaks: _breaks,
    routes: _routes,
    userEvents: _userEvents,
    ...inheritable
  } = untyped
  const { namespace } = inheritable

  if (machine?.inputs === undefined) rejectDefinition('machine must be a result of defineMachine')
  if (previous !== undefined) checkPrevious(untyped, previous?.versions?.[0])
  checkHandlers(untyped)
  checkBreaks(untyped)

  const newest = expandDefinition(untyped)
  if (previous !== undefined) {
    const problem = describeLostOption(previous.versions[0].operations, newest.operations)
    if (problem !== null) rejectDefinition(problem)
  }

  const versions = [newest, ...(previous?.versions ?? [])] as const
  const service: Service & ServicePart = {
    machine,
    build,
    previous: previous as Service | undefined,
    versions,
    mounts: [{ namespace, part: null, versions }],
  }

  return { ...service, definition: { commands: {}, queries: {}, watches: {}, ...inheritable } } as never
}

/**
 * Defines a part without a machine. Its operations get the node of the whole machine, and run whichever
 * version the group has. They can keep small records in `replica.metadata`.
 */
export const defineStatelessService = <Commands, Queries, Watches, Context>(
  definition: Pick<
    ServiceDefinition<Machine, Commands, string, Queries, Watches, never, Context>,
    Kind | 'setup'
  > &
    AdapterOptions<Machine, NoInfer<Context>>,
): ServicePart &
  Pick<DefinedService<Machine, Commands, Queries, Watches, never, Context, never>, 'types'> => ({
  versions: [expandDefinition(definition as Partial<ServiceDefinition>)],
})

/** Returns the `prefixKinds` of all parts and versions, sorted and without duplicates. */
export function listPrefixKinds({ mounts }: Service): string[] {
  const versions = mounts.flatMap((mount) => mount.versions)
  const kinds = new Set(versions.flatMap(({ prefixKinds = [] }) => prefixKinds))
  return [...kinds].sort()
}

const knownOptions: readonly string[] = [
  'machine',
  'commands',
  'queries',
  'watches',
  'events',
  'statuses',
  'retryAfterMs',
  'namespace',
  'authenticate',
  'userEvents',
  'prefixKinds',
  'perform',
  'concurrency',
  'setup',
  'routes',
  'previous',
  'breaks',
  'build',
] satisfies (keyof ServiceDefinition)[]

/** Validates a definition, and converts all of its entries to the long form. */
function expandDefinition(definition: Partial<ServiceDefinition>): ServiceVersion {
  checkOptions(definition)
  checkRejectionOptions(definition)

  const { machine, events, userEvents, authenticate } = definition
  const operations = new Map<string, AnyOperation>()

  for (const kind of ['commands', 'queries', 'watches'] as const) {
    for (const [name, entry] of Object.entries(definition[kind] ?? {})) {
      checkOperationName(kind, name)

      // The CLI calls commands and queries by name alone, so it could not tell them apart.
      if (kind === 'queries' && operations.has(`commands/${name}`)) {
        rejectDefinition(`queries.${name} has the name of one of the commands. Rename one`)
      }

      const operation = expandEntry(machine, kind, name, entry)
      if (authenticate !== undefined) checkOpenToUsers(`${kind}.${name}`, entry, operation)
      operations.set(`${kind}/${name}`, operation)
    }
  }

  if (events !== undefined) operations.set('events', expandEvents(events, userEvents))
  return { ...definition, operations }
}

/**
 * Checks that an operation is not open to all users merely by default. Commands and the long form always state
 * a role.
 *
 * `length` stops counting at a default value or a rest parameter. Such a function may well use its caller, but
 * nothing shows that it does, so it has to state a role.
 */
function checkOpenToUsers(path: string, entry: unknown, { hasDefaultRole }: AnyOperation): void {
  const takesCaller = typeof entry === 'function' && entry.length >= 3
  if (!hasDefaultRole || takesCaller) return

  rejectDefinition(
    `${path} neither takes the caller nor states a role, so every user of authenticate would see its result. ` +
      'Either select what the caller may see, in a function (state, input, caller) without default values or ' +
      "rest parameters. Or state a role: query(schema, function, { role: 'operator' }) keeps users out, and " +
      "'reader' admits them all. If there is no input, the schema is z.void()",
  )
}

function checkOptions(definition: Partial<ServiceDefinition>): void {
  const { namespace, events, userEvents, perform = {}, concurrency = {} } = definition

  for (const name of Object.keys(definition)) {
    if (!knownOptions.includes(name)) {
      rejectDefinition(`there is no option '${name}'. Use ${knownOptions.join(', ')}`)
    }
  }

  for (const name of ['authenticate', 'userEvents', 'setup', 'routes'] as const) {
    const value = definition[name]
    if (value !== undefined && typeof value !== 'function') {
      rejectDefinition(`${name} must be a function (got ${inspect(value)})`)
    }
  }

  for (const name of Object.keys(concurrency)) {
    if (!Object.hasOwn(perform, name)) rejectDefinition(`concurrency.${name} names no handler in perform`)
  }

  if (namespace !== undefined && !isNamespace(namespace)) {
    rejectDefinition(`namespace must ${namespaceRule} (got ${inspect(namespace)})`)
  }
  if (userEvents !== undefined && events !== 'reader' && events !== 'client') {
    rejectDefinition(`userEvents needs events: 'reader' or 'client' (got ${inspect(events)})`)
  }
}

/**
 * Checks that no effect would wait forever for a handler. Those of `previous` do not count, because they
 * disappear when a later build drops that version.
 */
function checkHandlers({ machine, perform = {}, setup }: ServiceDefinition): void {
  if (setup !== undefined) return

  const handlers = new Map(Object.entries(perform))
  const unhandled = [...machine.effects.keys()].filter((name) => typeof handlers.get(name) !== 'function')
  if (unhandled.length === 0) return

  rejectDefinition(
    `perform has no handler for ${unhandled.map((name) => `'${name}'`).join(', ')}. Add one for each effect ` +
      'of the machine. If the workers run elsewhere, give the service a setup, which may be empty',
  )
}

/**
 * A name becomes part of a URL and a method of the client, where `await` and `JSON.stringify` must not call
 * it.
 */
function checkOperationName(kind: Kind, name: string): void {
  const isReserved = name === 'then' || name === 'toJSON'
  if (isReserved || !/^[\w-]+$/.test(name)) {
    rejectDefinition(
      `${kind} cannot have the name '${name}'. Use letters, digits, - and _, but not 'then' or 'toJSON'`,
    )
  }
}

/**
 * Checks that a definition is a valid successor of `previous`, and does not silently drop an option that is
 * not inherited.
 */
function checkPrevious(
  { machine, namespace, routes, events, userEvents }: ServiceDefinition,
  previous: ServiceVersion | undefined,
): void {
  if (previous?.machine === undefined || previous.machine !== machine.previous) {
    rejectDefinition(
      `previous must be the service of the machine that is the 'previous' of version ${machine.version}`,
    )
  }

  if (previous.routes !== undefined && routes === undefined) {
    rejectDefinition(
      'previous has routes, which no version inherits. Give this one its own, or an empty function',
    )
  }
  if (previous.userEvents !== undefined && userEvents === undefined && events === previous.events) {
    rejectDefinition('previous has userEvents, which no version inherits. Give this one its own')
  }

  if (previous.namespace !== namespace) {
    rejectDefinition(
      `namespace must stay ${inspect(previous.namespace)}, as in previous (got ${inspect(namespace)})`,
    )
  }
}

/** Checks that each exemption names something that the clients of `previous` can use. */
function checkBreaks({ breaks = [], previous }: ServiceDefinition): void {
  if (!Array.isArray(breaks)) {
    rejectDefinition(`breaks must be a list such as ['watches.flags'] (got ${inspect(breaks)})`)
  }

  const old = previous?.versions[0]
  const names = [
    ...[...(old?.operations.keys() ?? [])].map((key) => key.replace('/', '.')),
    ...(old?.machine?.rejections ?? []).map((code) => `rejectionData.${code}`),
  ]

  const unknown = breaks.find((name) => !names.includes(name))
  if (unknown !== undefined) rejectDefinition(`breaks has ${inspect(unknown)}, which previous does not have`)
}

/** The namespace of the built-in service. */
export const adminNamespace = 'admin'

export const namespaceRule = `have 1 to 40 letters, digits, - and _, and not be '${adminNamespace}'`

export const isNamespace = (name: string): boolean => /^[\w-]{1,40}$/.test(name) && name !== adminNamespace
