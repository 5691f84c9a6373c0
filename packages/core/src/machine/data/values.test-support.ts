// Sample values of every kind that the encoder accepts or rejects.

import * as assert from 'uvu/assert'
import type { ChunkEncoder } from './chunk-encoder.ts'

/** Has an own property named `__proto__`, which a plain assignment would not create. */
export const withOwnProto: object = JSON.parse('{"__proto__": 1}')

/** An object without a prototype. */
export const bare: object = Object.assign(Object.create(null), { toString: 1 })

/** Values that the encoder accepts. Neighbours such as 127 and 128 lie on either side of its thresholds. */
export const values: readonly unknown[] = [
  undefined,
  null,
  true,
  false,

  0,
  1,
  127,
  128,
  -1,
  2 ** 31 - 1,
  2 ** 31,
  -(2 ** 31),
  2 ** 53,
  0.1,
  -0,
  Number.NaN,
  Number.POSITIVE_INFINITY,
  0n,
  -(2n ** 90n),

  '',
  'plain',
  'grün',
  '😀',
  'a'.repeat(40),
  'a'.repeat(41),
  'ü'.repeat(500),
  '\ud800',
  'a'.repeat(100_000),

  new Date(5),
  new Uint8Array([1, 2, 255]),
  new Uint8Array(0),

  [],
  [1, [2, ['three']]],
  [undefined, null],

  {},
  { a: 1, b: { c: undefined } },
  { 2: 'b', 1: 'a', '': 0 },
  withOwnProto,
  bare,

  new Map(),
  new Set(),
  new Map<unknown, unknown>([
    [1, 'a'],
    ['1', 'b'],
    [{ k: 1 }, new Map([[1, 2]])],
  ]),
  new Set([1, '1', [1]]),
]

/** Draws a random integer below `count`. */
type Choose = (count: number) => number

/** Values short enough to be encoded many times. */
export const short: readonly unknown[] = values.filter(
  (value) => typeof value !== 'string' || value.length < 1000,
)

/** A leaf is a random string or one of the samples. It is listed twice to make it twice as likely. */
const shapes = ['leaf', 'array', 'object', 'map', 'set', 'leaf'] as const

const childrenMax = 4

/** Returns a random encodable value with up to `depth` levels of containers above its leaves. */
export function randomValue(choose: Choose, depth: number): unknown {
  const shape = depth === 0 ? 'leaf' : shapes[choose(shapes.length)]
  const drawChildren = () =>
    Array.from({ length: choose(childrenMax + 1) }, () => randomValue(choose, depth - 1))
  const drawEntries = () => drawChildren().map((child) => [randomString(choose), child] as const)

  switch (shape) {
    case 'array':
      return drawChildren()
    case 'object':
      return Object.fromEntries(drawEntries())
    case 'map':
      // The last entry has a key that is not a string.
      return new Map<unknown, unknown>([...drawEntries(), [drawChildren(), drawChildren()]])
    case 'set':
      return new Set(drawChildren())
    default:
      return choose(4) === 0 ? randomString(choose) : short[choose(short.length)]
  }
}

/** Repeats an ASCII character, a two-byte character or a lone surrogate up to 99 times. */
function randomString(choose: Choose): string {
  const characters = ['a', 'ü', '\ud800']
  const character = characters[choose(characters.length)] as string
  return character.repeat(choose(100))
}

/** Returns a string that is wrapped in `levels` alternating arrays and objects. */
export function nested(levels: number): unknown {
  let value: unknown = 'innermost'
  for (let level = 0; level < levels; level++) value = level % 2 === 0 ? [value] : { in: value }
  return value
}

class Account {}
const cyclic: unknown[] = []
cyclic.push(cyclic)

/** Values that cannot be encoded, with their error messages. */
export const refused: readonly (readonly [unknown, RegExp])[] = [
  [{ users: [{ greet: () => 'hello' }] }, /at \.users\[0\]\.greet is a function/],
  [() => 1, /^The value itself is a function/],
  [{ account: new Account() }, /\.account is an instance of Account/],
  [[Promise.resolve()], /\[0\] is a promise/],
  [new Map([[{ key: 1 }, Symbol('x')]]), /\[object\] is a symbol/],
  [{ pattern: /x/ }, /\.pattern is an instance of RegExp/],
  [new Float64Array(1), /an instance of Float64Array/],
  [{ [Symbol('key')]: 1 }, /symbols as keys/],
  // biome-ignore lint/suspicious/noSparseArray: encode must reject the hole.
  [{ list: [1, , 3] }, /\.list is an array with a hole at 1/],
  [cyclic, /nested deeper than 500 levels: perhaps it contains itself$/],
]

/**
 * Concatenates an encoder's remaining chunks, and checks that each has the size that `nextBytes` requested.
 * Only the last one may be shorter.
 */
export function joined(encoder: ChunkEncoder, nextBytes: () => number): Uint8Array {
  const chunks: Uint8Array[] = []
  let isLast = false

  while (!isLast) {
    const requested = nextBytes()
    const chunk = encoder.next(requested)
    isLast = chunk.isLast
    chunks.push(chunk.bytes)

    const { length } = chunk.bytes
    const hasValidLength = isLast ? length > 0 && length <= requested : length === requested
    assert.ok(hasValidLength, `a chunk has ${length} bytes instead of ${requested}`)
  }

  return new Uint8Array(Buffer.concat(chunks))
}
