// Messages as JSON, by the rules of https://protobuf.dev/programming-guides/json/.

import { RpcError } from '@quorate/server/internal'
import protobuf, { type Field, type Type } from 'protobufjs'
import { etcdError } from './errors.ts'
import { isDefault } from './messages.ts'

const is64Bits = ({ type }: Field): boolean => type === 'int64' || type === 'uint64'

/** Returns a message as `Type.decode` would. Accepts both spellings of names, and ignores unknown fields. */
export const fromJson = (type: Type, json: unknown): unknown => type.fromObject(readFields(type, json, 0))

/** etcd's transactions end long before this depth. */
const depthMax = 64

function readFields(type: Type, json: unknown, depth: number): object {
  if (typeof json !== 'object' || json === null || Array.isArray(json) || depth > depthMax) {
    fail(type.name, json)
  }
  const fields: Record<string, unknown> = {}
  for (const field of type.fieldsArray) {
    const given = Reflect.get(json, field.name) ?? Reflect.get(json, protobuf.util.camelCase(field.name))
    if (given === undefined || given === null) continue
    if (field.repeated && !Array.isArray(given)) fail(field.name, given)
    const read = (value: unknown): unknown => readValue(field, value, depth)
    fields[field.name] = field.repeated ? given.map(read) : read(given)
  }
  return fields
}

/** protobufjs would turn a wrong value into 0, and so a misspelt target into a comparison of versions. */
function readValue(field: Field, value: unknown, depth: number): unknown {
  const { name, type, resolvedType: resolved } = field
  if (resolved instanceof protobuf.Type) return readFields(resolved, value, depth + 1)
  const text = typeof value === 'string' ? value : null
  if (
    resolved instanceof protobuf.Enum &&
    (Object.hasOwn(resolved.values, text ?? '') || Number.isInteger(value))
  ) {
    return value
  }
  if (type === 'bytes' && text !== null && /^[\w+/-]*={0,2}$/.test(text)) return Buffer.from(text, 'base64')
  if (is64Bits(field) && (Number.isSafeInteger(value) || (text !== null && fitsInto64Bits(text, type)))) {
    return value
  }
  if ((type === 'bool' && typeof value === 'boolean') || (type === 'string' && text !== null)) return value
  return fail(name, value)
}

const fitsInto64Bits = (text: string, type: string): boolean =>
  /^-?\d{1,20}$/.test(text) &&
  (type === 'int64' ? BigInt.asIntN : BigInt.asUintN)(64, BigInt(text)) === BigInt(text)

function fail(name: string, value: unknown): never {
  const shown = typeof value === 'object' ? typeof value : `${value}`.slice(0, 100)
  throw new RpcError('invalidArgument', `invalid value for ${name}: ${shown}`)
}

/** Arrays, commas and numbers that a body may have for each object that it may have. */
const stepsPerObject = 8

/**
 * Parses a body of one or more JSON objects. Numbers of more than 15 digits keep all of them, as strings.
 *
 * @param objectsMax also counts nested objects. A megabyte of empty ones would stall the node for seconds
 */
export function parseObjects(body: string, objectsMax: number): unknown[] {
  const parts: string[] = []
  let text = ''
  let copied = 0
  let depth = 0
  let objects = 0
  let stepsLeft = stepsPerObject * objectsMax
  for (let at = 0; at < body.length; at++) {
    const character = body[at] as string
    const isNumber = character === '-' || (character >= '0' && character <= '9')
    if ((isNumber || character === ',' || character === '[') && stepsLeft-- === 0) {
      throw etcdError('tooManyOperations')
    }
    if (character === '"') at = findClosingQuote(body, at)
    else if (character === '{') {
      depth += 1
      if (++objects > objectsMax) throw etcdError('tooManyOperations')
    } else if (character === '}' && --depth === 0) {
      parts.push(text + body.slice(copied, at + 1))
      ;[text, copied] = ['', at + 1]
    } else if (isNumber) {
      const [number] = /^-?[\d.eE+]*/.exec(body.slice(at, at + 40)) as [string]
      if (/^-?\d{16,}$/.test(number)) {
        ;[text, copied] = [`${text}${body.slice(copied, at)}"${number}"`, at + number.length]
      }
      at += number.length - 1
    }
  }
  const rest = (text + body.slice(copied)).trim()
  try {
    return (rest === '' && parts.length > 0 ? parts : [...parts, rest || '{}']).map((each) =>
      JSON.parse(each),
    )
  } catch (error) {
    throw new RpcError('invalidArgument', `The body must be JSON: ${(error as Error).message}`)
  }
}

function findClosingQuote(text: string, opening: number): number {
  let at = opening + 1
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1
  return at
}

/** Leaves out default values, and writes numbers of 64 bits as strings. */
export function toJson(type: Type, message: object): object {
  const json: Record<string, unknown> = {}
  for (const field of type.fieldsArray) {
    const value = Reflect.get(message, field.name)
    if (isDefault(field, value)) continue
    json[field.name] = field.repeated
      ? value.map((each: unknown) => showValue(field, each))
      : showValue(field, value)
  }
  return json
}

function showValue(field: Field, value: unknown): unknown {
  const { resolvedType: resolved } = field
  if (resolved instanceof protobuf.Type) return toJson(resolved, value as object)
  if (resolved instanceof protobuf.Enum) return resolved.valuesById[value as number]
  if (value instanceof Uint8Array) {
    return Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')
  }
  return is64Bits(field) ? `${value}` : value
}
