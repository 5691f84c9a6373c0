// Live configuration on an in-memory map.

import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { z } from 'zod'
import { MemoryMap } from '../memory-map.ts'
import { liveConfig } from './live-config.ts'
import { ConfigError, type ConfigProblem } from './problems.ts'

const test = suite('live configuration')

const schema = z.object({
  size: z.number().max(1000).default(100),
  tags: z.array(z.string()).default([]),
})

async function open(entries: Record<string, string | number | bigint> = {}) {
  const map = new MemoryMap(entries)
  const problems: ConfigProblem[][] = []
  const invalid = (found: readonly ConfigProblem[]): void => void problems.push([...found])
  const config = await liveConfig({ map, prefix: 'service', schema, invalid })

  const reported: unknown[] = []
  config.on('change', ({ cause, value, oldValue, differences }) =>
    reported.push([cause, oldValue.size, value.size, differences.map(({ key }) => key)]),
  )

  return { map, config, reported, problems }
}

test('the initial value consists of the entries under the prefix', async () => {
  const { config } = await open({ 'service.size': '5', 'services.size': 6, 'service.tags.0': 'a' })
  assert.equal(config.value, { size: 5, tags: ['a'] })
})

test('each set of changes is reported once, with its keys and the old and new values', async () => {
  const { map, config, reported } = await open()

  map.change({ 'service.size': 7, 'service.tags.0': 'a' }, 'reload')
  map.change({ 'service.size': 8 })
  map.change({ 'service.size': undefined })
  await sleep(0)

  assert.equal(reported, [
    ['reload', 100, 7, ['service.size', 'service.tags.0']],
    ['set', 7, 8, ['service.size']],
    ['set', 8, 100, ['service.size']],
  ])
  assert.equal(config.value, { size: 100, tags: ['a'] })
})

test('a change that does not affect the value is not reported', async () => {
  const { map, config, reported } = await open({ 'service.size': 7 })
  const before = config.value

  map.change({ 'service.size': '7' })
  map.change({ 'service.other': 1 })
  await sleep(0)

  assert.equal(reported, [])
  assert.is(config.value, before)
})

test('an invalid value is reported once, and the last valid one stays in use', async () => {
  const { map, config, reported, problems } = await open({ 'service.size': 7 })

  map.change({ 'service.size': 'x' })
  map.change({ 'service.tags.0': 'a' })
  await sleep(0)
  assert.equal(config.value, { size: 7, tags: ['a'] })
  assert.equal(reported, [['set', 7, 7, ['service.tags.0']]])
  assert.is(problems.length, 1)

  const [[problem]] = problems as [[ConfigProblem]]
  assert.equal(problem, { key: 'service.size', reason: 'expected a number, or a size such as 500kB or 2GiB' })
  assert.equal(config.problems, [problem])

  map.change({ 'service.size': 5000 })
  await sleep(0)
  assert.is(problems.length, 2)

  map.change({ 'service.size': 9 })
  await sleep(0)
  assert.equal(config.problems, [])
  assert.is(config.value.size, 9)
})

test('a misspelt key is reported with a suggestion, until it is deleted', async () => {
  const { map, config } = await open({ 'service.sise': 9 })

  assert.is(config.value.size, 100)
  assert.equal(config.problems, [{ key: 'service.sise', reason: 'there is no such key. Did you mean size?' }])

  map.change({ 'service.sise': undefined, 'service.size': 9 })
  await sleep(0)
  assert.equal([config.value.size, config.problems], [9, []])
})

test('at startup, the default replaces an invalid value, and the problem is reported', async () => {
  const { config, problems } = await open({ 'service.size': 5000 })

  assert.is(config.value.size, 100)
  assert.is(config.problems.length, 1)

  await sleep(0)
  assert.is(problems.length, 1)
})

test('without a handler, a problem is emitted as a process warning', async () => {
  const warned = new Promise<Error & { code?: string }>((resolve) => process.once('warning', resolve))

  await liveConfig({ map: new MemoryMap({ 'service.size': 'x' }), prefix: 'service.', schema })
  const { message, code } = await warned

  assert.is(code, 'QUORATE_CONFIG_INVALID')
  assert.match(message, /because parts of the configuration are invalid: service\.size: expected a number/)
})

test('if invalid values have no defaults, opening lists all problems and stops tracking', async () => {
  const map = new MemoryMap({ 'service.a': 'x' })
  const required = z.object({ a: z.number(), b: z.string() })

  const error = await liveConfig({ map, prefix: 'service', schema: required }).catch(
    (thrown: unknown) => thrown,
  )

  assert.instance(error, ConfigError)
  assert.match(String(error), /below "service\." is not valid.*service\.a: .*; service\.b: .*expected string/)
  assert.equal(
    (error as ConfigError).problems.map(({ key }) => key),
    ['service.a', 'service.b'],
  )
  assert.is(map.trackings, 0)
})

test('opening fails with a TypeError if the schema does not implement Standard Schema', async () => {
  const map = new MemoryMap({})

  for (const notASchema of [undefined, { type: 'object' }]) {
    const opening = liveConfig({ map, prefix: 'service', schema: notASchema as unknown as typeof schema })
    const error = await opening.catch((thrown: unknown) => thrown)

    assert.instance(error, TypeError)
    assert.match(String(error), /the schema does not implement Standard Schema/)
  }

  assert.is(map.trackings, 0)
})

test('opening fails with advice if the schema has no JSON Schema', async () => {
  const { version, vendor, validate } = schema['~standard']

  const opening = liveConfig({
    map: new MemoryMap(),
    prefix: 'a',
    schema: { '~standard': { version, vendor, validate } },
  })

  // A rejection becomes a string with the error's name and message.
  assert.match(await opening.then(String, String), /^TypeError.*Standard JSON Schema/)
})

test('problems and errors never contain a value, even if the schema quotes it', async () => {
  const quoting = z
    .string()
    .refine(() => false, { error: ({ input }) => `${JSON.stringify(input)} is wrong` })
  const throwing = z.string().transform((text) => {
    throw new Error(`cannot parse ${text}`)
  })

  for (const [url, entries] of [
    [z.url(), { 'a.url': 'postgres//hunter2@db', 'a.pasword': 'hunter2' }],
    [z.int(), { 'a.url': 'hunter2' }],
    [quoting, { 'a.url': 'hunter2"' }],
    [z.object({ password: quoting }), { 'a.url': '{"password": "hunter2"}' }],
    [z.object({}), { 'a.url': '{"password": hunter2}' }],
    [
      z.string().transform((text) => JSON.parse(text)),
      { 'a.url': '{"user":"bob","password":hunter2,"host":"db.example"}' },
    ],
    [throwing, { 'a.url': 'hunter2' }],
  ] as const) {
    const options = {
      map: new MemoryMap(entries),
      prefix: 'a',
      schema: z.object({ url, password: z.string() }),
    }

    const error = await liveConfig(options).catch((thrown: unknown) => thrown)

    assert.instance(error, ConfigError)
    assert.not.match(inspect(error, { depth: null }), 'hunter2')
  }
})

test('a key that consists only of the prefix is reported as a problem', async () => {
  const { config } = await open({ 'service.': 5 })
  assert.equal(
    config.problems.map(({ key }) => key),
    ['service.'],
  )
})

test('the value is frozen', async () => {
  const { config } = await open({ 'service.tags.0': 'a' })
  assert.throws(() => config.value.tags.push('b'), TypeError)
  assert.throws(() => Object.assign(config.value, { size: 1 }), TypeError)
})

test('the value is frozen at all levels, even if the schema has frozen the outermost one', async () => {
  const map = new MemoryMap({ 'service.tags.0': 'a' })

  const config = await liveConfig({ map, prefix: 'service', schema: schema.readonly() })

  assert.throws(() => config.value.tags.push('b'), TypeError)
})

test('`next` resolves with the next change, and can be aborted', async () => {
  const { map, config } = await open()
  const next = config.next()

  map.change({ 'service.size': 7 })
  assert.is((await next).value.size, 7)

  const controller = new AbortController()
  const aborted = config.next({ signal: controller.signal })
  controller.abort(new Error('enough'))
  assert.match(String(await aborted.catch(String)), /enough/)
  assert.match(String(await config.next({ signal: controller.signal }).catch(String)), /enough/)
})

test('after `close`, nothing is tracked or reported, and the value stays the same', async () => {
  const { map, config, reported } = await open()
  const next = config.next().catch(String)

  map.change({ 'service.size': 5 })
  await config.close()
  await config.close()
  await sleep(0)

  assert.is(map.trackings, 0)
  assert.match(String(await next), /is closed/)
  assert.match(String(await config.next().catch(String)), /is closed/)
  assert.equal(reported, [])
  assert.is(config.value.size, 100)
})

test('a listener that was registered twice and removed once is called once', async () => {
  const { map, config } = await open()
  let calls = 0
  const listener = (): void => {
    calls += 1
  }
  const [remove] = [config.on('change', listener), config.on('change', listener)]

  remove()
  map.change({ 'service.size': 5 })
  await sleep(0)

  assert.is(calls, 1)
})

test('a slow schema does not replace a newer value with an older one', async () => {
  const map = new MemoryMap()
  const slow = z.object({ size: z.number().default(0) }).refine(async ({ size }) => {
    await sleep(size === 1 ? 30 : 1)
    return true
  })
  const config = await liveConfig({ map, prefix: 'service', schema: slow })
  const sizes: number[] = []

  config.on('change', ({ value }) => sizes.push(value.size))
  for (const size of [1, 2, 3]) map.change({ 'service.size': size })
  await waitUntil(() => config.value.size === 3)
  // Wait out the slowest validation, in case its result is still to come.
  await sleep(40)

  assert.equal(sizes, [1, 2, 3])
})

test('a change during the first evaluation is not missed', async () => {
  const map = new MemoryMap({ 'service.size': 1 })
  let proceed: () => void = () => undefined
  const held = new Promise<void>((resolve) => {
    proceed = resolve
  })
  const slow = z.object({ size: z.number() }).refine(async () => {
    await held
    return sleep(1, true)
  })
  const opening = liveConfig({ map, prefix: 'service', schema: slow })

  await sleep(1)
  map.change({ 'service.size': 2 })
  proceed()
  const config = await opening

  assert.is(config.value.size, 1)
  assert.is((await config.next()).value.size, 2)
})

test('an error in a listener affects neither other listeners nor later changes', async () => {
  const { map, config, reported } = await open()
  const thrown: unknown[] = []
  const recordError = (error: unknown) => thrown.push(error)

  process.on('uncaughtException', recordError)
  config.on('change', () => {
    throw new Error('a bug')
  })

  map.change({ 'service.size': 5 })
  map.change({ 'service.size': 6 })
  await waitUntil(() => thrown.length >= 2)
  process.off('uncaughtException', recordError)

  assert.is(thrown.length, 2)
  assert.is(reported.length, 2)
})

test('a float of 0.1 is within a maximum of 0.1', async () => {
  const map = new MemoryMap()
  await map.set('service.ratio', 'float', 0.1)

  const config = await liveConfig({
    map,
    prefix: 'service',
    schema: z.object({ ratio: z.number().max(0.1) }),
  })

  assert.is(config.value.ratio, 0.1)
})

class Secret {
  readonly #text: string

  constructor(text: string) {
    this.#text = text
  }

  toString(): string {
    return this.#text
  }
}

const opaqueSchemas = {
  'a Temporal.Duration': z.string().transform((text) => Temporal.Duration.from(text)),
  'an object with private fields': z.string().transform((text) => new Secret(text)),
  'such an object in a list': z.string().transform((text) => [new Secret(text)]),
}

for (const [name, every] of Object.entries(opaqueSchemas)) {
  test(`a change is reported if the schema turns the key into ${name}`, async () => {
    const map = new MemoryMap({ 'service.every': 'PT1H' })
    await using config = await liveConfig({
      map,
      prefix: 'service',
      schema: z.object({ every, size: z.int().optional() }),
    })
    const changedKeys: string[] = []
    config.on('change', ({ differences }) => changedKeys.push(...differences.map(({ key }) => key)))

    map.change({ 'service.every': 'PT5M' })
    map.change({ 'service.size': 1 })
    map.change({ 'service.size': '1' })
    map.change({ 'service.size': 2 })
    await waitUntil(() => config.value.size === 2)

    assert.equal(changedKeys, ['service.every', 'service.size', 'service.size'])
    assert.is(`${config.value.every}`, 'PT5M')
  })
}

test('a plain value that is equal after parsing is not reported', async () => {
  const map = new MemoryMap({ 'service.name': 'ann' })
  await using config = await liveConfig({
    map,
    prefix: 'service',
    schema: z.object({ name: z.string().toLowerCase() }),
  })
  const change = config.next()

  map.change({ 'service.name': 'ANN' })
  map.change({ 'service.name': 'bob' })

  assert.equal((await change).value, { name: 'bob' })
})

test('the problem of an invalid string names its final newline', async () => {
  const map = new MemoryMap({ 'service.a': '10.0.0.1\n', 'service.b': '10.0.0' })
  const address = z.ipv4().optional()
  const schema = z.object({ a: address, b: address })

  await using config = await liveConfig({ map, prefix: 'service', schema, invalid() {} })

  assert.equal(
    config.problems.map(({ key, reason }) => [key, reason.includes('newline')]),
    [
      ['service.a', true],
      ['service.b', false],
    ],
  )
})

test('a JSON document under the name of the prefix is a problem, until it is deleted', async () => {
  const { map, config, problems } = await open({ service: '{ "size": 5 }\n', services: '{}' })
  assert.equal([config.value.size, config.problems.map(({ key }) => key)], [100, ['service']])
  assert.match(config.problems[0]?.reason ?? '', 'JSON document')

  map.change({ service: undefined })
  await waitUntil(() => config.problems.length === 0)

  map.change({ service: '{ "size": 6 }' })
  await waitUntil(() => problems.length === 2)

  map.change({ service: 'a marker of another application' })
  await waitUntil(() => config.problems.length === 0)
})

test('if a required key is missing, the error names a JSON document under the name of the prefix', async () => {
  const map = new MemoryMap({ service: '{ "size": 5 }' })

  const error = await liveConfig({
    map,
    prefix: 'service',
    schema: z.object({ size: z.int() }),
    invalid() {},
  }).catch((thrown) => thrown)

  assert.equal(
    error.problems.map(({ key }: ConfigProblem) => key),
    ['service.size', 'service'],
  )
})

test('an unknown option is rejected', async () => {
  const options = { map: new MemoryMap(), prefix: 'service', schema, onInvalid() {} }
  assert.match(await liveConfig(options).then(String, String), /TypeError: There is no option onInvalid/)
})

test.run()
