// The routes that `defineService` derives. The body of each request is the input.
//
// During an upgrade, a program has the interfaces of several versions. Each request goes to the one that the group runs.

import { types } from 'node:util'
import type { Identity } from '@quorate/client'
import { type Codec, typedJson } from '@quorate/client/base'
import { type Caller, type Machine, QuorateError, Rejection, type Schema } from '@quorate/core'
import type { FastifyReply, FastifyRequest, FastifySchema } from 'fastify'
import { jsonSchemaTransform } from 'fastify-type-provider-zod'
import { z } from 'zod'
import { checkUnrestricted, Scope } from '../access/prefixes.ts'
import { checkRole, describeRule, type Role, roles } from '../access/rules.ts'
import { callerOf } from '../access/users.ts'
import type { ServiceRoutes } from '../http/app.ts'
import { RequestError, reportBug, ServiceBug } from '../http/failures.ts'
import { idempotencyHeaders } from '../http/idempotency.ts'
import { events, failures, type Routes, stale } from '../http/schemas.ts'
import type { ServiceNode } from '../node/service-node.ts'
import { HistoryFeed, type Report, reportEvents, reportSelected } from './history-feed.ts'
import { chooseCodec, describeSchema, isVoid, parseInput, readInput, schemaFailed } from './inputs.ts'

/**
 * Returns the names that a parsed input concerns, by their kind, as in `({ pool }) => ({ pools: pool })`. An identity with
 * prefixes needs one for each of these names. `undefined` stands for all names of its kind.
 */
export type FindNames<Input> = (
  input: Input,
) => Readonly<Record<string, string | readonly string[] | undefined>>

/** Anything that a client can call. */
export interface Callable {
  readonly role: Role
  /** `null` if it takes no input. */
  readonly schema: Schema | null
  /** `null` if identities with prefixes may not call it. */
  readonly names: FindNames<unknown> | null
  /** Describes the result in the OpenAPI document; `null` if the service has no schema for it. */
  readonly result: Schema | null
}

/** A query or a watch. */
export interface Selection extends Callable {
  select(state: unknown, input: unknown, caller: Caller): unknown
}

/** The parts of one version of a machine that clients may use, by their names. */
export interface Interface {
  readonly machine: Machine
  readonly commands: ReadonlyMap<string, Callable>
  readonly queries: ReadonlyMap<string, Selection>
  readonly watches: ReadonlyMap<string, Selection>
  readonly events: Role | null
  /** Handlers of the machine's effects. */
  readonly handlers: object
  /** The concurrency of those handlers that do not have the default. */
  readonly concurrency: Readonly<Record<string, number | undefined>>
}

/** One request, for the version that the group runs. */
interface Call<Target> {
  readonly node: ServiceNode
  readonly machine: Machine
  readonly name: string
  readonly target: Target
  readonly input: unknown
  readonly codec: Codec
  readonly request: FastifyRequest
  readonly reply: FastifyReply
}

/** One kind of route. */
interface Kind<Target extends Callable> {
  targets(of: Interface): ReadonlyMap<string, Target>
  url(name: string): string
  /** Begins the `operationId` of each route. */
  readonly verb: string
  /** Whether a GET does the same as a POST without a body. */
  readonly isSafe: boolean
  /** Whether it may be called in a batch. */
  readonly batchable: boolean
  describe(name: string, machine: Machine): FastifySchema
  answer(call: Call<Target>): Promise<FastifyReply>
}

const result = z.object({ result: z.unknown().optional() })

const commands: Kind<Callable> = {
  targets: ({ commands }) => commands,
  url: (name) => `/commands/${name}`,
  verb: 'submit',
  isSafe: false,
  batchable: true,
  describe: (name, { rejections }) => ({
    summary: `Submits the command ${name}`,
    headers: idempotencyHeaders,
    response: { 200: result, 409: describeRejection(rejections), ...failures },
  }),
  async answer({ node, name, input, codec, request, reply }) {
    const all = node.submitFor(request, callerOf(request.identity))
    const submit = Reflect.get(all, name) as (input: unknown) => Promise<unknown>
    const result = await submit(input).catch((error) => {
      if (error instanceof Rejection) throw encodeRejection(error, codec)
      // The server's own options are valid, and its bodies fit into a message. So only the schema can cause this code.
      throw error instanceof QuorateError && error.code === 'BadOption' ? schemaFailed(name, error) : error
    })
    return reply.type(codec.mediaType).send(encodeResult(result, codec))
  },
}

const encodeRejection = ({ code, message, data }: Rejection, codec: Codec): Rejection =>
  new Rejection(code, message, { data: codec.encode(data) })

function describeRejection(codes: readonly string[] | null): z.ZodType {
  // The enum only documents the codes: during an upgrade, the previous version may answer with others.
  const code = z.string().meta(codes === null ? {} : { enum: [...codes] })
  const error = z.looseObject({ code, message: z.string(), data: z.unknown().optional() })
  return z.object({ error }).describe('The machine has rejected the command')
}

const queries: Kind<Selection> = {
  targets: ({ queries }) => queries,
  url: (name) => `/queries/${name}`,
  verb: 'query',
  isSafe: true,
  batchable: true,
  describe: (name) => ({
    summary: `Answers the query ${name}`,
    querystring: stale,
    response: { 200: result, ...failures },
  }),
  async answer(call) {
    const { node, machine, request, reply, codec } = call
    const { stale } = request.query as { readonly stale: boolean }
    // While the group runs an older version, only a read can tell whether its state has this version's shape.
    const isStale = stale && [0, machine.version].includes(node.replica.version)
    const select = withInput(call)
    const text = await node.look(isStale, (state) => encodeResult(select(state), checked(call)))
    return reply.type(codec.mediaType).send(text)
  },
}

const resumable = {
  headers: z.looseObject({
    'last-event-id': z
      .string()
      .optional()
      .describe('The id of the last event "position" that the client has received, from any node'),
  }),
  response: { 200: events, ...failures },
}

const watches: Kind<Selection> = {
  targets: ({ watches }) => watches,
  url: (name) => `/watches/${name}`,
  verb: 'watch',
  isSafe: true,
  batchable: false,
  describe: (name) => ({
    summary: `Reports the present state of ${name}, and then each change`,
    ...resumable,
  }),
  answer: (call) => sendFeed(call, reportSelected(withInput(call), checked(call))),
}

const machineEvents: Kind<Callable> = {
  targets: ({ events: role }) =>
    new Map(role === null ? [] : [['events', { role, schema: null, names: null, result: null }]]),
  url: () => '/events',
  verb: 'follow',
  isSafe: true,
  batchable: false,
  describe: () => ({ summary: "Reports the machine's events", ...resumable }),
  answer: (call) => sendFeed(call, reportEvents(call.codec)),
}

/** @param interfaces the newest first */
export const derivedRoutes =
  (interfaces: readonly Interface[]): ServiceRoutes<Machine> =>
  (app, node) => {
    app.addContentTypeParser(
      typedJson.mediaType,
      { parseAs: 'string' },
      app.getDefaultJsonParser('ignore', 'ignore'),
    )
    addRoutes(app, node, interfaces, commands)
    addRoutes(app, node, interfaces, queries)
    addRoutes(app, node, interfaces, watches)
    addRoutes(app, node, interfaces, machineEvents)
  }

function addRoutes<Target extends Callable>(
  app: Routes,
  node: ServiceNode,
  interfaces: readonly Interface[],
  kind: Kind<Target>,
): void {
  for (const name of new Set(interfaces.flatMap((each) => [...kind.targets(each).keys()]))) {
    const targets = interfaces.map((each) => kind.targets(each).get(name))
    const newest = targets.findIndex((target) => target !== undefined)
    const { schema, result } = targets[newest] as Target
    const role = roles.find((role) => targets.some((target) => target?.role === role)) as Role
    const prefixes = targets.some((target) => target?.names) ? 'scoped' : 'unrestricted'
    const handler = (request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> => {
      const running = findRunning(node, interfaces)
      const target =
        targets[running.place] ?? refuseMissing(kind.url(name), running.place > newest, running.node)
      checkRole(request.identity, target.role)
      const [input, codec] = [readInput(request, target.schema), chooseCodec(request)]
      checkNames(request.identity, name, target, input)
      const { machine } = interfaces[running.place] as Interface
      return kind.answer({ node: running.node, machine, name, target, input, codec, request, reply })
    }
    const route = { url: kind.url(name), handler, batchable: kind.batchable }
    const describe = (): FastifySchema => kind.describe(name, (interfaces[newest] as Interface).machine)
    const methods = kind.isSafe && schema === null ? (['POST', 'GET'] as const) : (['POST'] as const)
    for (const method of methods) {
      const swaggerTransform: typeof jsonSchemaTransform = (document) => {
        const { schema: own, url } = jsonSchemaTransform(document)
        const operationId = `${method === 'GET' ? 'get_' : ''}${kind.verb}_${name.replace('/', '.')}`
        const body = schema && !isVoid(schema) && { body: describeSchema(schema, 'input') }
        const response = { ...(own.response as object), ...(result && { 200: describeResult(result) }) }
        return {
          url,
          schema: { ...own, ...describeRule({ role, prefixes }), operationId, ...body, response },
        }
      }
      const config = { role, prefixes, admitsUsers: true, isOneCommand: true, swaggerTransform } as const
      app.route({ ...route, method, schema: describe(), config })
    }
  }
}

function describeResult(schema: Schema): object {
  const properties = isVoid(schema) ? {} : { result: describeSchema(schema, 'output') }
  // JSON omits a result that is `undefined`.
  const isOptional = !('issues' in Object(schema['~standard'].validate(undefined)))
  return { type: 'object', properties, required: isOptional ? [] : Object.keys(properties) }
}

/**
 * Checks the names in an input as the machine will see it: a schema may change them.
 *
 * @throws {RequestError} `forbidden`
 */
function checkNames(identity: Identity, name: string, { schema, names }: Callable, input: unknown): void {
  if (identity.prefixes === null) return
  if (names === null) checkUnrestricted(identity, 'This request')
  else
    for (const [kind, found] of Object.entries(names(schema && parseInput(schema, name, input))))
      for (const each of [found].flat()) new Scope(identity, kind).check(each ?? '')
}

/** Returns the place of the interface for the version that the group runs, and the node as that version sees it. */
function findRunning(
  newest: ServiceNode,
  interfaces: readonly Interface[],
): { place: number; node: ServiceNode } {
  const { version } = newest.replica
  let [place, node] = [0, newest]
  while (
    version !== 0 &&
    place + 1 < interfaces.length &&
    (interfaces[place] as Interface).machine.version > version
  ) {
    place += 1
    node = node.previous as ServiceNode
  }
  return { place, node }
}

function refuseMissing(url: string, isComing: boolean, { replica }: ServiceNode): never {
  const lacks = `The group runs version ${replica.version} of the service, which has no ${url}`
  if (!isComing) throw new RequestError(404, 'no-such-route', lacks)
  throw new RequestError(503, 'VersionTooOld', `${lacks}. Upgrade all nodes first`)
}

/**
 * Returns the function of a query or watch for one call. That function throws a `ServiceBug` or a `Rejection`.
 *
 * @throws {QuorateError} `InvalidInput`
 */
function withInput({ name, target, input, codec, request }: Call<Selection>): (state: unknown) => unknown {
  const parsed = target.schema === null ? undefined : parseInput(target.schema, name, input)
  const caller = callerOf(request.identity)
  return (state) => {
    let selected: unknown
    try {
      selected = target.select(state, parsed, caller)
    } catch (cause) {
      if (cause instanceof Rejection) throw encodeRejection(cause, codec)
      throw new ServiceBug(500, 'query-failed', `The function of '${name}' has thrown an error`, cause)
    }
    if (!types.isPromise(selected)) return selected
    // Without this handler, a rejection of the promise would end the process.
    selected.catch(() => {})
    const cause = new TypeError('Queries and watches must be synchronous')
    throw new ServiceBug(500, 'query-async', `The function of '${name}' has returned a promise`, cause)
  }
}

/** Returns the codec for the results of a query or watch. Unlike those of reducers, nothing has checked them yet. */
const checked = ({ name, codec }: Call<Selection>): Pick<Codec, 'encode'> => ({
  encode(value) {
    try {
      return codec.encode(value)
    } catch (cause) {
      throw new ServiceBug(500, 'bad-result', `The result of '${name}' cannot be sent`, cause)
    }
  },
})

const encodeResult = (result: unknown, codec: Pick<Codec, 'encode'>): string =>
  JSON.stringify({ result: codec.encode(result) })

async function sendFeed(
  { node, machine, request, reply }: Call<Callable>,
  report: Report,
): Promise<FastifyReply> {
  // After this read, the replica has applied every entry that the client can have seen at another node.
  await node.read(() => undefined)
  if (node.replica.version > machine.version)
    throw new RequestError(503, 'VersionTooNew', 'The group has just switched to another version. Ask again')
  const position = request.headers['last-event-id'] as string | undefined
  const failed = (error: unknown): object =>
    error instanceof Rejection ? { code: error.code, message: error.message } : reportBug(request, error)
  return node.streams.send(
    request,
    reply,
    (wake) => new HistoryFeed({ replica: node.replica, report, position, wake, failed }),
  )
}
