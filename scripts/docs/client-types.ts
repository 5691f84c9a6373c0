// Writes the types of `@quorate/client` from the OpenAPI document. The client cannot import the services'
// schemas, because it must not depend on them or on zod. Each schema with a `title` becomes a named type.

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { readPaths } from '@quorate/test-support/openapi'
import { root } from '@quorate/test-support/workspace'

export const clientTypesPath = 'services/client/src/types.ts'

const commentWidth = 112
const methodIndent = 4
const fieldIndentMax = 6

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

/** Drops the descriptions of an anonymous object's fields, except those that describe a named type. */
function omitDescriptions(schema: Schema): Schema {
  if (schema.title !== undefined || schema.properties === undefined) return schema

  const fields = Object.entries(schema.properties).map(([key, { description, ...field }]) => [
    key,
    field.title === undefined ? field : { ...field, description },
  ])
  return { ...schema, properties: Object.fromEntries(fields) }
}

/** These watches yield row changes. OpenAPI describes one row and cannot tell it from a value. */
const rowWatches = ['/watches/locks/locks']

/** The declarations of a service's methods, keyed by `commands`, `queries` and `watches`. */
type Methods = Record<string, string[]>

const operationPath = /^\/(commands|queries|watches)\/(\w+)\/(\w+)$/

const header = `// Generated from the services' schemas. To update it, run: npm run docs -- --reference

import type { Page } from './base/calls.ts'
import type { Change } from './base/streams/watches.ts'`

export async function generateClientTypes(url: string): Promise<string> {
  const types = new TypeWriter()
  const services = new Map<string, Methods>()

  for (const [path, operations] of Object.entries(await readPaths<Operation>(url))) {
    const [, kind = '', namespace, name] = operationPath.exec(path) ?? []

    for (const [method, operation] of Object.entries(operations)) {
      // Hand-written routes get no method, but formatting their signatures collects their named types.
      const signature = formatSignature(types, path, kind, operation)
      if (namespace === undefined || method !== 'post') continue

      const methods = services.get(namespace) ?? { commands: [], queries: [], watches: [] }
      methods[kind]?.push(`${formatComment(operation.summary, methodIndent)}${name}${signature}`)
      services.set(namespace, methods)
    }
  }

  const interfaces = [...services].map(([namespace, methods]) => formatService(namespace, methods))
  return runFormatter([header, ...interfaces, ...types.declareNamedTypes()].join('\n\n'))
}

function runFormatter(input: string): string {
  const biome = join(root, 'node_modules/.bin/biome')
  return execFileSync(biome, ['format', `--stdin-file-path=${clientTypesPath}`], {
    cwd: root,
    input,
    encoding: 'utf8',
  })
}

function formatSignature(
  types: TypeWriter,
  path: string,
  kind: string,
  { requestBody, responses }: Operation,
): string {
  const response = schemaOf(responses['200'] ?? responses['201'])
  const result = kind === 'commands' || kind === 'queries' ? response?.properties?.['result'] : response
  const resultType = result ? types.format(result) : 'undefined'
  const returnType = rowWatches.includes(path) ? `readonly Change<${resultType}>[]` : resultType

  // The operation's summary is enough here, because the OpenAPI document describes the input's fields.
  const input = schemaOf(requestBody)
  const parameter = input ? `input: ${types.format(omitDescriptions(input))}` : 'input?: undefined'

  return `(${parameter}): ${returnType}`
}

const formatBlock = (members: readonly string[]): string => `{\n${members.join('\n')}\n}`

function formatService(namespace: string, methods: Methods): string {
  const name = `${namespace.replace(/^./, (first) => first.toUpperCase())}Operations`
  const comment = formatComment(`The operations of the service with the namespace \`${namespace}\``, 0)

  const members = Object.entries(methods).map(([kind, declarations]) => {
    const type = declarations.length > 0 ? formatBlock(declarations) : 'object'
    return `readonly ${kind}: ${type}`
  })

  return `${comment}export interface ${name} ${formatBlock(members)}`
}

/** Translates JSON schemas to TypeScript, and collects the named types that it comes across. */
class TypeWriter {
  readonly #named = new Map<string, Schema>()

  format(schema: Schema, { isField = false } = {}): string {
    if (schema.title === undefined) return this.#formatBody(schema)

    // In a field, the description may be the field's rather than the type's, so any other use wins.
    if (!isField || !this.#named.has(schema.title)) this.#named.set(schema.title, schema)

    // We do not need the body yet, but must collect the named types within it.
    this.#formatBody(schema)
    return schema.title
  }

  declareNamedTypes(): string[] {
    const sorted = [...this.#named].sort(([a], [b]) => (a < b ? -1 : 1))
    return sorted.map(
      ([name, schema]) => formatComment(schema.description, 0) + this.#declare(name, schema, sorted),
    )
  }

  /** An interface extends the largest of the `candidates` whose fields it has. */
  #declare(name: string, schema: Schema, candidates: readonly [string, Schema][]): string {
    if (schema.properties === undefined) return `export type ${name} = ${this.#formatBody(schema)}`

    const [largestBase] = candidates.filter(([, other]) => isExtension(schema, other)).sort(byFields)
    if (largestBase === undefined) return `export interface ${name} ${this.#formatBody(schema)}`

    const [baseName, base] = largestBase
    const addedFields = Object.entries(schema.properties).filter(
      ([key]) => base.properties?.[key] === undefined,
    )
    const body = this.#formatBody({ ...schema, properties: Object.fromEntries(addedFields) })
    return `export interface ${name} extends ${baseName} ${body}`
  }

  #formatBody(schema: Schema): string {
    const { type, items, prefixItems, properties, additionalProperties } = schema

    const literals = 'const' in schema ? [schema.const] : schema.enum
    if (literals !== undefined) return literals.map((value) => JSON.stringify(value)).join(' | ')

    const choices = schema.anyOf ?? schema.oneOf
    if (choices !== undefined) return choices.map((choice) => this.format(choice)).join(' | ')
    if (typeof type === 'object') {
      return type.map((choice) => this.#formatBody({ ...schema, type: choice })).join(' | ')
    }

    if (prefixItems !== undefined) return `readonly [${prefixItems.map((item) => this.format(item))}]`
    if (type === 'array') return `readonly (${this.format(items ?? {})})[]`

    if (isPage(schema)) return `Page<${this.format(properties?.['items']?.items ?? {})}>`
    if (properties !== undefined) return this.#formatObject(schema)
    if (type === 'object') {
      const valueType =
        typeof additionalProperties === 'object' ? this.format(additionalProperties) : 'unknown'
      return `Readonly<Record<string, ${valueType}>>`
    }

    // A `z.base64()` string has this format too, but it also has a pattern.
    if (schema.format === 'byte' && schema.pattern === undefined) return 'Uint8Array'
    if (type === 'integer') return 'number'
    return type ?? 'unknown'
  }

  #formatObject({ properties = {}, required = [] }: Schema): string {
    const fields = Object.entries(properties).map(([key, field]) => {
      const type = this.format(field, { isField: true })
      const comment = formatComment(this.#describeField(field, type), fieldIndentMax)
      const name = `${comment}readonly ${JSON.stringify(key)}`

      if (required.includes(key)) return `${name}: ${type}`
      return type === 'unknown' ? `${name}?: unknown` : `${name}?: ${type} | undefined`
    })

    const isMultiline = fields.some((field) => field.includes('\n'))
    return isMultiline ? formatBlock(fields) : `{ ${fields.join('; ')} }`
  }

  #describeField(field: Schema, type: string): string | undefined {
    const { description } = field
    if (!description || description === this.#named.get(type)?.description) return undefined

    return 'default' in field ? `${description}. Default: ${JSON.stringify(field.default)}` : description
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

  const lines = `${text}.`.match(new RegExp(`\\S.{0,${commentWidth - indent}}(?= |$)`, 'g')) ?? []
  return lines.length === 1
    ? `/** ${lines[0]} */\n`
    : `/**\n${lines.map((line) => ` * ${line}\n`).join('')} */\n`
}
