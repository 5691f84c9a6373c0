// Tests how entries are converted, rejected and nested for a zod schema, and which keys count as misspelt.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { equal } from 'uvu/assert'
import { z } from 'zod'
import { nest } from './nest.ts'
import { accept, listLevels, type Readings, toRawValue } from './schema.ts'

const readings = (entries: Record<string, unknown>): Readings => new Map(Object.entries(entries))

async function read<T>(
  schema: z.ZodType<T>,
  entries: Record<string, unknown>,
  lastGood?: Record<string, unknown>,
) {
  const { accepted, rejections } = await accept(
    schema,
    readings(entries),
    lastGood === undefined ? null : readings(lastGood),
  )
  return {
    value: accepted?.value ?? null,
    rejectedKeys: [...rejections.keys()],
    reasons: [...rejections.values()],
  }
}

const service = z.object({
  size: z.number().int().max(1000).default(100),
  name: z.string().default('none'),
  fast: z.boolean().default(false),
})

test('a string is converted to the type that the schema expects, unless it expects a string', async () => {
  const { value, rejectedKeys } = await read(service, { size: '5', name: '5', fast: 'yes' })
  assert.equal(value, { size: 5, name: '5', fast: true })
  assert.equal(rejectedKeys, [])
})

test('a duration or size with an unknown unit is rejected with examples of valid units', async () => {
  const schema = z.object({ bytesMax: z.int(), count: z.int(), ttlMs: z.int() }).partial()

  const { reasons } = await read(schema, { bytesMax: '2 gigs', count: '10min', ttlMs: '10min' })

  const [sizeReason = '', countReason, durationReason = ''] = reasons
  assert.match(sizeReason, '2GiB')
  assert.is(countReason, 'expected a whole number')
  assert.match(durationReason, '10m')
})

test('numbers are converted to booleans or strings if the schema expects them', async () => {
  const { value } = await read(service, { name: 7, fast: 1 })
  assert.equal(value, { size: 100, name: '7', fast: true })
})

test('values in arrays, unions and intersections are converted as well', async () => {
  const schema = z.object({
    node: z.array(z.object({ nodeid: z.number(), ports: z.array(z.union([z.number(), z.boolean()])) })),
  })

  const entries = { 'node.0.nodeid': '1', 'node.0.ports.0': 'off', 'node.0.ports.1': '8' }
  assert.equal((await read(schema, entries)).value, { node: [{ nodeid: 1, ports: [false, 8] }] })

  const intersection = z.object({ a: z.number() }).and(z.object({ a: z.number().max(9) }))
  assert.equal((await read(intersection, { a: '5' })).value, { a: 5 })
})

test('a number becomes a bigint if the schema expects one', async () => {
  const schema = z.object({ a: z.bigint(), b: z.bigint() })
  assert.equal((await read(schema, { a: '18446744073709551615', b: 5 })).value, { a: 2n ** 64n - 1n, b: 5n })
})

test('a JSON number that would lose digits is rejected, and quoting it as advised preserves them', async () => {
  const long = '912345678901234567'
  const cases: readonly [schema: z.ZodType, digits: string, quoted: unknown][] = [
    [z.string(), long, long],
    [z.string(), '1.10', '1.10'],
    [z.string(), '1.0', '1.0'],
    [z.string(), '1e3', '1e3'],
    [z.enum(['1.1', '1.10']), '1.10', '1.10'],
    [z.bigint(), long, BigInt(long)],
    [z.union([z.number(), z.string()]), `-${long}`, `-${long}`],
    [z.unknown(), '1e999', '1e999'],
    [z.preprocess(String, z.string()), long, long],
  ]

  for (const [item, digits, quoted] of cases) {
    const schema = z.object({ list: z.array(item), section: z.object({ ids: z.record(z.string(), item) }) })
    const readJson = (json: string) =>
      read(schema, { list: `[${json}]`, section: `{"ids": {"a\\"": ${json}}}` })

    const { rejectedKeys, reasons } = await readJson(digits)
    equal(rejectedKeys, ['list', 'section'], digits)
    for (const reason of reasons) assert.match(reason, 'quotes')

    equal((await readJson(`"${digits}"`)).value, { list: [quoted], section: { ids: { 'a"': quoted } } })
  }
})

test('JSON may contain any number that a separate key may contain', async () => {
  const schema = z.object({ list: z.array(z.number()) })

  equal((await read(schema, { list: '[1.10, 1e21, 0.12345678901234567890]' })).rejectedKeys, [])
  equal((await read(schema, { list: '[912345678901234567]' })).rejectedKeys, ['list'])
})

test('a floating-point number becomes neither a string nor a bigint, because its digits are unknown', async () => {
  const schema = z.object({ version: z.string(), id: z.bigint() })

  equal((await read(schema, { version: 1.1, id: 2 ** 60 })).rejectedKeys, ['id', 'version'])
})

// Fallbacks for rejected values

test('at startup, the default replaces a rejected value', async () => {
  const { value, rejectedKeys, reasons } = await read(service, { size: '5000', fast: 'maybe' })

  assert.equal(value, { size: 100, name: 'none', fast: false })
  assert.equal(rejectedKeys, ['fast', 'size'])
  assert.match(String(reasons), /^expected yes or no,Too big/)
})

test('at startup, a rejected value without a default makes the configuration unusable, and all problems are listed', async () => {
  const schema = z.object({ a: z.number(), b: z.number(), c: z.number() })

  const { value, rejectedKeys } = await read(schema, { a: 'x', c: 'y' })

  assert.is(value, null)
  assert.equal(rejectedKeys, ['a', 'b', 'c'])
})

test('after startup, the last good value replaces a rejected one, and all other values are updated', async () => {
  const { value, rejectedKeys } = await read(service, { size: 'x', name: 'new' }, { size: 7, name: 'old' })
  assert.equal(value, { size: 7, name: 'new', fast: false })
  assert.equal(rejectedKeys, ['size'])
})

test('a deleted value returns to its default, and a required one keeps its last value', async () => {
  assert.equal((await read(service, {}, { size: 7 })).value, { size: 100, name: 'none', fast: false })

  const { value, rejectedKeys } = await read(z.object({ must: z.number() }), {}, { must: 7 })
  assert.equal(value, { must: 7 })
  assert.equal(rejectedKeys, ['must'])
})

test('if two values conflict, the one that the schema rejects keeps its last good value', async () => {
  const range = z
    .object({ low: z.number(), high: z.number() })
    .refine(({ low, high }) => low <= high, { path: ['high'], error: 'below low' })

  const { value, rejectedKeys } = await read(range, { low: '5', high: '3' }, { low: 1, high: 9 })

  assert.equal(value, { low: 5, high: 9 })
  assert.equal(rejectedKeys, ['high'])
})

test('if the schema rejects both a new value and the last good one, the new configuration is not used', async () => {
  const range = z
    .object({ low: z.number(), high: z.number() })
    .refine(({ low, high }) => low <= high, { path: ['high'], error: 'below low' })

  assert.is((await read(range, { low: 50, high: 60 }, { low: 1, high: 9 })).rejectedKeys.length, 0)

  const { value, rejectedKeys } = await read(range, { low: 50, high: 3 }, { low: 1, high: 9 })
  assert.is(value, null)
  assert.equal(rejectedKeys, ['high'])
})

test('a section that is rejected as a whole reverts to its last good values', async () => {
  const section = z.object({ a: z.number().default(1), b: z.number().default(2) })
  const schema = z.object({ part: section.refine(({ a, b }) => a + b < 10, 'too much') })
  const entries = { 'part.a': 9, 'part.b': 9 }

  const { value, rejectedKeys } = await read(schema, entries, { 'part.a': 5 })

  assert.equal(value, { part: { a: 5, b: 2 } })
  assert.equal(rejectedKeys, ['part'])
})

test('an issue with the whole configuration makes it unusable', async () => {
  const { value, rejectedKeys, reasons } = await read(
    z.strictObject({ a: z.number() }),
    { a: 1, b: 2 },
    { a: 1 },
  )

  assert.is(value, null)
  // The empty key stands for the whole configuration.
  assert.equal(rejectedKeys, ['', 'b'])
  assert.match(String(reasons), /Unrecognized key/)
})

test('a value with other keys below it is ignored and reported', async () => {
  const schema = z.object({ a: z.object({ b: z.number() }) })

  const { value, rejectedKeys, reasons } = await read(schema, { a: 5, 'a.b': 1 })

  assert.equal(value, { a: { b: 1 } })
  assert.equal(rejectedKeys, ['a'])
  assert.match(String(reasons), /the section that contains a\.b/)
})

test('if the schema throws, the whole configuration is rejected', async () => {
  const schema = z.object({}).refine(() => {
    throw new Error('a bug')
  })

  const { value, reasons } = await read(schema, {}, {})

  assert.is(value, null)
  assert.match(String(reasons), /the schema threw Error$/)
})

test('an asynchronous schema can convert and reject values, too', async () => {
  const schema = z.object({ a: z.number().refine(async (a) => a < 10) })
  assert.equal((await read(schema, { a: '5' })).value, { a: 5 })
  assert.equal((await read(schema, { a: '50' }, { a: 7 })).value, { a: 7 })
})

// Conversions by type

const rejected = Symbol('rejected')

/** Each case has a key name, its schema, and pairs of a raw value and the expected result. */
const conversions: Record<string, readonly [string, z.ZodType, ...(readonly [unknown, unknown])[]]> = {
  number: [
    'a',
    z.number(),
    [' 5\n', 5],
    ['-2.5e3', -2500],
    ['.5', 0.5],
    ['+7', 7],
    ['', rejected],
    ['5x', rejected],
    ['0x10', rejected],
    ['Infinity', rejected],
    ['1e999', rejected],
    ['9007199254740993', rejected],
    ['9007199254740993.0', rejected],
  ],
  boolean: ['a', z.boolean(), ['Yes', true], ['off', false], ['1', true], [0, false], [2, rejected]],
  string: [
    'a',
    z.string(),
    ['5\n', '5\n'],
    [25, '25'],
    [2.5, rejected],
    // Byte 53 is the character '5', whereas 255 is not valid UTF-8.
    [Uint8Array.of(53), '5'],
    [Uint8Array.of(255), rejected],
  ],
  'lenient boolean': ['a', z.coerce.boolean(), ['false', false], ['maybe', rejected]],
  'number with a fallback': ['a', z.number().catch(5), ['10', 10], ['ten', rejected]],
  enum: ['a', z.enum(['fast', 'safe']), ['safe\n', 'safe'], ['slow', rejected]],
  'number or a word': [
    'a',
    z.union([z.literal('auto'), z.int()]),
    ['auto\n', 'auto'],
    ['3', 3],
    ['3.5', rejected],
  ],
  'boolean or an address': [
    'a',
    z.union([z.ipv4(), z.boolean()]),
    ['false', false],
    ['10.0.0.1', '10.0.0.1'],
  ],
  'preprocessed boolean': ['a', z.preprocess((text) => text === 'true', z.boolean()), ['true', true]],
  'section in JSON': [
    'a',
    z.object({ b: z.coerce.boolean() }),
    ['{"b": "false"}', { b: false }],
    ['{"b": "maybe"}', rejected],
  ],
  'list of anything': [
    'a',
    z.array(z.unknown()),
    ['[null]', [null]],
    [`${'['.repeat(7_000)}${']'.repeat(7_000)}`, rejected],
  ],
  duration: ['ttlMs', z.int(), ['5m', 300_000], ['5', 5], ['2GiB', rejected]],
  size: ['bytesMax', z.int(), ['2KiB', 2048]],
  'leading zero': [
    'a',
    z.number(),
    ['0640', rejected],
    [' -010\n', rejected],
    ['00.5', rejected],
    ['0', 0],
    ['0.5', 0.5],
    ['0e3', 0],
  ],
  'leading zero in a bigint': ['a', z.bigint(), ['0640', rejected], ['0', 0n]],
  'leading zero in a list': ['a', z.array(z.int()), ['["0640"]', rejected]],
  'leading zero before a unit': ['ttlMs', z.int(), ['010s', rejected], ['0.5s', 500], ['1h 05m', 3_900_000]],
  'leading zero in a string': ['a', z.union([z.int(), z.string()]), ['0640', '0640']],
  'preprocessed list': [
    'a',
    z.preprocess((text) => `${text}`.split(','), z.array(z.string())),
    ['x,y', ['x', 'y']],
  ],
}

for (const [title, [name, field, ...pairs]] of Object.entries(conversions)) {
  test(`${title}: values are converted or rejected`, async () => {
    for (const [input, expected] of pairs) {
      const { value, rejectedKeys } = await read(z.object({ [name]: field }), { [name]: input })
      equal(rejectedKeys.length > 0 ? rejected : value?.[name], expected, `${input}`)
    }
  })
}

/** The meaning of `5m` for each name. */
const unitsByName = {
  ttlMsMax: 300_000,
  delayPerRetryMs: 300_000,
  sizeCheckIntervalMs: 300_000,
  size: 5_000_000,
  outputSizeMax: 5_000_000,
  uploadSizeLimit: 5_000_000,
  maxSizeInBytes: 5_000_000,
  bytesPerClientMax: 5_000_000,
  bytesPerMs: 5_000_000,
  maxSizeMb: rejected,
  maxSizeMB: rejected,
  sizeKiBMax: rejected,
  sizeInGigabytes: rejected,
  mbCacheSize: rejected,
  maxKBytes: rejected,
  megaBytesMax: rejected,
  sizePercent: rejected,
  sizeCheckIntervalSeconds: rejected,
  requestsPerMs: rejected,
}

test('a value may have a unit only if its name counts milliseconds or bytes', async () => {
  for (const [name, expected] of Object.entries(unitsByName)) {
    const schema = z.object({ [name]: z.int() })

    const { value, rejectedKeys } = await read(schema, { [name]: '5m' })

    equal(rejectedKeys.length > 0 ? rejected : value?.[name], expected, name)
    equal((await read(schema, { [name]: '50' })).value, { [name]: 50 })
  }
})

test('the reason for a rejected number says what to change', async () => {
  const schema = z.object({ maxSizeMb: z.int(), mode: z.int() }).partial()

  const { reasons } = await read(schema, { maxSizeMb: '50MB', mode: '0640' })

  equal(reasons, ['expected a whole number', 'expected a whole number, without a leading zero'])
})

test('a union selects the variant that matches the keys', async () => {
  const x = z.object({ x: z.int() })

  const sections = z.union([z.object({ s: x }), z.object({ t: x })])
  equal((await read(sections, { 't.x': '5' })).value, { t: { x: 5 } })

  const strict = z.union([x.strict(), x.extend({ y: z.int() }).strict()])
  equal((await read(strict, { x: '1', y: '2' })).value, { x: 1, y: 2 })
})

test('each variant of a union converts its own values', async () => {
  const union = z.discriminatedUnion('kind', [
    z.object({ kind: z.literal(1), value: z.number() }),
    z.object({ kind: z.literal(2), value: z.string() }),
  ])

  equal((await read(union, { kind: '1', value: '5' })).value, { kind: 1, value: 5 })
  equal((await read(union, { kind: '2', value: '5' })).value, { kind: 2, value: '5' })
})

test('a bigint becomes a number if it is a safe integer', () => {
  const reading = (value: bigint) => toRawValue({ type: 'uint64', value, length: 8 })

  assert.is(reading(5n), 5)
  assert.is(reading(2n ** 53n - 1n), 2 ** 53 - 1)
  assert.is(reading(2n ** 53n), 2n ** 53n)
  assert.is(reading(-(2n ** 53n)), -(2n ** 53n))
})

test('a raw string is left unchanged', () =>
  assert.is(toRawValue({ type: 'string', value: '5', length: 2 }), '5'))

// Nesting

const nested = (entries: Record<string, unknown>) => nest(readings(entries)).value as object

test('dots separate levels', () => {
  assert.equal(nested({ 'a.b.c': 1, 'a.d': 2, e: 3 }), { a: { b: { c: 1 }, d: 2 }, e: 3 })
})

test('without a shape, a level with the names 0, 1, … becomes an array, even if they are not in order', () => {
  assert.equal(nested({ 'node.1.id': 2, 'node.0.id': 1 }), { node: [{ id: 1 }, { id: 2 }] })

  const eleven = Object.fromEntries(Array.from({ length: 11 }, (_, index) => [`a.${index}`, index]))
  assert.equal(nested(eleven), { a: Array.from({ length: 11 }, (_, index) => index) })
})

test('numbers that do not count up from 0 remain object keys', () => {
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

test('listLevels maps each level to a path below it', () => {
  assert.equal(
    [...listLevels(['a.b.c', 'd'])],
    [
      ['a', 'a.b.c'],
      ['a.b', 'a.b.c'],
    ],
  )
})

// Keys that do not fit the schema

const schema = z
  .object({
    batchMax: z.bigint().default(100n),
    limits: z.union([z.object({ bytesMax: z.number() }), z.object({ entriesMax: z.number() })]).optional(),
    nodes: z.array(z.object({ address: z.string().default('') })).default([]),
    labels: z.record(z.string(), z.string()).default({}),
    isOn: z.coerce.boolean().default(false),
    extra: z.looseObject({}).optional(),
  })
  .refine(() => true)

/** Each case has the entries, the key that does not fit the schema, and the expected reason. */
const strayKeys: readonly (readonly [Record<string, string>, string, RegExp])[] = [
  [{ batchMx: '1' }, 'batchMx', /no such key. Did you mean batchMax\?/],
  [{ 'limit.bytesMax': '1' }, 'limit.bytesMax', /Did you mean limits\?/],
  [{ 'nodes.3.adress': 'x' }, 'nodes.3.adress', /Did you mean address\?/],
  [{ 'http.port': '1' }, 'http.port', /no such key$/],
  [{ nodes: '[{"adress": "x"}]' }, 'nodes', /JSON has the unknown field adress/],
  [{ 'limits.bytesMax': '1', 'limits.entriesMax': '2' }, 'limits.entriesMax', /no such key/],
  [{ isOn: 'no', 'isOn.really': 'no' }, 'isOn.really', /below a key that takes a value/],
  [{ 'labels.__proto__': 'x' }, 'labels.__proto__', /no such key/],
]

for (const [keys, key, reason] of strayKeys) {
  test(`${key} does not fit the schema, and is reported`, async () => {
    const { value, rejectedKeys, reasons } = await read(schema, keys)
    equal([value?.isOn, rejectedKeys], [false, [key]])
    assert.match(String(reasons), reason)
  })
}

test('declared keys, and any key of a record or a loose object, are not reported', async () => {
  const keys = {
    batchMax: '1',
    'limits.entriesMax': '1',
    'nodes.1.address': 'x',
    'labels.a': 'x',
    'extra.a.b': 'x',
  }

  equal((await read(schema, keys)).rejectedKeys, [])
})

test.run()
