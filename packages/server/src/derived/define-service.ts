// `defineService`: says which parts of a machine remote callers may use. Routes, the OpenAPI document, the types of
// `connect` and the verbs of the shell all follow from this one definition.

import { inspect } from 'node:util'
import type { Change, TypedService } from '@quorate/client'
import type {
  Caller,
  Commands,
  EffectHandlers,
  EventOf,
  Machine,
  ReadonlyTable,
  RejectionCodeOf,
  Replica,
  Schema,
  StateOf,
} from '@quorate/core'
import { type Role, roles } from '../access/rules.ts'
import type { Authenticate } from '../access/users.ts'
import type { ServiceRoutes } from '../http/app.ts'
import type { Service } from '../node/node.ts'
import { type Callable, derivedRoutes, type FindNames, type Interface, type Selection } from './routes.ts'

type InputOf<S extends Schema> = NonNullable<S['~standard']['types']>['input']
type OutputOf<S extends Schema> = NonNullable<S['~standard']['types']>['output']

/** A function of the state that also takes an input: see `query`. */
export interface Query<State, S extends Schema, Result> {
  (state: State, input: OutputOf<S>, caller: Caller): Result
  readonly schema: S
  readonly names: FindNames<OutputOf<S>> | null
}

/**
 * Gives a query or a watch an input. The schema checks it, and `select` gets the parsed input and the caller.
 *
 * ```ts
 * queries: { leasesOf: query(z.string(), (state, owner) => [...state.leases.where('owner', owner)]) }
 * ```
 *
 * @param names lets identities with prefixes call it. Default: only identities without restrictions may
 */
export function query<State, S extends Schema, Result>(
  schema: S,
  select: (state: State, input: OutputOf<S>, caller: Caller) => Result,
  names: FindNames<OutputOf<S>> | null = null,
): Query<State, S, Result> {
  if (!isSchema(schema) || typeof select !== 'function')
    throw new TypeError(
      'query needs a Standard Schema and a function, as in query(z.string(), (state, name) => …)',
    )
  return Object.assign(select.bind(undefined), { schema, names })
}

type Selections<M> = Readonly<Record<string, (state: StateOf<M>, input: never, caller: Caller) => unknown>>

/** A command that identities with prefixes may submit, too. */
interface ScopedCommand<Command> {
  readonly role: Role
  readonly names: FindNames<Command extends (input: infer Input) => unknown ? Input : never>
}

/** The argument of `defineService`. */
export interface ServiceDefinition<
  M extends Machine,
  Exposed extends keyof Commands<M>,
  Queries,
  Watches,
  Events,
> {
  readonly machine: M
  /**
   * The commands that callers may submit, each with the role that it needs. Each must have a schema in `inputs`. Write
   * `{ role, names }` to admit identities with prefixes.
   */
  readonly commands?: { readonly [Name in Exposed]: Role | ScopedCommand<Commands<M>[Name]> }
  /**
   * Functions of the state, which every role may call. To give one an input, use `query`. The third argument is the
   * caller. To deny it, throw a `Rejection`.
   */
  readonly queries?: Queries & Selections<M>
  /**
   * Functions of the state whose changes every role may follow. A node calls them after each log entry, for each
   * watching client. So they should be quick: best is to return a table of the state.
   */
  readonly watches?: Watches & Selections<M>
  /** The role that may follow the machine's events. Default: none may. */
  readonly events?: Events & Role
  /** Kinds of names, such as `pools`, to whose prefixes an identity can be restricted. Default: none. */
  readonly prefixKinds?: readonly string[]
  /** Schemas of the results of commands and queries. They describe the results in the OpenAPI document, and check nothing. */
  readonly results?: Readonly<Record<string, Schema>>
  /**
   * Admits the service's own users, whose tokens the group does not know. A user has the role `client` for the commands,
   * queries, watches and events of this definition, and reaches no other route. Default: there are no such users.
   */
  readonly authenticate?: Authenticate
  /** Queries and watches that identities with prefixes may call, too, because they reveal no name. Default: none. */
  readonly open?: readonly string[]
  /** Handlers of the machine's effects, as for `replica.perform`. */
  readonly perform?: EffectHandlers<M>
  /** Maximum number of effects of each name that one node performs concurrently, 1 to 1000. Default: 16. */
  readonly concurrency?: { readonly [Name in keyof EffectHandlers<M>]?: number }
  /** Hand-written routes, beside the derived ones. */
  readonly routes?: ServiceRoutes<M>
  /**
   * The service of the machine's `previous` version, unchanged. It answers until the group switches. Without it, an
   * upgraded node answers 503 until then, unless the new version has no `migrate`. Its `routes` are not used.
   */
  readonly previous?: DefinedService
  /** Version of the program, for /status. */
  readonly version?: string
}

/** The result of `defineService`. `serve` runs it, and `connect<typeof service>` has its types. */
export interface DefinedService {
  /** The interface of each version of the machine, the newest first. */
  readonly interfaces: readonly Interface[]
}

/** For each query or watch, the type of a function from the caller's input to the result. */
type Calls<All, IsWatch> = {
  readonly [Name in keyof All]: All[Name] extends (...args: never) => infer Result
    ? (...input: Given<All[Name]>) => IsWatch extends true ? Yielded<Result> : Result
    : never
}

type Given<Select> = Select extends { readonly schema: infer S extends Schema }
  ? undefined extends InputOf<S>
    ? [input?: InputOf<S>]
    : [input: InputOf<S>]
  : [input?: undefined]

type Yielded<Result> = [Result] extends [
  Pick<ReadonlyTable<unknown>, 'size' | 'first'> & { get(key: string): infer Value },
]
  ? Change<Exclude<Value, undefined>>
  : Result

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
 * @throws {TypeError} the definition is wrong; the message says where
 */
export function defineService<
  M extends Machine,
  Exposed extends keyof Commands<M> = never,
  Queries = unknown,
  Watches = unknown,
  Events = never,
>(
  definition: ServiceDefinition<M, Exposed, Queries, Watches, Events>,
): Service<M> &
  DefinedService &
  TypedService<{
    readonly commands: Pick<Commands<M>, Exposed>
    readonly queries: Calls<Queries, false>
    readonly watches: Calls<Watches, true>
    readonly event: [Events] extends [never] ? never : EventOf<M>
    readonly rejectionCode: RejectionCodeOf<M>
  }> {
  const {
    machine,
    routes,
    previous,
    version,
    commands = {},
    queries = {},
    watches = {},
    events = null,
    prefixKinds = [],
    results = {},
    open = [],
    authenticate,
    perform = {},
    concurrency = {},
    ...unknown
  } = definition
  for (const name of Object.keys(unknown))
    refuse(
      `there is no option '${name}'. Use machine, commands, queries, watches, events, results, authenticate, prefixKinds, open, perform, concurrency, routes, previous or version`,
    )
  if (machine?.inputs === undefined) refuse('machine must be a result of defineMachine')
  if (previous !== undefined && previous?.interfaces?.[0]?.machine !== machine.previous)
    refuse(`previous must be the service of the machine that is the 'previous' of version ${machine.version}`)
  if (authenticate !== undefined && typeof authenticate !== 'function')
    refuse(`authenticate must be a function of the token (got ${inspect(authenticate)})`)
  const resultSchemas = checkAll('results', results, (schema, name, path) => {
    if (!Object.hasOwn(commands, name) && !Object.hasOwn(queries, name))
      refuse(`${path} names no command or query`)
    return isSchema(schema) ? schema : refuse(`${path} must be a Standard Schema`)
  })
  for (const name of Object.keys(concurrency))
    if (!Object.hasOwn(perform, name)) refuse(`concurrency.${name} names no handler in perform`)
  for (const name of open)
    if (!Object.hasOwn({ ...queries, ...watches }, name))
      refuse(`open names '${name}', which is no query or watch`)
  const resultOf = (name: string) => ({ result: resultSchemas.get(name) ?? null })
  const checkSelections = (option: string, all: object) =>
    checkAll(option, all, (select, name, path) => ({
      ...checkSelection(select, path),
      result: (option === 'queries' && resultSchemas.get(name)) || null,
      ...(open.includes(name) && { names: () => ({}) }),
    }))
  const own: Interface = {
    machine,
    commands: checkAll('commands', commands, (rule, name) => ({
      ...checkCommand(machine, name, rule),
      ...resultOf(name),
    })),
    queries: checkSelections('queries', queries),
    watches: checkSelections('watches', watches),
    events: events === null ? null : checkRole('events', events),
    handlers: perform,
    concurrency,
  }
  for (const name of own.queries.keys())
    if (own.commands.has(name))
      refuse(`'${name}' is a command and a query. Rename one: the shell calls both by name`)
  const interfaces = [own, ...(previous?.interfaces ?? [])]
  return {
    machine,
    interfaces,
    prefixKinds,
    authenticate,
    ...(version !== undefined && { version }),
    async routes(app, node) {
      await app.register(derivedRoutes(interfaces), node)
      await routes?.(app, node)
      performEffects(node.replica, interfaces)
    },
  }
}

/** An effect that several versions have gets the newest handler. */
function performEffects(
  replica: Replica,
  [newest, ...older]: readonly Interface[],
  taken: readonly string[] = [],
): void {
  if (newest === undefined) return
  for (const [name, handler] of Object.entries(newest.handlers))
    if (!taken.includes(name))
      replica.perform({ [name]: handler }, { concurrency: newest.concurrency[name] ?? defaultConcurrency })
  performEffects(replica.previous as Replica, older, [...taken, ...Object.keys(newest.handlers)])
}

const defaultConcurrency = 16

const isSchema = (schema: unknown): schema is Schema =>
  typeof (schema as Partial<Schema> | undefined)?.['~standard']?.validate === 'function'

function checkAll<T>(
  option: string,
  all: object,
  check: (value: unknown, name: string, path: string) => T,
): Map<string, T> {
  return new Map(
    Object.entries(all).map(([name, value]) => {
      // The name is part of a URL, and a property of the client. A slash follows the part of a combined machine.
      if (!/^[\w-]+(\/[\w-]+)?$/.test(name) || name === 'then' || name === 'toJSON')
        refuse(
          `${option} cannot have the name '${name}'. Use letters, digits, - and _, but not 'then' or 'toJSON'`,
        )
      return [name, check(value, name, `${option}.${name}`)]
    }),
  )
}

function checkCommand({ inputs }: Machine, name: string, rule: unknown): Omit<Callable, 'result'> {
  const schema =
    inputs.get(name) ??
    refuse(
      `the machine has no schema for a command '${name}', so callers could send anything. Add one to its inputs. ` +
        'For a command without input, use z.void()',
    )
  const { role, names = null } = (
    typeof rule === 'object' && rule !== null ? rule : { role: rule }
  ) as Partial<Callable>
  return { schema, role: checkRole(`commands.${name}`, role), names: checkNames(`commands.${name}`, names) }
}

function checkNames(path: string, names: Callable['names']): Callable['names'] {
  if (names === null || typeof names === 'function') return names
  return refuse(`the names of ${path} must be a function of the input (got ${inspect(names)})`)
}

function checkRole(path: string, given: unknown): Role {
  return (
    roles.find((role) => role === given) ??
    refuse(`${path} must be a role: ${roles.join(', ')} (got ${inspect(given)})`)
  )
}

function checkSelection(select: unknown, path: string): Omit<Selection, 'result'> {
  if (typeof select !== 'function') refuse(`${path} must be a function of the state (got ${inspect(select)})`)
  const { schema = null, names = null } = select as Partial<Selection>
  if (schema === null && select.length === 2)
    refuse(`${path} takes an input, so it needs a schema: query(schema, function)`)
  return { schema, role: 'reader', names: checkNames(path, names), select: select as Selection['select'] }
}

function refuse(problem: string): never {
  throw new TypeError(`defineService: ${problem}`)
}
