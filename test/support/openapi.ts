// Makes requests from the OpenAPI document: for each field of each route, a valid request with a gap for this
// field.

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

interface Operation {
  readonly 'x-role'?: Route['role']
  readonly 'x-prefixes'?: unknown
  readonly parameters?: readonly { name: string; in: string; required?: boolean; schema: Schema }[]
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
  /** Path with gaps, such as `/keys/{*}`. */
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
  const read = async (path: string) => ((await (await fetch(url + path)).json()) as { paths: object }).paths
  return { ...(await read('/admin/openapi.json')), ...(await read('/openapi.json')) }
}

export async function readRoutes(url: string): Promise<Route[]> {
  const paths = await readPaths<Operation>(url)
  return Object.entries(paths).flatMap(([template, operations]) =>
    Object.entries(operations).map(
      ([method, { parameters = [], requestBody, 'x-role': role, 'x-prefixes': prefixes }]) => {
        const part = (place: string): Schema => {
          // `name` is no field of its own: it is the other way to send the parameters of the path.
          const own = parameters.filter(
            (each) => each.in === place && !(place === 'query' && each.name === 'name'),
          )
          const properties = Object.fromEntries(own.map(({ name, schema }) => [name, schema]))
          return { properties, required: own.filter((each) => each.required).map(({ name }) => name) }
        }
        const [[type, content] = []] = Object.entries(requestBody?.content ?? {})
        const properties = {
          path: part('path'),
          query: part('query'),
          ...(content && { body: content.schema }),
        }
        const schema = { properties, required: Object.keys(properties) }
        const headers = Object.keys(part('header').properties ?? {})
        return {
          method: method.toUpperCase(),
          template,
          schema,
          isBodyText: type === 'text/plain',
          isRead: method === 'get' || /^\/(queries|watches)\//.test(template),
          headers,
          role,
          prefixes,
        }
      },
    ),
  )
}

export interface Field {
  /** Names on the way to the field, such as `body`, `limits`, `cpu`. */
  readonly place: readonly string[]
  readonly schema: Schema
  readonly kind: 'text' | 'number' | 'duration' | 'any'
  /**
   * Returns the least that a request needs, with `value` in this field.
   *
   * @param name stands in all other fields that take a text
   */
  fill(value: unknown, name: string): unknown
}

/** Valid values for texts whose form the document does not describe. */
const samples: Readonly<Record<string, string>> = {
  cron: '0 2 * * *',
  timeZone: 'UTC',
  publicKey: `${generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({ type: 'spki', format: 'pem' })}`,
  keyBase64: '/w==',
  leaseOwner: 'ann',
  memoryMb: '512MiB',
}
const formats: Readonly<Record<string, string>> = {
  'date-time': '2100-01-01T00:00:00Z',
  ipv4: '10.0.0.9',
  ipv6: 'fd00::9',
  uri: 'http://127.0.0.1:1/',
}

const isDuration = ({ pattern = '' }: Schema): boolean =>
  new RegExp(pattern).test('1m') && !new RegExp(pattern).test('m')

/** Returns a valid value. */
export function sampleOf(schema: Schema, field: string, name: string): unknown {
  const [first] = schema.anyOf ?? schema.oneOf ?? []
  if (first !== undefined) return sampleOf(first, field, name)
  if (schema.enum !== undefined || 'const' in schema) return schema.enum?.[0] ?? schema.const
  const { properties, required = [], items, format = '', minimum = 1 } = schema
  if (properties !== undefined) {
    return Object.fromEntries(required.map((key) => [key, sampleOf(properties[key] as Schema, key, name)]))
  }
  if (items !== undefined) return [sampleOf(items, field, name)]
  const [type] = [schema.type].flat()
  if (type === 'boolean') return false
  if (type === 'integer' || type === 'number') return field === 'ttlMs' ? 60_000 : Math.max(1, minimum)
  if (isDuration(schema)) return '1m'
  if (field === 'cursor') return ['1', '1.a'].find((cursor) => new RegExp(schema.pattern ?? '').test(cursor))
  if (schema.pattern === '^\\/') return `/${name}`
  if (schema.pattern?.startsWith('^-?[1-9]')) return '7'
  const [, digits] = /^\^\[0-9a-f\]\{(\d+)\}/.exec(schema.pattern ?? '') ?? []
  if (digits !== undefined) return createHash('sha256').update(name).digest('hex').slice(0, Number(digits))
  return samples[field] ?? formats[format] ?? (field === 'session' ? `ann:${name}` : name)
}

/** Yields all fields that take a text or a number. */
export function* fieldsOf(schema: Schema, place: readonly string[] = []): Iterable<Field> {
  const { properties = {}, additionalProperties: others, items, anyOf, oneOf } = schema
  const within = function* (inner: Schema, key: string | null, wrap: Field['fill']): Iterable<Field> {
    for (const field of fieldsOf(inner, key === null ? place : [...place, key])) {
      yield { ...field, fill: (value, name) => wrap(field.fill(value, name), name) }
    }
  }
  for (const each of anyOf ?? oneOf ?? []) yield* fieldsOf(each, place)
  for (const [key, inner] of Object.entries(properties)) {
    yield* within(inner, key, (value, name) => ({ ...(sampleOf(schema, '', name) as object), [key]: value }))
  }
  if (typeof others === 'object') yield* within(others, null, (value) => ({ A: value }))
  if (items !== undefined) yield* within(items, null, (value) => [value])
  // The document describes the switches `stale` and `keepLease` as strings.
  const kind = /^(stale|keepLease)$/.test(`${place.at(-1)}`) ? null : kindOf(schema)
  if (kind !== null) yield { place, schema, kind, fill: (value) => value }
}

function kindOf(schema: Schema): Field['kind'] | null {
  const [type] = [schema.type].flat()
  if (schema.enum !== undefined || 'const' in schema) return null
  if (type === 'string') return isDuration(schema) ? 'duration' : 'text'
  if (type === 'integer' || type === 'number') return 'number'
  return Object.keys(schema).every((key) => key === 'description') ? 'any' : null
}

/** Encodes half of a surrogate pair as bytes that are not valid UTF-8. */
export const bytesOf = (value: unknown): Buffer =>
  value === '\ud83d' ? Buffer.of(0xed, 0xa0, 0xbd) : Buffer.from(`${value}`)

const encode = (value: unknown): string => bytesOf(value).toString('hex').replaceAll(/../g, '%$&')

/** Returns the path and the query of a request. @param namesIn where the parameters of the path are sent */
export function formatTarget(
  template: string,
  { path = {}, query = {} }: Parts,
  namesIn: 'path' | 'query' = 'path',
): string {
  const search: string[] = []
  const filled = template.replaceAll(/{(.*?)}/g, (_, name) => {
    if (namesIn === 'path') return encode(path[name])
    search.push(`name=${encode(path[name])}`)
    return '-'
  })
  for (const [name, values] of Object.entries(query)) {
    for (const value of [values].flat()) search.push(`${name}=${encode(value)}`)
  }
  return `${filled}?${search.join('&')}`
}
