// Converts protobuf messages to and from JSON for etcd's gateway, following
// https://protobuf.dev/programming-guides/json/. Input is untrusted, so we limit its depth and complexity.

import { RpcError } from '@quorate/server/internal'
import protobuf, { type Field, type Type } from 'protobufjs'
import { type PackedValue, unpackValue } from '../machine/state.ts'
import { etcdError } from './errors.ts'

/** Maximum nesting of messages. Real etcd transactions stay far below this. */
const depthMax = 64

/** Number of arrays, commas and numbers that a body may contain for each object that it is allowed. */
const tokensPerObject = 8

const numberLengthMax = 40
const quotedValueLengthMax = 100

/** Accepts both the standard and the URL-safe alphabet. */
const base64Pattern = /^[\w+/-]*={0,2}$/

/** Integers with more than 15 digits, which `JSON.parse` might round. */
const longIntegerPattern = /^-?\d{16,}$/

const is64Bits = ({ type }: Field): boolean => type === 'int64' || type === 'uint64'

/**
 * Converts JSON to a message in the form that `Type.decode` returns. Field names may be in snake case or
 * camel case, and unknown fields are ignored.
 */
export function fromJson(type: Type, json: unknown): unknown {
  return type.fromObject(parseFields(type, json, 0))
}

function parseFields(type: Type, json: unknown, depth: number): object {
  const isObject = typeof json === 'object' && json !== null && !Array.isArray(json)
  if (!isObject || depth > depthMax) throw invalidValue(type.name, json)

  const fields: Record<string, unknown> = {}
  for (const field of type.fieldsArray) {
    const value = Reflect.get(json, field.name) ?? Reflect.get(json, protobuf.util.camelCase(field.name))
    if (value === undefined || value === null) continue

    if (field.repeated) {
      if (!Array.isArray(value)) throw invalidValue(field.name, value)
      fields[field.name] = value.map((item) => parseValue(field, item, depth))
    } else {
      fields[field.name] = parseValue(field, value, depth)
    }
  }
  return fields
}

function parseValue(field: Field, value: unknown, depth: number): unknown {
  if (field.resolvedType instanceof protobuf.Type) return parseFields(field.resolvedType, value, depth + 1)

  // protobufjs would silently turn an invalid value into 0. A comparison with a misspelt target, for example,
  // would then compare versions.
  if (!isValidScalar(field, value)) throw invalidValue(field.name, value)
  return field.type === 'bytes' ? Buffer.from(value as string, 'base64') : value
}

function isValidScalar({ type, resolvedType }: Field, value: unknown): boolean {
  if (resolvedType instanceof protobuf.Enum) {
    return typeof value === 'string' ? Object.hasOwn(resolvedType.values, value) : Number.isInteger(value)
  }

  switch (type) {
    case 'bytes':
      return typeof value === 'string' && base64Pattern.test(value)
    case 'int64':
    case 'uint64':
      return typeof value === 'string' ? fitsInto64Bits(value, type) : Number.isSafeInteger(value)
    case 'bool':
      return typeof value === 'boolean'
    case 'string':
      return typeof value === 'string'
    default:
      return false
  }
}

function fitsInto64Bits(digits: string, type: 'int64' | 'uint64'): boolean {
  if (!/^-?\d{1,20}$/.test(digits)) return false

  const value = BigInt(digits)
  const truncated = type === 'int64' ? BigInt.asIntN(64, value) : BigInt.asUintN(64, value)
  return truncated === value
}

function invalidValue(name: string, value: unknown): RpcError {
  const summary = typeof value === 'object' ? 'object' : `${value}`.slice(0, quotedValueLengthMax)
  return new RpcError('invalidArgument', `invalid value for ${name}: ${summary}`)
}

/** Converts a message to JSON. Default values are omitted, and 64-bit integers become strings. */
export function toJson(type: Type, message: object): object {
  const json: Record<string, unknown> = {}
  for (const field of type.fieldsArray) {
    const value = Reflect.get(message, field.name)
    if (isDefault(value)) continue

    json[field.name] = field.repeated
      ? value.map((item: unknown) => formatValue(field, item))
      : formatValue(field, value)
  }
  return json
}

function isDefault(value: unknown): boolean {
  return !value || (value as ArrayLike<unknown>).length === 0
}

function formatValue(field: Field, value: unknown): unknown {
  const { resolvedType } = field
  if (resolvedType instanceof protobuf.Type) return toJson(resolvedType, value as object)
  if (resolvedType instanceof protobuf.Enum) return resolvedType.valuesById[value as number]

  if (field.type === 'bytes') {
    const { buffer, byteOffset, length } = unpackValue(value as PackedValue)
    return Buffer.from(buffer, byteOffset, length).toString('base64')
  }
  return is64Bits(field) ? `${value}` : value
}

/**
 * Parses a body of one or more concatenated JSON objects. An empty body counts as `{}`. Integers with more
 * than 15 digits are returned as strings, which preserves their precision.
 *
 * @param objectsMax includes nested objects. A megabyte of empty objects would stall the node for seconds
 */
export function parseObjects(body: string, objectsMax: number): unknown[] {
  const documents = new BodySplitter(body, objectsMax).split()
  if (documents.length === 0) return [{}]

  try {
    return documents.map((document) => JSON.parse(document))
  } catch (error) {
    throw new RpcError('invalidArgument', `The body must be JSON: ${(error as Error).message}`)
  }
}

/**
 * Splits a body into one JSON document per top-level object. In the same pass, it enforces the limits and
 * puts quotes around long integers. Syntax errors are left for `JSON.parse` to report.
 */
class BodySplitter {
  readonly #body: string
  readonly #documents: string[] = []

  /** The current document, up to the index `#copiedUpTo` of the body. */
  #copied = ''

  #copiedUpTo = 0
  #depth = 0
  #objectsLeft: number
  #tokensLeft: number

  constructor(body: string, objectsMax: number) {
    this.#body = body
    this.#objectsLeft = objectsMax
    this.#tokensLeft = tokensPerObject * objectsMax
  }

  split(): string[] {
    let index = 0
    while (index < this.#body.length) index = this.#scanToken(index)

    const remainder = this.#cutDocument(this.#body.length).trim()
    if (remainder !== '') this.#documents.push(remainder)
    return this.#documents
  }

  /** Processes the token at `start`, and returns the index after it. */
  #scanToken(start: number): number {
    const character = this.#body[start] as string
    if (character === '"') return findClosingQuote(this.#body, start) + 1
    if (character === '-' || (character >= '0' && character <= '9')) return this.#scanNumber(start)

    const end = start + 1
    if (character === '{') {
      this.#chargeObject()
      this.#depth += 1
    } else if (character === '}') {
      this.#depth -= 1
      if (this.#depth === 0) this.#documents.push(this.#cutDocument(end))
    } else if (character === ',' || character === '[') {
      this.#chargeToken()
    }
    return end
  }

  #scanNumber(start: number): number {
    this.#chargeToken()

    const [literal] = /^-?[\d.eE+]*/.exec(this.#body.slice(start, start + numberLengthMax)) as [string]
    const end = start + literal.length
    if (longIntegerPattern.test(literal)) {
      this.#copied += `${this.#body.slice(this.#copiedUpTo, start)}"${literal}"`
      this.#copiedUpTo = end
    }
    return end
  }

  /** Returns the current document up to `end`, and starts the next one there. */
  #cutDocument(end: number): string {
    const document = this.#copied + this.#body.slice(this.#copiedUpTo, end)
    this.#copied = ''
    this.#copiedUpTo = end
    return document
  }

  #chargeObject(): void {
    if (this.#objectsLeft === 0) throw etcdError('tooManyOperations')
    this.#objectsLeft -= 1
  }

  #chargeToken(): void {
    if (this.#tokensLeft === 0) throw etcdError('tooManyOperations')
    this.#tokensLeft -= 1
  }
}

function findClosingQuote(text: string, openingIndex: number): number {
  let index = openingIndex + 1
  while (index < text.length && text[index] !== '"') {
    const isEscape = text[index] === '\\'
    index += isEscape ? 2 : 1
  }
  return index
}
