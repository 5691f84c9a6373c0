// The shortcut for new values of existing keys must give the same results as a full evaluation, with less work.

import { mock } from 'node:test'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { z } from 'zod'
import { MemoryMap } from '../memory-map.ts'
import { liveConfig } from './live-config.ts'
import { accept, acceptChanges } from './schema.ts'
import { Shape } from './shape.ts'

const schema = z
  .object({
    low: z.int().default(0),
    high: z.int().default(100),
    ports: z.array(z.int()),
    json: z.object({ size: z.int() }),
    anything: z.looseObject({}),
    either: z.union([
      z.object({ id: z.int() }),
      z.object({ id: z.boolean(), on: z.boolean().default(true) }),
    ]),
    counted: z.preprocess(countRuns, z.looseObject({})),
  })
  .refine(({ low, high }) => low <= high)

/** Changes its input in place, which must not affect later evaluations. */
function countRuns(input: unknown): unknown {
  const section = input as { runs?: number }
  section.runs = (section.runs ?? 0) + 1
  return section
}

const initial: ReadonlyMap<string, unknown> = new Map([
  ['low', '1'],
  ['ports.2', '80'],
  ['ports.10', '443'],
  ['json', '{"size": 1}'],
  ['anything.deep.name', 'a'],
  ['either.id', '5'],
  ['counted.name', 'a'],
])

for (const { path, raw, isShortcut } of [
  { path: 'low', raw: '2', isShortcut: true },
  { path: 'ports.10', raw: '8443', isShortcut: true },
  { path: 'json', raw: '{"size": "2"}', isShortcut: true },
  { path: 'anything.deep.name', raw: 'b', isShortcut: true },
  { path: 'counted.name', raw: 'b', isShortcut: true },
  { path: 'low', raw: 'many', isShortcut: false },
  { path: 'low', raw: '101', isShortcut: false },
  { path: 'low', raw: undefined, isShortcut: false },
  { path: 'high', raw: '5', isShortcut: false },
  { path: 'json', raw: '{"size": 2, "sise": 3}', isShortcut: false },
  { path: 'json.size', raw: '2', isShortcut: false },
  { path: 'ports', raw: '[1]', isShortcut: false },
  { path: 'either.id', raw: 'yes', isShortcut: false },
]) {
  test(`${path} = ${raw} ${isShortcut ? 'gives the result of' : 'needs'} a full evaluation`, async () => {
    const { accepted, input } = await accept(schema, initial, null)
    if (accepted === null || input === null) throw new Error('The initial values were rejected')

    const result = await acceptChanges(schema, input, new Map([[path, raw]]), accepted.readings)

    const full = isShortcut ? await accept(schema, new Map(initial).set(path, raw), accepted.readings) : null
    assert.equal(result, full?.accepted ?? null)
    assert.is(result !== null, isShortcut)
  })
}

test('a new value for one of 2,000 keys consults the shape of no other key', async () => {
  const entries = Array.from({ length: 2000 }, (_, index) => [`app.key${index}`, `${index}`])
  const map = new MemoryMap(Object.fromEntries(entries))
  await using config = await liveConfig({ map, prefix: 'app', schema: z.record(z.string(), z.int()) })
  const at = mock.method(Shape.prototype, 'at')

  map.change({ 'app.key7': '-7' })
  const { value, oldValue, differences } = await config.next().finally(() => at.mock.restore())

  assert.equal(differences, [{ key: 'app.key7', value: -7, oldValue: 7 }])
  assert.equal(value, { ...oldValue, key7: -7 })
  assert.ok(Object.isFrozen(value))
  assert.is(at.mock.callCount(), 1)
})

test('a rejected value leaves no trace in the next change', async () => {
  const map = new MemoryMap({ 'app.a': '1', 'app.b': '1' })
  const limited = z.record(z.string(), z.int().max(9))
  await using config = await liveConfig({ map, prefix: 'app', schema: limited, invalid() {} })

  map.change({ 'app.a': '10' })
  map.change({ 'app.b': '2' })
  const { value } = await config.next()

  assert.equal([value, config.problems.map(({ key }) => key)], [{ a: 1, b: 2 }, ['app.a']])
})

test.run()
