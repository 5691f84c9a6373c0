// Generates two OpenAPI documents: one for the service, and one for the built-in routes that every node
// has. @fastify/swagger collects all routes in a single document, which is then split by the `admin` tag.

import swagger from '@fastify/swagger'
import type { Schema } from '@quorate/core'
import type { FastifyInstance, FastifySchema, RouteOptions } from 'fastify'
import { jsonSchemaTransform } from 'fastify-type-provider-zod'
import { z } from 'zod'
import type { Rule } from '../../access/rules.ts'
import type { Target } from '../../dispatch/services.ts'
import { adminNamespace } from '../../service/define-service.ts'
import { isVoid } from '../../service/schemas.ts'
import { allow } from './access.ts'
import { idempotencyHeaders } from './idempotency.ts'
import { namesParameter } from './read-requests.ts'
import { builtIn, failures, type Routes } from './schemas.ts'

/** A route as @fastify/swagger passes it to `transform`. */
type RouteEntry = Parameters<typeof jsonSchemaTransform>[0]

type RouteDescription = ReturnType<typeof jsonSchemaTransform>

/** Collects the schemas of the routes for the OpenAPI documents. Call it before adding routes. */
export async function describeRoutes(app: FastifyInstance, title: string): Promise<void> {
  await app.register(swagger, {
    openapi: {
      openapi: '3.1.0',
      info: { title, version: '1.0.0' },
      security: [{ bearer: [] }],
      components: { securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } } },
    },
    transform: (entry) => {
      const target = entry.route.config?.target
      return target === undefined ? describeHandWrittenRoute(entry) : describeOperation(target, entry)
    },
  })
}

interface DocumentRoute {
  readonly url: string
  readonly summary: string
  readonly isAdmin: boolean
}

export function addDocumentRoutes(app: Routes): void {
  addDocumentRoute(app, {
    url: '/openapi.json',
    summary: 'The OpenAPI document of the service',
    isAdmin: false,
  })
  addDocumentRoute(app, { url: '/admin/openapi.json', summary: 'This document', isAdmin: true })
}

function addDocumentRoute(app: Routes, route: DocumentRoute): void {
  const schema = { tags: builtIn, summary: route.summary, response: { 200: z.looseObject({}), ...failures } }

  // The document is cached because it is expensive to generate and anyone may request it.
  let cachedJson: string | undefined

  app.get(route.url, { schema, ...allow(null) }, (_, reply) => {
    cachedJson ??= formatDocument(app, route)
    const json = cachedJson

    // The serializer substitutes the cached JSON for the empty object.
    reply.type('application/json; charset=utf-8').serializer(() => json)
    return {}
  })
}

function formatDocument(app: FastifyInstance, { isAdmin }: DocumentRoute): string {
  const { info, paths = {}, ...shared } = app.swagger()

  const hasAdminTag = ({ tags }: { readonly tags?: readonly string[] }) => tags?.includes(adminNamespace)
  const includedPaths = Object.entries(paths as Record<string, object>).filter(
    ([, methods]) => Object.values(methods).some(hasAdminTag) === isAdmin,
  )

  const title = isAdmin ? `${info.title}: built-in operations` : info.title
  return JSON.stringify({ ...shared, info: { ...info, title }, paths: Object.fromEntries(includedPaths) })
}

function describeHandWrittenRoute(entry: RouteEntry): RouteDescription {
  const { route } = entry
  const { schema: declared, url } = jsonSchemaTransform(entry)
  const schema = { operationId: formatRouteId(route), ...declared, ...describeRule(route.config) }
  if (isPublic(route) || schema.params === undefined) return { schema, url }

  // Path parameters can also be sent in the query: see read-requests.ts.
  const { properties, ...query } = schema.querystring as { readonly properties?: object }
  const querystring = { ...query, properties: { name: namesParameter, ...properties } }
  return { schema: { ...schema, querystring }, url }
}

const isPublic = ({ config }: RouteOptions): boolean => config?.role === null

/** Returns a name such as `putKeysName` for `PUT /keys/*`. Generated clients name their methods after it. */
function formatRouteId({ method, url }: RouteOptions): string {
  const pascalCasePath = url
    .replace('*', 'name')
    .replace(/[^a-z\d]+([a-z\d]?)/gi, (_, initial) => initial.toUpperCase())
  return `${method}`.toLowerCase() + pascalCasePath
}

/** Returns the rule of a route as fields of the OpenAPI document. */
const describeRule = ({ role = 'operator', prefixes }: Partial<Rule> = {}): object =>
  role === null ? { security: [] } : { 'x-role': role, 'x-prefixes': prefixes }

/** The first word of each `operationId`. */
const verbs = { commands: 'submit', queries: 'query', watches: 'watch' } as const

/** Returns a name such as `submit_locks.acquire`. */
function formatOperationId({ newest, name, key }: Target, { method }: RouteOptions): string {
  const prefix = method === 'GET' ? 'get_' : ''
  const verb = key === 'events' ? 'follow' : verbs[newest.kind]
  return `${prefix}${verb}_${name.replaceAll('/', '.')}`
}

function describeOperation(target: Target, entry: RouteEntry): RouteDescription {
  const { kind, input, result } = target.newest
  const { schema, url } = jsonSchemaTransform({ ...entry, schema: buildRouteSchema(target, entry) })
  const operationId = formatOperationId(target, entry.route)
  const described = { ...schema, ...describeRule(target.rule), operationId }

  // The input and result are added after zod's transform, because they may use any schema library.
  if (input && entry.route.method === 'POST') described.body = describeSchema(input, 'input')

  const resultSchema = result ?? z.unknown()
  const success = kind === 'watches' ? describeStream(resultSchema) : describeResult(resultSchema)
  described.response = { ...(schema.response as object), 200: success }

  return { url, schema: described }
}

/** Returns the route's zod schema, extended with the operation's summary, tags, headers and errors. */
function buildRouteSchema({ newest, name, service }: Target, entry: RouteEntry): FastifySchema {
  const { kind, summary = name, idempotent } = newest
  const schema: FastifySchema = { ...entry.schema, summary, response: failures }

  if (service.namespace === adminNamespace) schema.tags = builtIn
  if (kind === 'watches') schema.headers = resumeHeaders
  if (kind === 'commands') {
    const rejectionCodes = service.versions[0].machine?.rejections ?? null
    schema.response = { 409: describeRejection(rejectionCodes), ...failures }
    if (!idempotent) schema.headers = idempotencyHeaders
  }

  return schema
}

const resumeHeaders = z.looseObject({
  'last-event-id': z
    .string()
    .optional()
    .describe('The id of the last event "position" that the client has received, from any node'),
})

function describeRejection(codes: readonly string[] | null): z.ZodType {
  // The enum only documents the codes: during an upgrade, the previous version may respond with others.
  const code = z.string().meta(codes === null ? {} : { enum: [...codes] })
  const error = z.looseObject({ code, message: z.string(), data: z.unknown().optional() })
  return z.object({ error }).describe('The machine has rejected the command')
}

function describeResult(schema: Schema): object {
  const properties = isVoid(schema) ? {} : { result: describeSchema(schema, 'output') }

  // JSON omits `undefined`, so the field is optional if the schema accepts that value.
  const validation = schema['~standard'].validate(undefined)
  const isOptional = !('issues' in Object(validation))
  return { type: 'object', properties, required: isOptional ? [] : Object.keys(properties) }
}

const describeStream = (schema: Schema): object => ({
  description: 'Server-sent events. The schema describes each `item` or `value`, or the row in each `change`',
  content: { 'text/event-stream': { schema: describeSchema(schema, 'output') } },
})

/** The plain JSON encodings of the zod types that JSON Schema cannot represent. */
const plainForms: Readonly<Record<string, object>> = {
  date: { type: 'string', format: 'date-time' },
  bigint: { type: 'string', pattern: '^-?\\d+$' },
  map: {
    type: 'array',
    items: { type: 'array', minItems: 2, maxItems: 2 },
    description: 'Pairs of key and value',
  },
  set: { type: 'array' },
}

const zodOptions: z.core.ToJSONSchemaParams = {
  unrepresentable: 'any',
  override({ zodSchema: { _zod: zod }, jsonSchema }) {
    const isBytes = (zod.bag as { Class?: unknown }).Class === Uint8Array
    Object.assign(jsonSchema, isBytes ? { type: 'string', format: 'byte' } : plainForms[zod.def.type])
  },
}

type Side = 'input' | 'output'

interface DescribedSchema {
  readonly jsonSchema?: Record<Side, (options: object) => object>
}

/** Converts an input or result schema to JSON Schema, falling back to a placeholder if that fails. */
function describeSchema(schema: Schema, side: Side): object {
  const { jsonSchema, vendor } = schema['~standard'] as DescribedSchema & Schema['~standard']
  if (jsonSchema === undefined) return placeholderSchema(`${vendor} does not implement Standard JSON Schema`)

  try {
    const options = { target: 'draft-2020-12', ...(vendor === 'zod' && { libraryOptions: zodOptions }) }
    const { $schema: _, ...described } = jsonSchema[side](options) as { readonly $schema?: string }

    // References would break, because they would be resolved against the root of the OpenAPI document.
    const hasReferences = JSON.stringify(described).includes('"$ref":')
    return hasReferences ? placeholderSchema('it refers to other schemas, or to itself') : described
  } catch (error) {
    return placeholderSchema((error as Error).message)
  }
}

/** Returns a schema that allows any value. */
function placeholderSchema(reason: string): object {
  return { description: `The schema of this value cannot be shown: ${reason}` }
}
