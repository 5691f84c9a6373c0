// The two OpenAPI documents: one for the service, and one for the operations and routes that every node has.

import swagger from '@fastify/swagger'
import type { Schema } from '@quorate/core'
import type { FastifyInstance, RouteOptions } from 'fastify'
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

/** Collects the schemas of the routes for the OpenAPI documents. Call it before adding routes. */
export async function describeRoutes(app: FastifyInstance, title: string): Promise<void> {
  await app.register(swagger, {
    openapi: {
      openapi: '3.1.0',
      info: { title, version: '1.0.0' },
      security: [{ bearer: [] }],
      components: { securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } } },
    },
    transform: (document) => {
      const target = document.route.config?.target
      if (target !== undefined) return describeOperation(target, document)
      const { schema: own, url } = jsonSchemaTransform(document)
      const schema = {
        operationId: operationIdOf(document.route),
        ...own,
        ...describeRule(document.route.config),
      }
      if (isPublic(document.route) || schema.params === undefined) return { schema, url }
      const { properties, ...query } = schema.querystring as { readonly properties?: object }
      const querystring = { ...query, properties: { name: namesParameter, ...properties } }
      return { schema: { ...schema, querystring }, url }
    },
  })
}

/** Serves `/openapi.json` and `/admin/openapi.json`. */
export function addDocumentRoutes(app: Routes): void {
  const documents = [
    { url: '/openapi.json', summary: 'The OpenAPI document of the service', isAdmin: false },
    { url: '/admin/openapi.json', summary: 'This document', isAdmin: true },
  ]
  for (const { url, summary, isAdmin } of documents) {
    const schema = { tags: builtIn, summary, response: { 200: z.looseObject({}), ...failures } }
    let document: string | undefined
    app.get(url, { schema, ...allow(null) }, (_, reply) => {
      // Creating a document keeps the node busy, and anybody may request it, so it is created only once.
      document ??= formatDocument(app, isAdmin)
      const text = document
      reply.type('application/json; charset=utf-8').serializer(() => text)
      return {}
    })
  }
}

function formatDocument(app: FastifyInstance, isAdmin: boolean): string {
  const { info, paths = {}, ...shared } = app.swagger()
  const hasAdminTag = ({ tags }: { readonly tags?: readonly string[] }) => tags?.includes(adminNamespace)
  const own = Object.entries(paths as Record<string, object>).filter(
    ([, methods]) => Object.values(methods).some(hasAdminTag) === isAdmin,
  )
  const title = isAdmin ? `${info.title}: built-in operations` : info.title
  return JSON.stringify({ ...shared, info: { ...info, title }, paths: Object.fromEntries(own) })
}

const isPublic = ({ config }: RouteOptions): boolean => config?.role === null

/** Returns a name such as `putKeysName` for `PUT /keys/*`. Generated clients name their methods after it. */
const operationIdOf = ({ method, url }: RouteOptions): string =>
  `${method}`.toLowerCase() +
  url.replace('*', 'name').replace(/[^a-z\d]+([a-z\d]?)/gi, (_, first) => first.toUpperCase())

/** Returns the rule of a route as fields of the OpenAPI document. */
const describeRule = ({ role = 'operator', prefixes }: Partial<Rule> = {}): object =>
  role === null ? { security: [] } : { 'x-role': role, 'x-prefixes': prefixes }

/** The first word of each `operationId`. */
const verbs = { commands: 'submit', queries: 'query', watches: 'watch' } as const

function describeOperation(
  { newest, name, key, rule, service }: Target,
  document: Parameters<typeof jsonSchemaTransform>[0],
): ReturnType<typeof jsonSchemaTransform> {
  const { kind, summary = name, input, result, idempotent } = newest
  const headers =
    kind === 'watches' ? resumeHeaders : kind === 'commands' && !idempotent && idempotencyHeaders
  const rejected = kind === 'commands' && {
    409: describeRejection(service.versions[0].machine?.rejections ?? null),
  }
  const { schema, url } = jsonSchemaTransform({
    ...document,
    schema: {
      ...document.schema,
      summary,
      ...(service.namespace === adminNamespace && { tags: builtIn }),
      ...(headers && { headers }),
      response: { ...rejected, ...failures },
    },
  })
  const verb = `${document.route.method === 'GET' ? 'get_' : ''}${key === 'events' ? 'follow' : verbs[kind]}`
  const operationId = `${verb}_${name.replaceAll('/', '.')}`
  const body = input && document.route.method === 'POST' && { body: describeSchema(input, 'input') }
  const success = (kind === 'watches' ? describeStream : describeResult)(result ?? z.unknown())
  const response = { ...(schema.response as object), 200: success }
  return { url, schema: { ...schema, ...describeRule(rule), operationId, ...body, response } }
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
  // JSON omits a result that is `undefined`.
  const isOptional = !('issues' in Object(schema['~standard'].validate(undefined)))
  return { type: 'object', properties, required: isOptional ? [] : Object.keys(properties) }
}

const describeStream = (schema: Schema): object => ({
  description: 'Server-sent events. The schema describes each `item` or `value`, or the row in each `change`',
  content: { 'text/event-stream': { schema: describeSchema(schema, 'output') } },
})

/** The plain JSON of zod's types for which JSON Schema has none. */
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

/**
 * Returns the JSON Schema of an input or a result. It allows anything if the schema's library cannot describe
 * it.
 */
function describeSchema(schema: Schema, side: Side): object {
  const unknown = (why: string): object => ({
    description: `The schema of this value cannot be shown: ${why}`,
  })
  const { jsonSchema, vendor } = schema['~standard'] as DescribedSchema & Schema['~standard']
  if (jsonSchema === undefined) return unknown(`${vendor} does not implement Standard JSON Schema`)
  try {
    const options = { target: 'draft-2020-12', ...(vendor === 'zod' && { libraryOptions: zodOptions }) }
    const { $schema: _, ...described } = jsonSchema[side](options) as { readonly $schema?: string }
    // Its references would start at the root of the OpenAPI document.
    return JSON.stringify(described).includes('"$ref":')
      ? unknown('it refers to other schemas, or to itself')
      : described
  } catch (error) {
    return unknown((error as Error).message)
  }
}
