import { runInNewContext } from 'node:vm'
import { current, isDraft } from 'immer'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { mix } from '../../digest.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { findImmer } from '../run/drafts.ts'
import { decode } from './decode.ts'
import { encode } from './encode.ts'
import { depthMax, tag } from './format.ts'
import { estimateBytes } from './size.ts'
import { nested, randomValue, refused, values } from './values.test-support.ts'
import { Walk } from './walk.ts'

function walk(value: unknown, copies = true) {
  const walker = new Walk(copies ? 'copy' : 'measure')
  return { copy: walker.visit(value), hash: `${walker.high} ${walker.low}`, bytes: walker.bytes }
}

const choose = choiceFrom(85)
const samples = [
  ...values,
  // These lengths straddle thresholds at which size.ts and the encoder treat strings differently.
  '中'.repeat(31),
  '中'.repeat(32),
  `${'a'.repeat(41)}中`,
  `${'a'.repeat(40)}中`,
  'a\0',
  [[], []],
  [[[]]],
  new Date(Number.NaN),
  Buffer.from('seven b'),
  nested(depthMax),
  'é'.repeat(999),
  `${'é'.repeat(998)}\ud800`,
  '\u6161'.repeat(500),
  'a'.repeat(1000),
  'a'.repeat(500),
  runInNewContext('({ map: new Map([[1, new Set([new Date(1)])]]), bytes: new Uint8Array(5), list: [{}] })'),
  ...Array.from({ length: 2000 }, () => randomValue(choose, 3)),
]

/** Yields a value and all objects within it. */
function* objectsIn(value: unknown): Iterable<object> {
  if (typeof value !== 'object' || value === null) return
  yield value
  for (const item of listChildren(value)) yield* objectsIn(item)
}

function listChildren(value: object): Iterable<unknown> {
  if (value instanceof Map) return [...value].flat()
  return value instanceof Set ? value : Object.values(value)
}

test('a copy has the same bytes, is frozen, and shares no object with the value', () => {
  for (const value of samples) {
    const { copy } = walk(value)
    ok(Buffer.from(encode(copy)).equals(encode(value)))

    const originals = new Set(objectsIn(value))
    for (const object of objectsIn(copy)) {
      ok(!originals.has(object))
      ok(Object.isFrozen(object) || object instanceof Date || object.constructor === Uint8Array)
      if (object instanceof Map || object instanceof Set) throws(() => object.clear())
    }
  }
})

test('a value keeps its hash and its size in a copy and in a snapshot', () => {
  for (const value of samples) {
    const { copy, hash, bytes } = walk(value)
    is(bytes, estimateBytes(copy))
    for (const equivalent of [copy, decode(encode(value))]) {
      const again = walk(equivalent, false)
      equal([again.hash, again.bytes], [hash, bytes])
    }
  }
})

test('values with different bytes have different hashes', () => {
  const encodings = new Set(samples.map((value) => Buffer.from(encode(value)).toString('latin1')))
  is(new Set(samples.map((value) => walk(value).hash)).size, encodings.size)
})

test('the hash and size describe the copy, even if the original overrides built-in methods', () => {
  const overridden = [
    Object.defineProperty(new Map([[1, 2]]), 'size', { value: 5 }),
    Object.defineProperty(new Set([1]), 'size', { value: 5 }),
    Object.assign(new Date(), { getTime: () => 1.5 }),
  ]
  for (const value of overridden) equal(walk(walk(value).copy), walk(value))
})

test('all bit patterns of NaN have the same hash', () => {
  const [unusualNaN] = new Float64Array(new Uint32Array([1, 0x7ff80001]).buffer)
  is(walk(unusualNaN).hash, walk(Number.NaN).hash)
})

test('the hash is the same on every version of Node.js', () => {
  is(walk(values).hash, '553470150 1597402856')
})

/** Returns the words that the state format hashes for a string or a byte array. */
function listWords(value: string | Uint8Array): number[] {
  if (typeof value !== 'string') return listByteWords(tag.bytes, Buffer.from(value))

  if (value.length <= 256) {
    const padded = value.length % 2 === 0 ? value : `${value}\0`
    const [, , ...words] = listByteWords(tag.string, Buffer.from(padded, 'utf16le'))
    return [tag.string, value.length, ...words]
  }

  const latin1 = Buffer.from(value, 'latin1')
  if (latin1.toString('latin1') === value) return listByteWords(tag.string, latin1)
  return listByteWords(tag.utf16, Buffer.from(value, 'utf16le'))
}

function listByteWords(kind: number, bytes: Buffer): number[] {
  const wordCount = Math.floor(bytes.length / 4)
  const words = Array.from({ length: wordCount }, (_, index) => bytes.readInt32LE(4 * index))
  return [kind, bytes.length, ...words, ...bytes.subarray(4 * wordCount)]
}

/** The plain definition of the hash, in the form that `walk` returns. */
function hashWords(words: readonly number[]): string {
  let low = 0x9e3779b9
  let high = 0x85ebca6b

  for (const word of words) {
    low = Math.imul(low ^ word, 0x9e3779b1)
    low ^= low >>> 15
    high = Math.imul(high ^ word, 0x5f356495)
    high ^= high >>> 13
  }

  const finalHigh = mix(high ^ low)
  return `${finalHigh} ${mix((low + finalHigh) | 0)}`
}

test('strings and byte arrays of any length and content have the hash that the format defines', () => {
  const choose = choiceFrom(174)
  const randomString = (length: number, randomCode: () => number): string =>
    String.fromCharCode(...Array.from({ length }, randomCode))

  for (let length = 0; length <= 600; length++) {
    const bytes = Uint8Array.from({ length: length + 3 }, () => choose(0x100))
    const items = [
      randomString(length, () => choose(0x80)),
      randomString(length, () => choose(0x100)),
      randomString(length, () => choose(0x1_0000)),
      // Both lone and paired surrogates.
      randomString(length, () => (choose(2) === 0 ? 0xd800 + choose(0x800) : choose(0x80))),
      bytes.subarray(3),
    ]

    const expected = hashWords([tag.array, items.length, ...items.flatMap(listWords)])

    is(walk(items).hash, expected, `length ${length}`)
    is(walk(items, false).hash, expected, `length ${length}`)
  }
})

test("a value that cannot be encoded is rejected with the encoder's message", () => {
  for (const [value, message] of [...refused, [nested(depthMax + 1), /nested deeper/] as const]) {
    throws(() => walk(value), message)
  }
})

const immer = findImmer('row')

/** Returns how many drafts immer has created within a root draft. */
const countDrafts = (draft: object): number =>
  Reflect.get(draft, Symbol.for('immer-state')).scope_.drafts_.length

/** Reads or changes some of the objects in a draft, at any depth. */
function disturb(value: unknown): void {
  if (!isDraft(value) || value instanceof Set) return

  for (const child of listChildren(value as object)) {
    if (choose(2) === 0) disturb(child)
  }
  if (choose(3) > 0) return

  const added = randomValue(choose, 1)
  if (Array.isArray(value)) value.unshift(added)
  else if (value instanceof Map) value.set('added', added)
  else Object.assign(value as object, { added })
}

test('a draft has the same copy, hash and size as its contents, whether it was changed or not', () => {
  for (let sample = 0; sample < 1000; sample++) {
    const draft = immer.createDraft({ value: walk(randomValue(choose, 3)).copy })
    disturb(draft)

    const fromDraft = walk(draft)

    const expected = walk(current(draft))
    equal([fromDraft.hash, fromDraft.bytes], [expected.hash, expected.bytes])
    equal(encode(fromDraft.copy), encode(expected.copy))
  }
})

test('copying a list from a draft creates no drafts of its records, even if the list was changed', () => {
  const createRecord = (id: number) => ({ id, tags: ['a'] })
  const draft = immer.createDraft({ list: Array.from({ length: 100 }, (_, id) => createRecord(id)) })

  walk(draft.list)
  draft.list.push(createRecord(100))
  const { copy } = walk({ list: draft.list })

  equal(copy, { list: Array.from({ length: 101 }, (_, id) => createRecord(id)) })
  is(countDrafts(draft), 2)
})

test('a finished draft, and an object that only inherits from a draft, cannot be copied', () => {
  const draft = immer.createDraft({ map: new Map([[1, 2]]), list: [1] })
  const { map, list } = draft
  throws(() => walk(Object.create(draft)))

  immer.finishDraft(draft)

  throws(() => walk(map))
  throws(() => walk(list))
})

test.run()
