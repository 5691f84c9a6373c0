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
import { handleRejections } from '../adapters/http/failures.ts'
import { addDerivedRoutes, type Interface } from '../adapters/http/operations.ts'
import type { Routes } from '../adapters/http/schemas.ts'
import type { Host } from '../dispatch/call.ts'
import {
  type Endpoint,
  followingEvents,
  type Rule,
  running,
  type Select,
  selecting,
  submitting,
  watching,
} from '../dispatch/endpoints.ts'
import type { Service } from '../node/node.ts'
import { limitErrors } from '../overload/log-limits.ts'
import type { FindNames, InputOf, Kind, Operation, OutputOf } from './operation.ts'
import type { ServiceNode } from './service-node.ts'
import { Topics } from './topics.ts'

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
  Operations,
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
  /**
   * Commands, queries and watches that run code on the node: see `operationsOf`. To give a query and a watch the same
   * name, put both into an array.
   */
  readonly operations?: Operations & Readonly<Record<string, Operation | readonly Operation[]>>
  /** Returns the topics of an event of the machine, for which operations can wait: see `Call.until`. Default: none. */
  readonly topics?: (event: EventOf<M>) => readonly string[]
  /** HTTP statuses of rejections, by their codes. Default: 409. */
  readonly statuses?: { readonly [Code in RejectionCodeOf<M>]?: number }
  /** Comes before each name in the paths, as in `/commands/locks/acquire`, so that services can share a port. */
  readonly namespace?: string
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
  /**
   * Runs once on each node, before it listens. It can add hand-written routes, settings and metrics. Operations get its
   * result as `call.context`.
   */
  readonly setup?: (app: Routes, node: ServiceNode<M>, topics: Topics<EventOf<M>>) => unknown
  /**
   * The service of the machine's `previous` version, unchanged. It serves requests until the group switches. Without
   * it, an upgraded node returns 503 until then, unless the new version has no `migrate`. Its `setup`, `topics` and
   * `statuses` are not used.
   */
  readonly previous?: DefinedService
  /** Version of the build, for /status. */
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

type OfKind<Some, K extends Kind> = Extract<Some extends readonly (infer Each)[] ? Each : Some, Operation<K>>

/** For each operation of a kind, the type of a function from the caller's input to the result. */
type OperationCalls<All, K extends Kind> = {
  readonly [Name in keyof All as [OfKind<All[Name], K>] extends [never] ? never : Name]: OfKind<
    All[Name],
    K
  > extends Operation<K, infer Input, infer Result>
    ? (...input: undefined extends Input ? [input?: Input] : [input: Input]) => Result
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
  Operations = unknown,
>(
  definition: ServiceDefinition<M, Exposed, Queries, Watches, Events, Operations>,
): Service<M> &
  DefinedService &
  TypedService<{
    readonly commands: Pick<Commands<M>, Exposed> & OperationCalls<Operations, 'commands'>
    readonly queries: Calls<Queries, false> & OperationCalls<Operations, 'queries'>
    readonly watches: Calls<Watches, true> & OperationCalls<Operations, 'watches'>
    readonly event: [Events] extends [never] ? never : EventOf<M>
    readonly rejectionCode: RejectionCodeOf<M>
  }> {
  const { machine, previous, version, setup, topics, statuses = {}, prefixKinds = [] } = definition
  const { authenticate, perform = {}, concurrency = {} } = definition
  for (const name of Object.keys(definition))
    if (!options.includes(name)) fail(`there is no option '${name}'. Use ${options.join(', ')}`)
  if (machine?.inputs === undefined) fail('machine must be a result of defineMachine')
  if (previous !== undefined && previous?.interfaces?.[0]?.machine !== machine.previous)
    fail(`previous must be the service of the machine that is the 'previous' of version ${machine.version}`)
  for (const [name, given] of Object.entries({ authenticate, setup, topics }))
    if (given !== undefined && typeof given !== 'function')
      fail(`${name} must be a function (got ${inspect(given)})`)
  for (const name of Object.keys(concurrency))
    if (!Object.hasOwn(perform, name)) fail(`concurrency.${name} names no handler in perform`)
  const endpoints = listEndpoints(definition as AnyDefinition)
  const interfaces = [{ machine, endpoints, handlers: perform, concurrency }, ...(previous?.interfaces ?? [])]
  return {
    machine,
    interfaces,
    prefixKinds,
    ...(version !== undefined && { version }),
    async routes(app, node) {
      const { error: report } = limitErrors(app.log)
      const host = { node, topics: new Topics(node.replica, topics, report), context: undefined as unknown }
      app.addHook('preClose', async () => host.topics.close())
      await app.register(async (derived: Routes) => {
        handleRejections(derived, statuses)
        addDerivedRoutes(derived, host as Host, interfaces, authenticate)
      })
      host.context = await setup?.(app, node, host.topics)
      performEffects(node.replica, interfaces)
    },
  }
}

type AnyDefinition = ServiceDefinition<Machine, never, unknown, unknown, Role, unknown>

const options: readonly string[] = [
  ...(['machine', 'commands', 'queries', 'watches', 'operations', 'events', 'results', 'topics'] as const),
  ...(['statuses', 'namespace', 'authenticate', 'prefixKinds', 'open', 'perform', 'concurrency'] as const),
  ...(['setup', 'previous', 'version'] as const),
] satisfies (keyof AnyDefinition)[]

function listEndpoints(definition: AnyDefinition): Map<string, Endpoint> {
  const { machine, commands = {}, queries = {}, watches = {}, operations = {}, events } = definition
  const { namespace, results = {}, open = [] } = definition
  for (const [name, schema] of Object.entries(results)) {
    if (!Object.hasOwn({ ...commands, ...queries }, name)) fail(`results.${name} names no command or query`)
    if (!isSchema(schema)) fail(`results.${name} must be a Standard Schema`)
  }
  for (const name of open)
    if (!Object.hasOwn({ ...queries, ...watches }, name))
      fail(`open names '${name}', which is no query or watch`)
  if (namespace !== undefined && !/^[\w-]+$/.test(namespace))
    fail(`namespace must consist of letters, digits, - and _ (got ${inspect(namespace)})`)
  const prefix = namespace === undefined ? '' : `/${namespace}`
  const endpoints = new Map<string, Endpoint>()
  const addAll = (option: string, all: object, make: (name: string, value: unknown) => Endpoint): void => {
    for (const [name, value] of Object.entries(all)) {
      // The name is part of a URL, and a property of the client. A slash follows the part of a combined machine.
      if (!/^[\w-]+(\/[\w-]+)?$/.test(name) || name === 'then' || name === 'toJSON')
        fail(
          `${option} cannot have the name '${name}'. Use letters, digits, - and _, but not 'then' or 'toJSON'`,
        )
      const endpoint = make(name, value)
      // The shell calls commands and queries by their names alone.
      const rivals = endpoint.kind === 'watches' ? ['watches'] : ['commands', 'queries']
      const rival = rivals.find((kind) => endpoints.has(`/${kind}${prefix}/${name}`))
      if (rival !== undefined) fail(`${option}.${name} has the name of one of the ${rival}. Rename one`)
      endpoints.set(`/${endpoint.kind}${prefix}/${name}`, endpoint)
    }
  }
  const resultOf = (name: string): Schema | null => (Object.hasOwn(results, name) && results[name]) || null
  const ruleOf = (option: string, name: string, select: unknown): Rule => ({
    ...checkSelection(select, `${option}.${name}`),
    result: option === 'queries' ? resultOf(name) : null,
    ...(open.includes(name) && { names: () => ({}) }),
  })
  addAll('commands', commands, (name, rule) =>
    submitting(name, { ...checkCommand(machine, name, rule), result: resultOf(name) }),
  )
  addAll('queries', queries, (name, each) => selecting(name, ruleOf('queries', name, each), each as Select))
  addAll('watches', watches, (name, each) => watching(name, ruleOf('watches', name, each), each as Select))
  for (const [name, some] of Object.entries(operations))
    for (const each of [some].flat()) addAll('operations', { [name]: each }, checkOperation)
  if (events !== undefined) endpoints.set(`/events${prefix}`, followingEvents(checkRole('events', events)))
  return endpoints
}

function checkOperation(name: string, operation: unknown): Endpoint {
  const { kind, definition } = Object(operation) as Partial<Operation>
  if (kind === undefined) fail(`operations.${name} must be made by a function of operationsOf()`)
  const endpoint = running(kind, definition as Parameters<typeof running>[1])
  checkRole(`operations.${name}.role`, endpoint.role)
  checkNames(`operations.${name}`, endpoint.names)
  for (const field of ['input', 'result'] as const)
    if (!isSchema(endpoint[field]))
      fail(`operations.${name}.${field} must be a Standard Schema. If there is none, use z.void()`)
  return endpoint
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

function checkCommand({ inputs }: Machine, name: string, rule: unknown): Omit<Rule, 'result'> {
  const input =
    inputs.get(name) ??
    fail(
      `the machine has no schema for a command '${name}', so callers could send anything. Add one to its inputs. ` +
        'For a command without input, use z.void()',
    )
  const { role, names = null } = (
    typeof rule === 'object' && rule !== null ? rule : { role: rule }
  ) as Partial<Rule>
  return { input, role: checkRole(`commands.${name}`, role), names: checkNames(`commands.${name}`, names) }
}

function checkNames(path: string, names: Rule['names']): Rule['names'] {
  if (names === null || typeof names === 'function') return names
  return fail(`the names of ${path} must be a function of the input (got ${inspect(names)})`)
}

function checkRole(path: string, given: unknown): Role {
  return (
    roles.find((role) => role === given) ??
    fail(`${path} must be a role: ${roles.join(', ')} (got ${inspect(given)})`)
  )
}

function checkSelection(select: unknown, path: string): Omit<Rule, 'result'> {
  if (typeof select !== 'function') fail(`${path} must be a function of the state (got ${inspect(select)})`)
  const { schema = null, names = null } = select as Partial<Query<unknown, Schema, unknown>>
  if (schema === null && select.length === 2)
    fail(`${path} takes an input, so it needs a schema: query(schema, function)`)
  return { input: schema, role: 'reader', names: checkNames(path, names) }
}

function fail(problem: string): never {
  throw new TypeError(`defineService: ${problem}`)
}
