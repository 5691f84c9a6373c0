// How entries are converted, refused and nested for a schema of zod, and which keys count as misspelt.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { equal } from 'uvu/assert'
import { z } from 'zod'
import { nest } from './nest.ts'
import { spellChecker } from './problems.ts'
import { accept, firstReading, levelsOf, otherReadings, type Readings } from './schema.ts'

const readings = (entries: Record<string, unknown>): Readings => new Map(Object.entries(entries))

async function read<T>(schema: z.ZodType<T>, found: Record<string, unknown>, last?: Record<string, unknown>) {
  const { accepted, rejections } = await accept(
    schema,
    readings(found),
    last === undefined ? null : readings(last),
  )
  return {
    value: accepted?.value ?? null,
    refused: [...rejections.keys()],
    reasons: [...rejections.values()],
  }
}

const service = z.object({
  size: z.number().int().max(1000).default(100),
  name: z.string().default('none'),
  fast: z.boolean().default(false),
})

test('text is converted to the type that the schema expects, and stays text if it expects text', async () => {
  const { value, refused } = await read(service, { size: '5', name: '5', fast: 'yes' })
  assert.equal(value, { size: 5, name: '5', fast: true })
  assert.equal(refused, [])
})

test('numbers are converted to booleans or text if the schema expects them', async () => {
  const { value } = await read(service, { name: 7, fast: 1 })
  assert.equal(value, { size: 100, name: '7', fast: true })
})

test('values in arrays, unions and intersections are converted as well', async () => {
  const schema = z.object({
    node: z.array(z.object({ nodeid: z.number(), ports: z.array(z.union([z.number(), z.boolean()])) })),
  })
  const found = { 'node.0.nodeid': '1', 'node.0.ports.0': 'off', 'node.0.ports.1': '8' }
  assert.equal((await read(schema, found)).value, { node: [{ nodeid: 1, ports: [false, 8] }] })
  const both = z.object({ a: z.number() }).and(z.object({ a: z.number().max(9) }))
  assert.equal((await read(both, { a: '5' })).value, { a: 5 })
})

test('a number becomes a bigint if the schema expects one', async () => {
  const schema = z.object({ a: z.bigint(), b: z.bigint() })
  assert.equal((await read(schema, { a: '18446744073709551615', b: 5 })).value, { a: 2n ** 64n - 1n, b: 5n })
})

test('at the start, the default replaces a refused value', async () => {
  const { value, refused, reasons } = await read(service, { size: '5000', fast: 'maybe' })
  assert.equal(value, { size: 100, name: 'none', fast: false })
  assert.equal(refused, ['size', 'fast'])
  assert.match(String(reasons[0]), /expected number, received string; as number 5000: Too big/)
})

test('at the start, a refused value without a default makes the configuration unusable, and all problems are listed', async () => {
  const schema = z.object({ a: z.number(), b: z.number(), c: z.number() })
  const { value, refused } = await read(schema, { a: 'x', c: 'y' })
  assert.is(value, null)
  assert.equal(refused, ['a', 'b', 'c'])
})

test('after the start, the last good value replaces a refused one, and all other values are updated', async () => {
  const { value, refused } = await read(service, { size: 'x', name: 'new' }, { size: 7, name: 'old' })
  assert.equal(value, { size: 7, name: 'new', fast: false })
  assert.equal(refused, ['size'])
})

test('a deleted value returns to its default, and a required one keeps its last value', async () => {
  assert.equal((await read(service, {}, { size: 7 })).value, { size: 100, name: 'none', fast: false })
  const { value, refused } = await read(z.object({ must: z.number() }), {}, { must: 7 })
  assert.equal(value, { must: 7 })
  assert.equal(refused, ['must'])
})

test('if two values do not fit each other, the last good value replaces the one that the schema refuses', async () => {
  const range = z
    .object({ low: z.number(), high: z.number() })
    .refine(({ low, high }) => low <= high, { path: ['high'], error: 'below low' })
  const { value, refused } = await read(range, { low: '5', high: '3' }, { low: 1, high: 9 })
  assert.equal(value, { low: 5, high: 9 })
  assert.equal(refused, ['high'])
})

test('if the schema refuses a new value and also the last good one, the new configuration is not used', async () => {
  const range = z
    .object({ low: z.number(), high: z.number() })
    .refine(({ low, high }) => low <= high, { path: ['high'], error: 'below low' })
  assert.is((await read(range, { low: 50, high: 60, x: 1 }, { low: 1, high: 9 })).refused.length, 0)
  const { value, refused } = await read(range, { low: 50, high: 3 }, { low: 1, high: 9 })
  assert.is(value, null)
  assert.equal(refused, ['high'])
})

test('if a section is refused as a whole, its last good values replace all of its values', async () => {
  const section = z.object({ a: z.number().default(1), b: z.number().default(2) })
  const schema = z.object({ part: section.refine(({ a, b }) => a + b < 10, 'too much') })
  const found = { 'part.a': 9, 'part.b': 9 }
  const { value, refused } = await read(schema, found, { 'part.a': 5 })
  assert.equal(value, { part: { a: 5, b: 2 } })
  assert.equal(refused, ['part'])
})

test('an issue with the whole configuration makes it unusable', async () => {
  const { value, refused, reasons } = await read(z.strictObject({ a: z.number() }), { a: 1, b: 2 }, { a: 1 })
  assert.is(value, null)
  assert.equal(refused, [''])
  assert.match(String(reasons), /Unrecognized key/)
})

test('a value with other keys below it is ignored and reported', async () => {
  const schema = z.object({ a: z.object({ b: z.number() }) })
  const { value, refused, reasons } = await read(schema, { a: 5, 'a.b': 1 })
  assert.equal(value, { a: { b: 1 } })
  assert.equal(refused, ['a'])
  assert.match(String(reasons), /the section that contains a\.b/)
})

test('a schema that throws refuses the whole configuration', async () => {
  const schema = z.object({}).refine(() => {
    throw new Error('a bug')
  })
  const { value, reasons } = await read(schema, {}, {})
  assert.is(value, null)
  assert.match(String(reasons), /the schema threw Error: a bug/)
})

test('an asynchronous schema can convert and refuse values, too', async () => {
  const schema = z.object({ a: z.number().refine(async (a) => a < 10) })
  assert.equal((await read(schema, { a: '5' })).value, { a: 5 })
  assert.equal((await read(schema, { a: '50' }, { a: 7 })).value, { a: 7 })
})

const others: readonly [value: unknown, readings: unknown[]][] = [
  ['5', [5, 5n]],
  ['1', [1, 1n, true]],
  ['0', [0, 0n, false]],
  [' 5 ', [5, 5n]],
  ['-2.5e3', [-2500]],
  ['.5', [0.5]],
  ['+7', [7, 7n]],
  ['Yes', [true]],
  ['off', [false]],
  ['TRUE', [true]],
  ['no', [false]],
  ['', []],
  ['5x', []],
  ['0x10', []],
  ['Infinity', []],
  ['1e999', []],
  ['9007199254740993', [9007199254740993n]],
  [1, [1n, true, '1']],
  [5n, [5, '5']],
  [2.5, ['2.5']],
  [new Uint8Array([53]), []],
  [undefined, []],
]

for (const [value, readings] of others) {
  const shown = typeof value === 'bigint' ? `${value}n` : JSON.stringify(value)
  test(`otherReadings returns the possible conversions of ${typeof value} ${shown}, in order`, () =>
    assert.equal(otherReadings(value), readings))
}

test('a bigint becomes a number if it is a safe integer', () => {
  const reading = (value: bigint) => firstReading({ type: 'uint64', value, length: 8 })
  assert.is(reading(5n), 5)
  assert.is(reading(2n ** 53n - 1n), 2 ** 53 - 1)
  assert.is(reading(2n ** 53n), 2n ** 53n)
  assert.is(reading(-(2n ** 53n)), -(2n ** 53n))
})

test('text stays text', () => assert.is(firstReading({ type: 'string', value: '5', length: 2 }), '5'))

const nested = (entries: Record<string, unknown>) => nest(readings(entries)).value as object

test('dots separate levels', () => {
  assert.equal(nested({ 'a.b.c': 1, 'a.d': 2, e: 3 }), { a: { b: { c: 1 }, d: 2 }, e: 3 })
})

test('without a shape, a level with the names 0, 1, … becomes an array, even if they are not in order', () => {
  assert.equal(nested({ 'node.1.id': 2, 'node.0.id': 1 }), { node: [{ id: 1 }, { id: 2 }] })
  const eleven = Object.fromEntries(Array.from({ length: 11 }, (_, place) => [`a.${place}`, place]))
  assert.equal(nested(eleven), { a: Array.from({ length: 11 }, (_, place) => place) })
})

test('numbers that do not count up from 0 stay names', () => {
  assert.equal(nested({ 'members.1.ip': 'x', 'members.2.ip': 'y' }), {
    members: { 1: { ip: 'x' }, 2: { ip: 'y' } },
  })
  assert.equal(nested({ 'a.0': 1, 'a.2': 2 }), { a: { 0: 1, 2: 2 } })
  assert.equal(nested({ 'a.00': 1 }), { a: { '00': 1 } })
})

test('the outermost level is always an object', () => {
  assert.equal(nested({ 0: 'a' }), { 0: 'a' })
  assert.equal(nested({}), {})
})

test('names such as __proto__ are ordinary names', () => {
  const object = nested({ '__proto__.polluted': 1, constructor: 2 } as Record<string, unknown>)
  assert.is(({} as Record<string, unknown>)['polluted'], undefined)
  assert.equal(Object.keys(object), ['__proto__', 'constructor'])
})

test('levelsOf maps each level to a path below it', () => {
  assert.equal(
    [...levelsOf(['a.b.c', 'd'])],
    [
      ['a', 'a.b.c'],
      ['a.b', 'a.b.c'],
    ],
  )
})

const schema = z
  .object({
    batchMax: z.bigint().default(100n),
    limits: z.union([z.object({ bytesMax: z.number() }), z.object({ entriesMax: z.number() })]).optional(),
    nodes: z.array(z.object({ address: z.string() })).default([]),
    labels: z.record(z.string(), z.string()).default({}),
  })
  .refine(() => true)

const meant = (...paths: string[]) =>
  [...spellChecker(schema)(paths).values()].map((reason) => /mean (\S+)\?/.exec(reason)?.[1])

test('a key that is similar to a known one is reported as misspelt, at any level', () => {
  equal(meant('batchMx', 'limits.entryMax', 'limit.bytesMax', 'nodes.0.adress'), [
    'batchMax',
    'limits.entriesMax',
    'limits.bytesMax',
    'nodes.0.address',
  ])
})

test('known keys, and keys that resemble no known key, are not reported', () => {
  equal(
    meant('batchMax', 'limits.bytesMax', 'nodes.1.address', 'labels.label', 'http.port', 'batchMax.x'),
    [],
  )
})

test('no key is reported as misspelt if the schema does not describe its keys', () => {
  const { version, vendor, validate } = schema['~standard']
  equal(spellChecker({ '~standard': { version, vendor, validate } })(['batchMx']).size, 0)
})

test.run()
