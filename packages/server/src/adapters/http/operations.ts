// The routes that `defineService` derives. The body of each request is the input.
//
// During an upgrade, a build has the interfaces of several versions. Each request goes to the one that the group runs.

import type { Identity } from '@quorate/client'
import { typedJson } from '@quorate/client/base'
import { type Machine, Rejection, type Schema } from '@quorate/core'
import type { FastifyReply, FastifyRequest, FastifySchema, preHandlerHookHandler } from 'fastify'
import { jsonSchemaTransform } from 'fastify-type-provider-zod'
import { z } from 'zod'
import { checkUnrestricted, Scope } from '../../access/prefixes.ts'
import { checkRole, describeRule, type Role, roles } from '../../access/rules.ts'
import type { Authenticate } from '../../access/users.ts'
import type { Host } from '../../dispatch/call.ts'
import type { Endpoint, Exchange } from '../../dispatch/endpoints.ts'
import { chooseCodec, describeSchema, type Input, isVoid, readInput } from '../../dispatch/inputs.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import type { PrepareCall } from './batch.ts'
import { RequestError } from './failures.ts'
import { idempotencyHeaders } from './idempotency.ts'
import { addJsonParser, type CallRequest } from './read-requests.ts'
import { events, failures, hold, type Routes, stale, strict } from './schemas.ts'

/** The parts of one version of a service that clients may use. */
export interface Interface {
  readonly machine: Machine
  /** The endpoints by their paths. */
  readonly endpoints: ReadonlyMap<string, Endpoint>
  /** Handlers of the machine's effects. */
  readonly handlers: object
  /** The concurrency of those handlers that do not have the default. */
  readonly concurrency: Readonly<Record<string, number | undefined>>
}

/** The first word of each `operationId`. */
const verbs = { commands: 'submit', queries: 'query', watches: 'watch', events: 'follow' } as const

const isStream = ({ kind }: Endpoint): boolean => kind === 'watches' || kind === 'events'

/** Returns the part of a path after its kind, such as `locks/acquire`. */
export const nameOf = (path: string): string => path.replace(/^\/(\w+\/)?/, '')

/**
 * @param interfaces the newest first
 * @param users admits the users of this service
 */
export function addDerivedRoutes(
  app: Routes,
  host: Host,
  interfaces: readonly Interface[],
  users: Authenticate | undefined,
): void {
  addJsonParser(app, typedJson)
  for (const url of new Set(interfaces.flatMap(({ endpoints }) => [...endpoints.keys()])))
    addRoute(app, host, interfaces, url, users)
}

function addRoute(
  app: Routes,
  host: Host,
  interfaces: readonly Interface[],
  url: string,
  users: Authenticate | undefined,
): void {
  const name = nameOf(url)
  const versions = interfaces.map(({ endpoints }) => endpoints.get(url))
  const newest = versions.findIndex((each) => each !== undefined)
  const shown = versions[newest] as Endpoint
  const { kind, input, result, audit, inputBytesMax } = shown
  const role = roles.find((role) => versions.some((each) => each?.role === role)) as Role
  const prefixes = versions.some((each) => each?.names) ? 'scoped' : 'unrestricted'
  const isAudited = audit !== undefined || (kind === 'commands' && role === 'operator')
  const prepare = (request: CallRequest) => {
    const { place, node } = findRunning(host.node, interfaces)
    const endpoint = versions[place] ?? rejectMissing(url, place > newest, node)
    checkRole(request.identity, endpoint.role)
    const input = readInput(request, name, endpoint.input)
    checkNames(request.identity, endpoint, input)
    // The audit must not log an invalid request as an action.
    if (isAudited && request.identity.role === 'operator') input.parse()
    const { machine } = interfaces[place] as Interface
    return (reply: FastifyReply) =>
      respond(endpoint, { host: { ...host, node }, machine, name, input, request, reply })
  }
  const handler = async (request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> => {
    const run = prepare(request)
    // Queries that wait share their responses, so they need no backpressure.
    if (kind === 'queries' && !shown.waits) {
      await reply
        .type(chooseCodec(request).mediaType)
        .sendRepeatable(() => run(reply) as Promise<string | Buffer>)
      return reply
    }
    const response = await run(reply)
    return isStream(shown) ? reply : reply.type(chooseCodec(request).mediaType).send(response)
  }
  // The audit's hook follows this one.
  const preHandler: preHandlerHookHandler = (request, _, done) => {
    if (request.identity.role === 'operator') prepare(request)
    done()
  }
  const route = {
    url,
    handler,
    ...(audit && { audit }),
    ...(isAudited && { preHandler }),
    ...(inputBytesMax && { bodyLimit: inputBytesMax }),
  }
  const isSafe = kind !== 'commands'
  for (const method of isSafe && input === null ? (['POST', 'GET'] as const) : (['POST'] as const)) {
    const swaggerTransform: typeof jsonSchemaTransform = (document) => {
      // `readIdempotency` validates these headers, also in a batch.
      const headers = kind === 'commands' && !shown.idempotent && { headers: idempotencyHeaders }
      const { schema: own, url } = jsonSchemaTransform({
        ...document,
        schema: { ...document.schema, ...headers },
      })
      const operationId = `${method === 'GET' ? 'get_' : ''}${verbs[kind]}_${name.replaceAll('/', '.')}`
      const body = input && !isVoid(input) && { body: describeSchema(input, 'input') }
      const success = result && { 200: isStream(shown) ? describeStream(result) : describeResult(result) }
      const response = { ...(own.response as object), ...success }
      return { url, schema: { ...own, ...describeRule({ role, prefixes }), operationId, ...body, response } }
    }
    const config = {
      role,
      prefixes,
      isSafe,
      users,
      isOneCommand: true,
      prepareCall: isStream(shown) ? undefined : (prepare as PrepareCall),
      swaggerTransform,
    } as const
    app.route({
      ...route,
      method,
      schema: describe(shown, (interfaces[newest] as Interface).machine),
      config,
    })
  }
}

async function respond(
  endpoint: Endpoint,
  { host, machine, name, input, request, reply }: Omit<Exchange, 'codec' | 'isStale' | 'isKeyed' | 'hold'>,
): ReturnType<Endpoint['respond']> {
  const { node } = host
  const codec = chooseCodec(request)
  const { stale = false, holdMs = 0 } = request.query as {
    readonly stale?: boolean
    readonly holdMs?: number
  }
  // While the group runs an older version, only a read can tell whether its state has this version's shape.
  const isStale = stale && [0, machine.version].includes(node.replica.version)
  const isCommand = endpoint.kind === 'commands'
  const isKeyed = isCommand && endpoint.idempotent !== true
  const run = (hold: AbortSignal | null) =>
    endpoint.respond({ host, machine, name, input, request, reply, codec, isStale, isKeyed, hold })
  const poll = { identity: request.identity, method: isCommand ? 'POST' : 'GET' }
  try {
    return await (endpoint.waits ? node.polls.hold(poll, reply, holdMs, run) : run(null))
  } catch (error) {
    if (!(error instanceof Rejection)) throw error
    // Clients recognize a rejection by its field `data`.
    throw new Rejection(error.code, error.message, { data: codec.encode(error.data) ?? null })
  }
}

const resumeHeaders = z.looseObject({
  'last-event-id': z
    .string()
    .optional()
    .describe('The id of the last event "position" that the client has received, from any node'),
})

function describe(endpoint: Endpoint, { rejections }: Machine): FastifySchema {
  const { kind, summary, waits, isResumable } = endpoint
  if (isStream(endpoint))
    return { summary, ...(isResumable && { headers: resumeHeaders }), response: { 200: events, ...failures } }
  const querystring = strict({ ...(kind === 'queries' && stale.shape), ...(waits && hold.shape) })
  const response = { 200: z.object({ result: z.unknown().optional() }), ...failures }
  if (kind === 'queries') return { summary, querystring, response }
  return { summary, querystring, response: { ...response, 409: describeRejection(rejections) } }
}

function describeRejection(codes: readonly string[] | null): z.ZodType {
  // The enum only documents the codes: during an upgrade, the previous version may respond with others.
  const code = z.string().meta(codes === null ? {} : { enum: [...codes] })
  const error = z.looseObject({ code, message: z.string(), data: z.unknown().optional() })
  return z.object({ error }).describe('The machine has rejected the command')
}

function describeResult(schema: Schema): object {
  const properties = isVoid(schema) ? {} : { result: describeSchema(schema, 'output') }
  // JSON omits a result that is `undefined`.
  const isOptional = !('issues' in Object(schema['~standard'].validate(undefined)))
  return { type: 'object', properties, required: isOptional ? [] : Object.keys(properties) }
}

const describeStream = (schema: Schema): object => ({
  description: 'Server-sent events. The schema describes the data of each event `item`',
  content: { 'text/event-stream': { schema: describeSchema(schema, 'output') } },
})

/**
 * Checks the names in an input as the machine will see it: a schema may change them.
 *
 * @throws {RequestError} `forbidden`
 */
function checkNames(identity: Identity, { names }: Endpoint, input: Input): void {
  if (identity.prefixes === null) return
  if (names === null) checkUnrestricted(identity, 'This request')
  else
    for (const [kind, found] of Object.entries(names(input.parse())))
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

function rejectMissing(url: string, isComing: boolean, { replica }: ServiceNode): never {
  const lacks = `The group runs version ${replica.version} of the service, which has no ${url}`
  if (!isComing) throw new RequestError(404, 'no-such-route', lacks)
  throw new RequestError(503, 'version-too-old', `${lacks}. Upgrade all nodes first`)
}
