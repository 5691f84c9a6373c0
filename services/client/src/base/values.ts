// Converts the values of a state machine to and from JSON. In addition to JSON's own types, a value may
// contain `undefined`, any number, bigints of up to 10,000 digits, Date, Map, Set and Uint8Array. Each of
// these extra kinds has a plain form that JSON can express, such as an ISO string for a Date. There are two
// codecs:
//
// - Plain JSON, for people and other languages, writes only the plain form and therefore loses the type.
// - Typed JSON, for `connect`, wraps the plain form in an object with a tag, such as `{ "$bigint": "5" }`.
//   Unlike similar formats it has no references, which would let a small request expand into a huge value.

import { base64 } from '@scure/base'

/**
 * Converts between values and parsed JSON, leaving `JSON.stringify` and `JSON.parse` to the caller. Objects
 * that need no conversion are shared between the argument and the result.
 */
export interface Codec {
  readonly mediaType: string

  /** @throws {TypeError} if the value contains something unsupported, such as a function or class instance */
  encode(value: unknown): unknown

  /** @throws {TypeError} if `encode` could not have produced this JSON, for example because it is too deep */
  decode(json: unknown): unknown
}

/** Maximum number of nested levels. A replica allows 500, and queries and watches add their own. */
export const depthMax = 600

type Kind = 'undefined' | 'number' | 'bigint' | 'date' | 'bytes' | 'map' | 'set' | 'object'

/** Returns a codec's JSON for one of the extra kinds, given the value's plain form. */
type Wrap = (kind: Kind, form: unknown) => unknown

/** Plain JSON has no types to restore, so `decode` only validates it. */
export const plainJson: Codec = {
  mediaType: 'application/json',
  encode: (value) => encode(value, wrapPlain, []),
  decode: (json) => encode(json, wrapPlain, []),
}

export const typedJson: Codec = {
  mediaType: 'application/vnd.quorate+json',
  encode: (value) => encode(value, wrapTyped, []),
  decode: (json) => decode(json, 0),
}

function wrapTyped(kind: Kind, form: unknown): unknown {
  return { [`$${kind}`]: form }
}

function wrapPlain(kind: Kind, form: unknown): unknown {
  if (kind === 'object') return Object.fromEntries(form as [string, unknown][])
  if (kind === 'number') return form === '-0' ? 0 : null
  return kind === 'undefined' ? undefined : form
}

/** @param path the keys that lead to `value`, for error messages */
function encode(value: unknown, wrap: Wrap, path: unknown[]): unknown {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return value
  if (value === undefined) return wrap('undefined', null)
  if (typeof value === 'bigint') return wrap('bigint', `${value}`)
  if (Object.is(value, -0)) return wrap('number', '-0')
  if (typeof value === 'number') return Number.isFinite(value) ? value : wrap('number', `${value}`)

  if (path.length === depthMax) {
    throw new TypeError(`The value has more than ${depthMax} levels, or contains itself`)
  }
  return encodeObject(value as object, wrap, path)
}

function encodeObject(value: object, wrap: Wrap, path: unknown[]): unknown {
  const encodeChild = (child: unknown, key: unknown): unknown => {
    path.push(key)
    const json = encode(child, wrap, path)
    path.pop()
    return json
  }

  if (Array.isArray(value)) return Array.from(value, encodeChild)

  const type = getBuiltinType(value)
  if (type === 'Date') return wrap('date', (value as Date).toJSON())
  if (type === 'Uint8Array') return wrap('bytes', formatBase64(value as Uint8Array))
  if (type === 'Set') return wrap('set', Array.from(value as Set<unknown>, encodeChild))
  if (type === 'Map') {
    const encodePair = (pair: unknown[], index: number) => pair.map((child) => encodeChild(child, index))
    return wrap('map', Array.from(value as Map<unknown, unknown>, encodePair))
  }
  if (!isPlainObject(value)) throw unsupportedError(value.constructor?.name || type, path)

  const keys = Object.keys(value)
  const json = mapFields(value, keys, encodeChild)
  return keys.some(isReservedKey) ? wrap('object', Object.entries(json)) : json
}

/** Unlike `instanceof`, this also works for objects from another realm, such as an iframe or a Jest test. */
function getBuiltinType(value: object): string {
  if (Object.getPrototypeOf(value) === Object.prototype) return 'Object'
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** False for an array, a function, and an instance of any class. */
export function isPlainObject(object: object): boolean {
  if (getBuiltinType(object) !== 'Object') return false

  const prototype = Object.getPrototypeOf(object)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/** A key that starts with `$` would be mistaken for a tag, and many parsers reject or drop `__proto__`. */
function isReservedKey(key: string): boolean {
  return key[0] === '$' || key === '__proto__'
}

function unsupportedError(typeName: string, path: readonly unknown[]): TypeError {
  const location = ['value', ...path].join('.')
  return new TypeError(
    `${location} is a ${typeName}, which cannot be sent. Use plain objects, arrays, Map, Set, Date ` +
      'and Uint8Array. For the entries of a table, write [...table]',
  )
}

/** Converts an object's fields. It makes a copy only if one changes, since most objects are already JSON. */
function mapFields(
  object: object,
  keys: readonly string[],
  convert: (child: unknown, key: string) => unknown,
): object {
  let result = object as Record<string, unknown>

  for (const key of keys) {
    const child = result[key]
    const converted = convert(child, key)
    if (Object.is(converted, child)) continue

    // The key is an own property of the copy, so even assigning to `__proto__` sets an ordinary field.
    if (result === object) result = { ...object }
    result[key] = converted
  }
  return result
}

function decode(json: unknown, depth: number): unknown {
  if (typeof json !== 'object' || json === null) return json
  if (depth > depthMax) throw new TypeError(`The value has more than ${depthMax} levels`)

  const decodeChild = (child: unknown): unknown => decode(child, depth + 1)
  if (Array.isArray(json)) return json.map(decodeChild)

  const keys = Object.keys(json)
  const [firstKey = ''] = keys
  if (!firstKey.startsWith('$')) return mapFields(json, keys, decodeChild)

  if (keys.length > 1) throw malformedError(firstKey)
  return decodeTagged(firstKey, Reflect.get(json, firstKey), decodeChild)
}

function decodeTagged(tag: string, content: unknown, decodeChild: (child: unknown) => unknown): unknown {
  const kind = tag.slice(1)
  if (kind === 'undefined' && content === null) return undefined
  if (kind === 'date' && content === null) return new Date(Number.NaN)

  let form = content
  if (Array.isArray(content)) {
    const decodePair = (item: unknown): unknown => (isPair(item) ? item.map(decodeChild) : null)
    form = content.map(kind === 'set' ? decodeChild : decodePair)
  }

  const value = fromPlainForm(kind, form)
  if (value === undefined) throw malformedError(tag)
  return value
}

function isPair(item: unknown): item is [unknown, unknown] {
  return Array.isArray(item) && item.length === 2
}

const quotedTagLengthMax = 100

function malformedError(tag: string): TypeError {
  return new TypeError(`The object with the key ${tag.slice(0, quotedTagLengthMax)} is not valid typed JSON`)
}

/** A time of day must have a time zone, because its meaning would otherwise depend on the node. */
const isoDatePattern = /^([+-]\d\d)?\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/

/** The length is limited because parsing a bigint takes more than linear time. */
const bigintPattern = /^-?\d{1,10000}$/

const specialNumberPattern = /^(NaN|-?Infinity|-0)$/

/** Restores a value of a kind such as `date` from its plain form. Returns `undefined` if that is invalid. */
export function fromPlainForm(kind: string, form: unknown): unknown {
  if (Array.isArray(form)) return fromArrayForm(kind, form)
  if (typeof form === 'string') return fromStringForm(kind, form)
  if (kind === 'bigint' && Number.isSafeInteger(form)) return BigInt(form as number)
  return undefined
}

function fromArrayForm(kind: string, form: unknown[]): unknown {
  if (kind === 'set') return new Set(form)
  if (kind === 'map' && form.every(isPair)) return new Map(form)
  if (kind === 'object' && form.every(isPair)) return Object.fromEntries(form)
  return undefined
}

function fromStringForm(kind: string, form: string): unknown {
  if (kind === 'number' && specialNumberPattern.test(form)) return Number(form)
  if (kind === 'bigint' && bigintPattern.test(form)) return BigInt(form)
  if (kind === 'date' && isoDatePattern.test(form)) return parseDate(form)
  if (kind === 'bytes') return parseBytes(form)
  return undefined
}

function parseDate(text: string): Date | undefined {
  const date = new Date(text)
  if (Number.isNaN(date.getTime())) return undefined

  // `Date` silently turns 30 February into a day in March, so check that the day survives a round trip.
  const [day = ''] = text.split('T')
  const dayExists = new Date(day).toJSON()?.startsWith(day)
  return dayExists ? date : undefined
}

function parseBytes(text: string): Uint8Array | undefined {
  try {
    return base64.decode(text)
  } catch {
    // The class of the error depends on whether the platform has `Uint8Array.fromBase64`.
    return undefined
  }
}

/** Accepts bytes from any realm, for which it creates a view in this one. */
export function formatBase64({ buffer, byteOffset, byteLength }: ArrayBufferView): string {
  return base64.encode(new Uint8Array(buffer, byteOffset, byteLength))
}
