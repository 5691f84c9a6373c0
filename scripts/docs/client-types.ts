// Writes the types of `@quorate/client` from the OpenAPI document. The client cannot import the services'
// schemas, because it must not depend on them or on zod. Each schema with a `title` becomes a named type.

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { readPaths } from '@quorate/test-support/openapi'
import { root } from '@quorate/test-support/workspace'

export const clientTypesPath = 'packages/client/src/types.ts'

interface Schema {
  readonly title?: string
  readonly description?: string
  readonly default?: unknown
  readonly type?: string | readonly string[]
  readonly format?: string
  readonly pattern?: string
  readonly enum?: readonly unknown[]
  readonly const?: unknown
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
  readonly items?: Schema
  readonly prefixItems?: readonly Schema[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly additionalProperties?: Schema | boolean
}

type Content = { readonly content?: Readonly<Record<string, { readonly schema: Schema }>> } | undefined

interface Operation {
  readonly summary: string
  readonly requestBody?: Content
  readonly responses: Readonly<Record<string, Content>>
}

const schemaOf = (part: Content): Schema | undefined => Object.values(part?.content ?? {})[0]?.schema

function omitDescriptions(schema: Schema): Schema {
  if (schema.title !== undefined || schema.properties === undefined) return schema
  const fields = Object.entries(schema.properties).map(([key, { description, ...field }]) => [
    key,
    field.title === undefined ? field : { ...field, description },
  ])
  return { ...schema, properties: Object.fromEntries(fields) }
}

/**
 * These watches yield changes of rows. The OpenAPI document describes one row, and cannot tell it from a
 * value.
 */
const rowWatches = ['/watches/locks/locks']

export async function generateClientTypes(url: string): Promise<string> {
  const paths = await readPaths<Operation>(url)
  const types = new Types()
  const services = new Map<string, Record<string, string[]>>()
  for (const [path, methods] of Object.entries(paths)) {
    const [, kind = '', namespace, name] = /^\/(commands|queries|watches)\/(\w+)\/(\w+)$/.exec(path) ?? []
    for (const [method, { summary, requestBody, responses }] of Object.entries(methods)) {
      const given = schemaOf(requestBody)
      const response = schemaOf(responses['200'] ?? responses['201'])
      // The operation's summary suffices, and the OpenAPI document describes the fields of its input.
      const input = given && omitDescriptions(given)
      const result = kind === 'commands' || kind === 'queries' ? response?.properties?.['result'] : response
      const value = result ? types.format(result) : 'undefined'
      const returned = rowWatches.includes(path) ? `readonly Change<${value}>[]` : value
      const signature = `(${input ? `input: ${types.format(input)}` : 'input?: undefined'}): ${returned}`
      if (namespace === undefined || method !== 'post') continue
      const service = services.get(namespace) ?? { commands: [], queries: [], watches: [] }
      services.set(namespace, service)
      service[kind]?.push(`${formatComment(summary, 4)}${name}${signature}`)
    }
  }
  const header = "// Generated from the services' schemas. To update it, run: npm run docs -- --reference"
  const text = [
    header,
    "import type { Page } from './base/calls.ts'\nimport type { Change } from './base/streams/watches.ts'",
    ...[...services].map(formatService),
    ...types.declare(),
  ].join('\n\n')
  const biome = join(root, 'node_modules/.bin/biome')
  return `${execFileSync(biome, ['format', `--stdin-file-path=${clientTypesPath}`], { cwd: root, input: text })}`
}

function formatService([namespace, kinds]: [string, Record<string, string[]>]): string {
  const name = `${namespace.replace(/^./, (first) => first.toUpperCase())}Operations`
  const parts = Object.entries(kinds).map(
    ([kind, calls]) => `readonly ${kind}: ${calls.length > 0 ? `{\n${calls.join('\n')}\n}` : 'object'}`,
  )
  const comment = formatComment(`The operations of the service with the namespace \`${namespace}\``, 0)
  return `${comment}export interface ${name} {\n${parts.join('\n')}\n}`
}

class Types {
  readonly #named = new Map<string, Schema>()

  /** @param isField true if the schema's description may be that of a field, instead of that of its type */
  format(schema: Schema, isField = false): string {
    if (schema.title === undefined) return this.#formatBody(schema)
    if (!isField || !this.#named.has(schema.title)) this.#named.set(schema.title, schema)
    // This finds the named types within it.
    this.#formatBody(schema)
    return schema.title
  }

  declare(): string[] {
    const all = [...this.#named].sort(([a], [b]) => (a < b ? -1 : 1))
    return all.map(([name, schema]) => {
      const comment = formatComment(schema.description, 0)
      if (schema.properties === undefined) {
        return `${comment}export type ${name} = ${this.#formatBody(schema)}`
      }
      const [baseName, base] = all.filter(([, other]) => isExtension(schema, other)).sort(byFields)[0] ?? []
      const own = Object.entries(schema.properties).filter(([key]) => base?.properties?.[key] === undefined)
      const body = this.#formatBody({ ...schema, properties: Object.fromEntries(own) })
      return `${comment}export interface ${name}${base ? ` extends ${baseName}` : ''} ${body}`
    })
  }

  #formatBody(schema: Schema): string {
    const { type, items, prefixItems, properties, additionalProperties: others } = schema
    const values = 'const' in schema ? [schema.const] : schema.enum
    if (values !== undefined) return values.map((value) => JSON.stringify(value)).join(' | ')
    const choices = schema.anyOf ?? schema.oneOf
    if (choices !== undefined) return choices.map((choice) => this.format(choice)).join(' | ')
    if (typeof type === 'object') {
      return type.map((each) => this.#formatBody({ ...schema, type: each })).join(' | ')
    }
    if (prefixItems !== undefined) return `readonly [${prefixItems.map((item) => this.format(item))}]`
    if (type === 'array') return `readonly (${this.format(items ?? {})})[]`
    if (isPage(schema)) return `Page<${this.format(properties?.['items']?.items ?? {})}>`
    if (properties !== undefined) return this.#formatFields(schema)
    if (type === 'object') {
      return `Readonly<Record<string, ${typeof others === 'object' ? this.format(others) : 'unknown'}>>`
    }
    // A string of `z.base64()` has this format, too, but with a pattern.
    if (schema.format === 'byte' && schema.pattern === undefined) return 'Uint8Array'
    return type === 'integer' ? 'number' : (type ?? 'unknown')
  }

  #formatFields({ properties = {}, required = [] }: Schema): string {
    const fields = Object.entries(properties).map(([key, field]) => {
      const type = this.format(field, true)
      const text = field.description === this.#named.get(type)?.description ? undefined : field.description
      const shown = text && 'default' in field ? `${text}. Default: ${JSON.stringify(field.default)}` : text
      const optional = type === 'unknown' ? '?: unknown' : `?: ${type} | undefined`
      return `${formatComment(shown, 6)}readonly ${JSON.stringify(key)}${required.includes(key) ? `: ${type}` : optional}`
    })
    return fields.some((field) => field.includes('\n'))
      ? `{\n${fields.join('\n')}\n}`
      : `{ ${fields.join('; ')} }`
  }
}

const isPage = ({ properties = {} }: Schema): boolean => `${Object.keys(properties)}` === 'items,cursor'

const countFields = ({ properties = {} }: Schema): number => Object.keys(properties).length
const byFields = ([, a]: [string, Schema], [, b]: [string, Schema]): number => countFields(b) - countFields(a)

/** Returns whether a schema has all fields of another one, and more. Very small types match by chance. */
const isExtension = (schema: Schema, base: Schema): boolean =>
  countFields(base) > 2 &&
  countFields(base) < countFields(schema) &&
  Object.entries(base.properties ?? {}).every(
    ([key, field]) =>
      JSON.stringify(field) === JSON.stringify(schema.properties?.[key]) &&
      base.required?.includes(key) === schema.required?.includes(key),
  )

/** Returns a doc comment with a line feed, for a declaration that is indented by at most `indent`. */
function formatComment(text: string | undefined, indent: number): string {
  // The OpenAPI document has this description for each response that has none.
  if (text === undefined || text === 'Default Response') return ''
  const lines = `${text}.`.match(new RegExp(`\\S.{0,${112 - indent}}(?= |$)`, 'g')) ?? []
  return lines.length === 1
    ? `/** ${lines[0]} */\n`
    : `/**\n${lines.map((line) => ` * ${line}\n`).join('')} */\n`
}
