// The values of a machine as JSON. A value is what a command's input may be: anything that JSON has, and
// `undefined`, any number, a bigint of up to 10,000 digits, Date, Map, Set or Uint8Array.
//
// - Plain JSON is for people and for other languages. It loses the types: a Date becomes a string.
// - Typed JSON is for `connect`. It writes each value that JSON lacks as an object with one key, such as
//   `{ "$bigint": "5" }`. Unlike the formats of libraries for this purpose, it has no references. With them,
//   a small request could unfold into a huge value.

/**
 * Turns values into JSON, and back. Both sides are parsed: use `JSON.stringify` and `JSON.parse` for the
 * text. A result shares the objects that need no change with its argument.
 */
export interface Codec {
  readonly mediaType: string
  /** @throws {TypeError} a part of the value cannot be sent, such as a function or an instance of a class */
  encode(value: unknown): unknown
  /** @throws {TypeError} the JSON is not a result of `encode`, for example because it is too deep */
  decode(json: unknown): unknown
}

/** Maximum number of nested levels. A replica allows 500, and queries and watches add their own. */
const depthMax = 600

type Kind = 'undefined' | 'number' | 'bigint' | 'date' | 'bytes' | 'map' | 'set' | 'object'

/** Returns the JSON for a value that JSON lacks. `content` is its plain form. */
type Wrap = (kind: Kind, content: unknown) => unknown

/** `decode` only checks the JSON. */
export const plainJson: Codec = {
  mediaType: 'application/json',
  encode: (value) => encode(value, unwrapped, []),
  decode: (json) => encode(json, unwrapped, []),
}

export const typedJson: Codec = {
  mediaType: 'application/vnd.quorate+json',
  encode: (value) => encode(value, (kind, content) => ({ [`$${kind}`]: content }), []),
  decode: (json) => decode(json, 0),
}

function unwrapped(kind: Kind, content: unknown): unknown {
  if (kind === 'object') return Object.fromEntries(content as [string, unknown][])
  if (kind === 'number') return content === '-0' ? 0 : null
  return kind === 'undefined' ? undefined : content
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
  return encodeObject(value, wrap, path)
}

function encodeObject(value: unknown, wrap: Wrap, path: unknown[]): unknown {
  const inner = (part: unknown, key: unknown): unknown => {
    path.push(key)
    const json = encode(part, wrap, path)
    path.pop()
    return json
  }
  if (Array.isArray(value)) return Array.from(value, inner)
  // `instanceof` would fail for the objects of another realm, such as a frame or a test under jest.
  const isOrdinary = Object.getPrototypeOf(value) === Object.prototype
  const type = isOrdinary ? 'Object' : Object.prototype.toString.call(value).slice('[object '.length, -1)
  if (type === 'Date') return wrap('date', (value as Date).toJSON())
  if (type === 'Uint8Array') return wrap('bytes', toBase64(value as Uint8Array))
  if (type === 'Set') return wrap('set', Array.from(value as Set<unknown>, inner))
  if (type === 'Map') {
    return wrap(
      'map',
      Array.from(value as Map<unknown, unknown>, (pair, at) => pair.map((part) => inner(part, at))),
    )
  }
  if (type !== 'Object' || !isPlain(value as object)) {
    const name = (value as object).constructor?.name || type
    throw new TypeError(
      `${['value', ...path].join('.')} is a ${name}, which cannot be sent. Use plain objects, arrays, Map, Set, Date ` +
        'and Uint8Array. For the entries of a table, write [...table]',
    )
  }
  const keys = Object.keys(value as object)
  const json = mapFields(value as object, keys, inner)
  // Such an object would be taken for a value of another type. Many parsers reject or lose the key
  // `__proto__`.
  return keys.some((key) => key[0] === '$' || key === '__proto__')
    ? wrap('object', Object.entries(json))
    : json
}

/** Copies the object only if a field changes. Most objects are JSON already. */
function mapFields(
  object: object,
  keys: readonly string[],
  change: (part: unknown, key: string) => unknown,
): object {
  let result = object as Record<string, unknown>
  for (const key of keys) {
    const part = result[key]
    const changed = change(part, key)
    if (Object.is(changed, part)) continue
    if (result === object) result = { ...object }
    // The copy has this key as its own, so even `__proto__` is an ordinary field.
    result[key] = changed
  }
  return result
}

function isPlain(object: object): boolean {
  const prototype = Object.getPrototypeOf(object)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

function decode(json: unknown, depth: number): unknown {
  if (typeof json !== 'object' || json === null) return json
  if (depth > depthMax) throw new TypeError(`The value has more than ${depthMax} levels`)
  const inner = (part: unknown): unknown => decode(part, depth + 1)
  if (Array.isArray(json)) return json.map(inner)
  const keys = Object.keys(json)
  const [tag = ''] = keys
  if (!tag.startsWith('$')) return mapFields(json, keys, inner)
  const content: unknown = Reflect.get(json, tag)
  const kind = tag.slice(1)
  if (keys.length > 1) return malformed(tag)
  if (kind === 'undefined' && content === null) return undefined
  if (kind === 'date' && content === null) return new Date(Number.NaN)
  const value = Array.isArray(content)
    ? content.map((item) => (kind === 'set' ? inner(item) : mapPair(item, inner)))
    : content
  return fromPlainForm(kind, value) ?? malformed(tag)
}

const mapPair = (pair: unknown, change: (part: unknown) => unknown): unknown =>
  isPair(pair) ? pair.map(change) : null

const isPair = (item: unknown): item is [unknown, unknown] => Array.isArray(item) && item.length === 2

function malformed(tag: string): never {
  throw new TypeError(`The object with the key ${tag.slice(0, 100)} is not valid typed JSON`)
}

const isoTime = /^([+-]\d\d)?\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/
/** The time to parse a bigint grows faster than its length. */
const integer = /^-?\d{1,10000}$/
const base64 = /^[A-Za-z\d+/]*={0,2}$/

/**
 * Returns the value of a kind, such as `date`, for which plain JSON has `form`; `undefined` if there is none.
 * A time without a zone is none, because its meaning would depend on the node.
 */
export function fromPlainForm(kind: string, form: unknown): unknown {
  if (Array.isArray(form)) {
    if (kind === 'set') return new Set(form)
    if (!form.every(isPair)) return undefined
    return kind === 'map' ? new Map(form) : kind === 'object' ? Object.fromEntries(form) : undefined
  }
  if (kind === 'bigint' && Number.isSafeInteger(form)) return BigInt(form as number)
  if (typeof form !== 'string') return undefined
  if (kind === 'number' && /^(NaN|-?Infinity|-0)$/.test(form)) return Number(form)
  if (kind === 'bigint' && integer.test(form)) return BigInt(form)
  if (kind === 'date' && isoTime.test(form)) return parseTime(form)
  if (kind === 'bytes' && form.length % 4 === 0 && base64.test(form)) return fromBase64(form)
  return undefined
}

/** Rejects days that do not exist. `Date` would turn 30 February into a day in March. */
function parseTime(text: string): Date | undefined {
  const [day = ''] = text.split('T')
  const time = new Date(text)
  return Number.isNaN(time.getTime()) || !new Date(day).toJSON()?.startsWith(day) ? undefined : time
}

export function fromBase64(form: string): Uint8Array {
  const text = atob(form)
  const bytes = new Uint8Array(text.length)
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at)
  return bytes
}

export function toBase64(bytes: Uint8Array): string {
  let text = ''
  // A function accepts only a limited number of arguments.
  for (let at = 0; at < bytes.length; at += 8192) {
    text += String.fromCharCode(...bytes.subarray(at, at + 8192))
  }
  return btoa(text)
}
