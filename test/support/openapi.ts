// Derives test requests from a node's OpenAPI documents. `readRoutes` gives each route one schema that covers
// its path, query and body. From that schema, `sampleOf` builds a valid request, and `fieldsOf` lists the
// fields into which a test can put its own value while the request stays otherwise valid.

import { createHash, generateKeyPairSync } from 'node:crypto'

export interface Schema {
  readonly type?: string | readonly string[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly additionalProperties?: Schema | boolean
  readonly required?: readonly string[]
  readonly items?: Schema
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
  readonly enum?: readonly unknown[]
  readonly const?: unknown
  readonly format?: string
  readonly pattern?: string
  readonly minimum?: number
  readonly maximum?: number
}

interface Parameter {
  readonly name: string
  readonly in: string
  readonly required?: boolean
  readonly schema: Schema
}

interface Operation {
  readonly 'x-role'?: Route['role']
  readonly 'x-prefixes'?: unknown
  readonly parameters?: readonly Parameter[]
  readonly requestBody?: { content: Record<string, { schema: Schema }> }
}

/** The parts of a request. */
export interface Parts {
  readonly path?: Readonly<Record<string, unknown>>
  readonly query?: Readonly<Record<string, unknown>>
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
}

export interface Route {
  readonly method: string

  /** Path with placeholders, such as `/keys/{*}`. */
  readonly template: string

  /** Schema of the `Parts`. */
  readonly schema: Schema

  readonly isBodyText: boolean

  /** True for a GET, a query or a watch. */
  readonly isRead: boolean

  /** Names of the headers that the route declares. */
  readonly headers: readonly string[]

  /** Lowest role that may use the route; `undefined` if it is public. */
  readonly role: 'reader' | 'client' | 'operator' | 'fencer' | undefined

  /** How the route treats identities with prefixes; `undefined` if it does not say. */
  readonly prefixes: unknown
}

/** Returns the paths of both OpenAPI documents of a node: those of its service, and the built-in ones. */
export async function readPaths<Described>(url: string): Promise<Record<string, Record<string, Described>>> {
  const builtInPaths = await fetchPaths(`${url}/admin/openapi.json`)
  const servicePaths = await fetchPaths(`${url}/openapi.json`)
  return { ...builtInPaths, ...servicePaths }
}

async function fetchPaths(documentUrl: string): Promise<object> {
  const response = await fetch(documentUrl)
  const { paths } = (await response.json()) as { paths: object }
  return paths
}

export async function readRoutes(url: string): Promise<Route[]> {
  const paths = await readPaths<Operation>(url)
  return Object.entries(paths).flatMap(([template, operations]) =>
    Object.entries(operations).map(([method, operation]) => toRoute(method, template, operation)),
  )
}

function toRoute(method: string, template: string, operation: Operation): Route {
  const { parameters = [], requestBody } = operation
  const parametersIn = (location: string) => parameters.filter((parameter) => parameter.in === location)

  const parts: Record<string, Schema> = {
    path: toObjectSchema(parametersIn('path')),
    // `name` is not a separate field, but an alternative way to send the path parameters.
    query: toObjectSchema(parametersIn('query').filter(({ name }) => name !== 'name')),
  }

  const [firstContent] = Object.entries(requestBody?.content ?? {})
  const [mediaType, content] = firstContent ?? []
  if (content !== undefined) parts['body'] = content.schema

  return {
    method: method.toUpperCase(),
    template,
    schema: { properties: parts, required: Object.keys(parts) },
    isBodyText: mediaType === 'text/plain',
    isRead: method === 'get' || /^\/(queries|watches)\//.test(template),
    headers: Object.keys(toObjectSchema(parametersIn('header')).properties ?? {}),
    role: operation['x-role'],
    prefixes: operation['x-prefixes'],
  }
}

function toObjectSchema(parameters: readonly Parameter[]): Schema {
  return {
    properties: Object.fromEntries(parameters.map(({ name, schema }) => [name, schema])),
    required: parameters.filter(({ required }) => required).map(({ name }) => name),
  }
}

export interface Field {
  /** Property names that lead to the field, such as `body`, `limits`, `cpu`. */
  readonly place: readonly string[]

  readonly schema: Schema
  readonly kind: 'text' | 'number' | 'duration' | 'any'

  /**
   * Returns a minimal request with `value` in this field.
   *
   * @param name the value for all other string fields
   */
  fill(value: unknown, name: string): unknown
}

const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })

/** Valid values for string fields whose format the document does not describe. */
const samplesByField: Readonly<Record<string, string>> = {
  cron: '0 2 * * *',
  timeZone: 'UTC',
  directory: '/srv',
  publicKey: `${publicKey.export({ type: 'spki', format: 'pem' })}`,
  keyBase64: '/w==',
  leaseOwner: 'ann',
  memoryMb: '512MiB',
}

const samplesByFormat: Readonly<Record<string, string>> = {
  'date-time': '2100-01-01T00:00:00Z',
  ipv4: '10.0.0.9',
  ipv6: 'fd00::9',
  uri: 'http://127.0.0.1:1/',
}

const matchesPattern = ({ pattern = '' }: Schema, text: string): boolean => new RegExp(pattern).test(text)
const isDuration = (schema: Schema): boolean => matchesPattern(schema, '1m') && !matchesPattern(schema, 'm')
const hasFixedValues = (schema: Schema): boolean => schema.enum !== undefined || 'const' in schema
const alternativesOf = ({ anyOf, oneOf }: Schema): readonly Schema[] => anyOf ?? oneOf ?? []
const firstTypeOf = ({ type }: Schema): string | undefined => (typeof type === 'string' ? type : type?.[0])

/**
 * Returns a value that satisfies `schema`. Objects get only their required properties.
 *
 * @param field the name of the property that the schema describes
 * @param name the value for free-form strings
 */
export function sampleOf(schema: Schema, field: string, name: string): unknown {
  const [alternative] = alternativesOf(schema)
  if (alternative !== undefined) return sampleOf(alternative, field, name)
  if (hasFixedValues(schema)) return schema.enum?.[0] ?? schema.const

  const { properties, required = [], items, minimum = 1 } = schema
  if (properties !== undefined) {
    return Object.fromEntries(required.map((key) => [key, sampleOf(properties[key] as Schema, key, name)]))
  }
  if (items !== undefined) return [sampleOf(items, field, name)]

  const type = firstTypeOf(schema)
  if (type === 'boolean') return false
  if (type === 'integer' || type === 'number') return field === 'ttlMs' ? 60_000 : Math.max(1, minimum)
  return sampleString(schema, field, name)
}

function sampleString(schema: Schema, field: string, name: string): string | undefined {
  if (isDuration(schema)) return '1m'
  if (field === 'cursor') return ['1', '1.a', '1.a.a'].find((cursor) => matchesPattern(schema, cursor))

  // Recognize the patterns for an absolute path, a decimal integer and a fixed number of hex digits.
  const { pattern = '', format = '' } = schema
  if (pattern === '^\\/') return `/${name}`
  if (pattern.startsWith('^-?[1-9]')) return '7'

  const hexLength = /^\^\[0-9a-f\]\{(\d+)\}/.exec(pattern)?.[1]
  if (hexLength !== undefined) {
    return createHash('sha256').update(name).digest('hex').slice(0, Number(hexLength))
  }

  const fallback = field === 'session' ? `ann:${name}` : name
  return samplesByField[field] ?? samplesByFormat[format] ?? fallback
}

/** Boolean switches that the document describes as strings. */
const switches = new Set(['stale', 'keepLease'])

/** Yields all fields that accept a string or a number, at any depth. */
export function* fieldsOf(schema: Schema, path: readonly string[] = []): Iterable<Field> {
  const { properties = {}, additionalProperties, items } = schema

  for (const alternative of alternativesOf(schema)) {
    yield* fieldsOf(alternative, path)
  }
  for (const [key, property] of Object.entries(properties)) {
    yield* nestFields(fieldsOf(property, [...path, key]), (value, name) => {
      const sample = sampleOf(schema, '', name) as object
      return { ...sample, [key]: value }
    })
  }
  if (typeof additionalProperties === 'object') {
    yield* nestFields(fieldsOf(additionalProperties, path), (value) => ({ A: value }))
  }
  if (items !== undefined) {
    yield* nestFields(fieldsOf(items, path), (value) => [value])
  }

  if (switches.has(path.at(-1) ?? '')) return

  const kind = classify(schema)
  if (kind !== null) yield { place: path, schema, kind, fill: (value) => value }
}

/** Turns the fields of a child schema into fields of its parent. `wrap` builds the parent around a child. */
function* nestFields(fields: Iterable<Field>, wrap: Field['fill']): Iterable<Field> {
  for (const field of fields) {
    yield { ...field, fill: (value, name) => wrap(field.fill(value, name), name) }
  }
}

function classify(schema: Schema): Field['kind'] | null {
  if (hasFixedValues(schema)) return null

  const type = firstTypeOf(schema)
  if (type === 'string') return isDuration(schema) ? 'duration' : 'text'
  if (type === 'integer' || type === 'number') return 'number'

  const isUnconstrained = Object.keys(schema).every((key) => key === 'description')
  return isUnconstrained ? 'any' : null
}

/** Encodes a value as UTF-8, but the lone surrogate U+D83D becomes invalid bytes instead of U+FFFD. */
export const bytesOf = (value: unknown): Buffer =>
  value === '\ud83d' ? Buffer.of(0xed, 0xa0, 0xbd) : Buffer.from(`${value}`)

const percentEncode = (value: unknown): string => bytesOf(value).toString('hex').replaceAll(/../g, '%$&')

/**
 * Returns the path and the query string of a request.
 *
 * @param namesIn where to send the path parameters. With `query`, each is sent as `name=…`, and `-` takes its
 * place in the path.
 */
export function formatTarget(
  template: string,
  { path = {}, query = {} }: Parts,
  namesIn: 'path' | 'query' = 'path',
): string {
  const search: string[] = []
  const pathname = template.replaceAll(/{(.*?)}/g, (_, name) => {
    if (namesIn === 'path') return percentEncode(path[name])

    search.push(`name=${percentEncode(path[name])}`)
    return '-'
  })

  for (const [name, values] of Object.entries(query)) {
    for (const value of [values].flat()) search.push(`${name}=${percentEncode(value)}`)
  }
  return `${pathname}?${search.join('&')}`
}
