// The schema decides whether keys form an array, an object or an empty section, so a restart never changes a
// valid configuration.

import { deepStrictEqual, rejects } from 'node:assert'
import { setImmediate } from 'node:timers/promises'
import { Random } from '@quorate/testkit/internal/simulation'
import { test } from 'uvu'
import { z } from 'zod'
import { MemoryMap } from '../memory-map.ts'
import { liveConfig } from './live-config.ts'

type Keys = Record<string, string>

const withPrefix = <Value>(keys: Record<string, Value>) =>
  Object.fromEntries(Object.entries(keys).map(([key, value]) => [`app.${key}`, value]))

const open = (map: MemoryMap, schema: z.ZodType) => liveConfig({ map, prefix: 'app', schema, invalid() {} })

const flags = z.record(z.string(), z.boolean())
const names = z.array(z.string())
const db = z.object({ pool: z.int().default(5) })
const tree = z.object({
  name: z.string(),
  get children() {
    return z.array(tree)
  },
})
const kinds = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('none') }),
  z.object({ kind: z.literal('some'), names }),
])

/** Each case has the schema of the key `a`, its keys, the one that is deleted, and the value after that. */
const deletions: Record<string, readonly [z.ZodType, Keys, string, unknown]> = {
  'the last key of a record': [flags, { 'a.x': 'on' }, 'a.x', {}],
  'the last key of a nullable record': [flags.nullable(), { 'a.x': 'on' }, 'a.x', {}],
  'the required key of a nullable section': [
    z.object({ h: z.string() }).nullable(),
    { 'a.h': 'x' },
    'a.h',
    null,
  ],
  'a nullable value': [z.string().nullable(), { a: 'x' }, 'a', null],
  'the only key of a section': [db, { 'a.pool': '50' }, 'a.pool', { pool: 5 }],
  'the only key of a section with a default': [
    db.default({ pool: 7 }),
    { 'a.pool': '50' },
    'a.pool',
    { pool: 7 },
  ],
  'the only key of an optional section': [db.optional(), { 'a.pool': '50' }, 'a.pool', undefined],
  'one of three items': [names.default([]), { 'a.0': 'x', 'a.1': 'y', 'a.2': 'z' }, 'a.1', ['x', 'z']],
  'an array in JSON': [names, { a: '["x"]' }, 'a', []],
  'a numbered key of a record': [flags, { 'a.0': 'on', 'a.5': 'on' }, 'a.5', { 0: true }],
  'an item of a tuple': [z.tuple([z.int().default(1), z.int()]), { 'a.0': '7', 'a.1': '8' }, 'a.0', [1, 8]],
  'a leaf of a recursive schema': [
    tree,
    { 'a.name': 'x', 'a.children.3.name': 'y' },
    'a.children.3.name',
    { name: 'x', children: [] },
  ],
  'the last item in a union': [
    kinds,
    { 'a.kind': 'some', 'a.names.0': 'x' },
    'a.names.0',
    { kind: 'some', names: [] },
  ],
  'a key beside a union': [kinds, { 'a.kind': 'none', b: '' }, 'b', { kind: 'none' }],
  'the last item in an intersection': [
    db.and(z.object({ names }).nullable()),
    { 'a.names.0': 'x' },
    'a.names.0',
    { pool: 5, names: [] },
  ],
}

for (const [name, [field, keys, deleted, expected]] of Object.entries(deletions)) {
  test(`deleting ${name} has the same result before and after a restart`, async () => {
    const schema = z.object({ a: field }).transform((value) => value.a)
    const map = new MemoryMap(withPrefix(keys))
    const running = await open(map, schema)

    await map.delete(`app.${deleted}`)
    await setImmediate()

    for (const { value, problems } of [running, await open(map, schema)]) {
      deepStrictEqual([value, problems], [expected, []])
    }
  })
}

test('JSON is parsed for an array or an object, but not for a string', async () => {
  const map = new MemoryMap(withPrefix({ names: '["a","b"]', db: '{"pool":9}', text: '["a"]' }))
  const { value } = await open(map, z.object({ names, db, text: z.string() }))
  deepStrictEqual(value, { names: ['a', 'b'], db: { pool: 9 }, text: '["a"]' })
})

test('a problem names its key, even after a gap or inside JSON, and the last valid value is kept', async () => {
  const ports = z.array(z.int())
  const map = new MemoryMap(withPrefix({ 'a.2': '1', 'a.10': '2', b: '[3]', c: '[4]' }))
  const config = await open(map, z.object({ a: ports, b: ports, c: ports }))

  map.change(withPrefix({ 'a.2': '5', 'a.10': 'x', b: '[3,"x"]', c: '[4' }))
  await setImmediate()

  deepStrictEqual(config.value, { a: [5, 2], b: [3], c: [4] })
  deepStrictEqual(
    config.problems.map(({ key }) => key),
    ['app.a.10', 'app.b', 'app.c'],
  )
})

test('a top-level default applies to an empty map, and a recursive schema is not expanded forever', async () => {
  deepStrictEqual((await open(new MemoryMap(), db.default({ pool: 7 }))).value, { pool: 7 })

  const chain: z.ZodType = z.object({ next: z.lazy(() => chain).nullable() })
  await rejects(open(new MemoryMap(), chain), { name: 'ConfigError' })
})

test('an invalid value does not become an empty section', async () => {
  for (const keys of [{ names: '["a"' }, { 'names.first': 'a' }] as Keys[]) {
    await rejects(open(new MemoryMap(withPrefix(keys)), z.object({ names })), { name: 'ConfigError' })
  }
})

/** A random schema. `draw` returns random valid keys at and below `path`, and the value they stand for. */
interface Model {
  readonly schema: z.ZodType
  draw(path: string): { readonly keys: Keys; readonly value: unknown }
}

const isEmpty = (keys: Keys): boolean => Object.keys(keys).length === 0

function createScalar(random: Random): Model {
  const [schema, values] = random.pick<[z.ZodType, unknown[]]>([
    [z.int(), [0, 1, 50]],
    [z.boolean(), [true, false]],
    [z.string(), ['1', 'on', '[]']],
  ])

  return {
    schema,
    draw(path) {
      const value = random.pick(values)
      return { keys: { [path]: `${value}` }, value }
    },
  }
}

function createSection(random: Random, depth: number): Model {
  const item = createModel(random, depth - 1)
  const fields = { 0: item, other: createModel(random, depth - 1) }
  const kind = random.pick(['object', 'record', 'array'] as const)
  const schemas = {
    object: z.object({ 0: item.schema, other: fields.other.schema }),
    record: z.record(z.string(), item.schema),
    array: z.array(item.schema),
  }

  return {
    schema: schemas[kind],
    draw(path) {
      const items = ['0', '1', '2', '10']
        .filter(() => random.below(3) === 0)
        .map((name) => [name, item] as const)
      const parts = (kind === 'object' ? Object.entries(fields) : items)
        .map(([name, model]) => ({ name, ...model.draw(`${path}.${name}`) }))
        .filter(({ keys, value }) => (kind === 'object' ? value !== undefined : !isEmpty(keys)))
      const value =
        kind === 'array'
          ? parts.map((part) => part.value)
          : Object.fromEntries(parts.map((part) => [part.name, part.value]))

      if (random.below(6) === 0) return { keys: { [path]: JSON.stringify(value) }, value }
      return { keys: Object.assign({}, ...parts.map(({ keys }) => keys)), value }
    },
  }
}

function createModel(random: Random, depth: number): Model {
  const model = depth === 0 || random.below(5) === 0 ? createScalar(random) : createSection(random, depth)
  if (random.below(2) === 0) return model

  const fallback = random.pick([undefined, model.draw('').value])

  return {
    schema: fallback === undefined ? model.schema.optional() : model.schema.default(fallback),
    draw(path) {
      const drawn = model.draw(path)
      return isEmpty(drawn.keys) || random.below(3) === 0 ? { keys: {}, value: fallback } : drawn
    },
  }
}

test('with random schemas and edits, a running configuration equals a freshly opened one', async () => {
  for (let seed = 1; seed <= (process.env['QUORATE_TEST_ALL'] === '1' ? 2_000 : 60); seed++) {
    const random = new Random(seed)
    const model = createModel(random, 3)
    const schema = z.object({ a: model.schema }).transform(({ a }) => a)
    let { keys } = model.draw('a')
    const map = new MemoryMap(withPrefix(keys))
    const running = await open(map, schema)

    for (let step = 0; step < 5; step++) {
      const next = model.draw('a')

      // The keys change one by one, so the states in between may be invalid.
      for (const key of Object.keys({ ...keys, ...next.keys })) {
        if (random.below(5) === 0) map.change(withPrefix({ [key]: 'nonsense' }))
        map.change(withPrefix({ [key]: next.keys[key] }))
      }

      keys = next.keys
      await setImmediate()
      await using fresh = await open(map, schema)
      for (const { value, problems } of [running, fresh]) {
        deepStrictEqual({ seed, keys, value, problems }, { seed, keys, value: next.value, problems: [] })
      }
    }
  }
})

test('opening fails if the only item of a list or record is invalid and there is no default', async () => {
  for (const field of [z.array(z.int()), flags]) {
    await rejects(open(new MemoryMap({ 'app.a.0': 'bad' }), z.object({ a: field })), { name: 'ConfigError' })
  }
})

test('a stray key in a list is rejected without affecting the other items', async () => {
  const { value, problems } = await open(
    new MemoryMap(withPrefix({ 'a.0': 'x', 'a.y': 'y' })),
    z.object({ a: names }),
  )
  deepStrictEqual([value, problems.map(({ key }) => key)], [{ a: ['x'] }, ['app.a.y']])
})

test.run()
