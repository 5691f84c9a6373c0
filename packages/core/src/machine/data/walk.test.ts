import { runInNewContext } from 'node:vm'
import { current, isDraft } from 'immer'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { findImmer } from '../run/drafts.ts'
import { decode } from './decode.ts'
import { encode } from './encode.ts'
import { depthMax } from './format.ts'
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
