import { combine, defineMachine, QuorateError, Rejection, Table } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { z } from 'zod'
import * as mini from 'zod/mini'

const shape = {
  low: z.int().min(0).default(1),
  high: z.int().default(100),
  label: z.string().trim().default('none'),
}
const isOrdered = ({ low, high }: { low: number; high: number }): boolean => low <= high
const defaults = { high: 100, label: 'none', low: 1 }

const v1 = defineMachine({
  name: 'sizes',
  version: 1,
  settings: z.object(shape).refine(isOrdered, 'low must be at most high'),
  initial: () => ({ sum: 0, rows: new Table<number>() }),
  reducers: { add: (state) => (state.sum += state.settings.low) },
  onSettings({ settings }, before, ctx) {
    if (settings.label === 'veto') throw ctx.rejection('vetoed')
    ctx.emit([before.low, settings.low])
  },
})

const failsWith = (code: string, message: RegExp) => (error: unknown) =>
  (error instanceof QuorateError || error instanceof Rejection) &&
  error.code === code &&
  message.test(error.message)

test('reducers see the defaults, and then each change, even after a snapshot', () => {
  const stage = new MachineStage(v1)

  is(stage.submit.add(), 1)

  stage.submit.$settings({ low: 5, label: ' five ' })
  stage.restart()
  is(stage.submit.add(), 6)

  // `undefined` restores the default.
  stage.submit.$settings({ low: undefined })
  equal(stage.state.settings, { ...defaults, label: 'five' })
})

test('onSettings runs only if a value changes, and can reject the change', () => {
  const stage = new MachineStage(v1)

  for (const low of [1, 2, 2]) stage.submit.$settings({ low })

  throws(() => stage.submit.$settings({ low: 3, label: 'veto' }), failsWith('vetoed', /./))
  // The only event is the change from 1 to 2, and the vetoed change left `low` at 2.
  equal([stage.takeEvents(), stage.state.settings.low], [[[1, 2]], 2])
})

test('the command validates the merged values, and changes all or nothing', () => {
  const stage = new MachineStage(v1)

  for (const [changes, message] of [
    [{ low: 101 }, /low must be at most high/],
    [{ high: 50, low: -1 }, /^low: /],
    [{ low: '5' }, /^low: /],
    [{ low: null }, /^low: /],
    [{ lov: 5 }, /^lov: there is no such setting/],
    [JSON.parse('{"__proto__": 5}'), /no such setting/],
    [null, /must be an object/],
    [[5], /must be an object/],
  ] as const) {
    throws(
      () => stage.submit.$settings(changes as never),
      failsWith('invalid-settings', message),
      `${message}`,
    )
  }

  equal(stage.state.settings, defaults)

  // The `low` that was rejected above is valid together with a higher `high`.
  stage.submit.$settings({ low: 101, high: 102 })
})

test('a setting can change while the memory is full, even in a part', () => {
  const stage = new MachineStage(combine({ name: 'pair', version: 1, parts: { left: v1, right: v1 } }))

  stage.setMemoryFull(true)
  stage.submit['left/$settings']({ label: 'x'.repeat(100) })

  equal([stage.state.left.settings.label.length, stage.state.right.settings], [100, defaults])
})

const attacks: Record<string, (state: { settings: object }) => unknown> = {
  changes: ({ settings }) => Object.assign(settings, { low: -1 }),
  replaces: (state) => Object.assign(state, { settings: {} }),
  deletes: (state) => Reflect.deleteProperty(state, 'settings'),
}

for (const [verb, attack] of Object.entries(attacks)) {
  test(`any function that ${verb} the settings fails`, () => {
    const run = (state: { readonly settings: object }): void => void attack(state)
    const machine = defineMachine({
      name: 'attack',
      version: 1,
      settings: z.object(shape),
      initial: () => ({}),
      timers: { run },
      effects: { work: { done: run } },
      reducers: {
        run,
        prepare(_state, _, ctx) {
          ctx.schedule('timer', { afterMs: 10 }, 'run')
          ctx.start('effect', 'work')
        },
      },
      onMembership: (state, { members }) => (members.length > 1 ? run(state) : undefined),
      onSettings: run,
    })

    const stage = new MachineStage(machine)
    stage.submit.prepare()

    for (const act of [
      () => stage.submit.run(),
      () => stage.submit.$settings({ low: 2 }),
      () => stage.advance(10),
      () => stage.endEffect('effect', { status: 'lost' }),
      () => stage.setMembers([1, 2]),
    ]) {
      throws(act, failsWith('CommandFailed', /read.only/), `${act}`)
    }

    equal(stage.state.settings, defaults)
  })
}

test('the compiler knows the settings, and that they are read-only', () => {
  const machine = defineMachine({
    ...v1.definition,
    version: 1,
    reducers: {
      // @ts-expect-error read-only
      write: (state) => state.settings.low++,
      // @ts-expect-error no such setting
      read: (state) => state.settings.lov,
    },
  })

  // @ts-expect-error the wrong type
  throws(() => new MachineStage(machine).submit.$settings({ low: 'a' }))
})

test('a definition with invalid settings is rejected with the reason', () => {
  const withSize = (size: z.ZodType) => ({ settings: z.object({ size }) })

  for (const [options, message] of [
    [{ settings: shape }, /must be a Standard Schema of an object/],
    [{ settings: z.int() }, /must be a Standard Schema of an object/],
    [withSize(z.int()), /settings.size needs a valid default/],
    [withSize(z.int().optional()), /settings.size needs a valid default/],
    [withSize(z.int().min(5).default(1)), /defaults of settings are not valid: size/],
    [withSize(z.array(z.int()).default([])), /must be a number, a boolean or a string/],
    [
      withSize(
        z
          .int()
          .default(1)
          .transform((s) => s * 1000),
      ),
      /Remove the transform/,
    ],
    [
      withSize(
        z
          .int()
          .default(1)
          .refine(async () => true),
      ),
      /asynchronous/,
    ],
    [{ settings: z.object({ 'a.b': shape.low }) }, /needs a name of letters/],
    [{ initial: () => ({ settings: {} }) }, /its own field 'settings'/],
    [{ initial: () => new Map() }, /must be a plain object/],
    [{ settings: undefined }, /has onSettings, but no settings/],
    [{ onSettings: async () => {} }, /synchronous/],
  ] as const) {
    throws(
      () => new MachineStage(defineMachine({ ...v1.definition, version: 1, ...(options as object) })),
      failsWith('BadOption', message),
      `${message}`,
    )
  }
})

test('the digest depends neither on the order of the settings, nor on a JSON Schema', () => {
  const size = mini._default(mini.int(), 1)

  const [firstDigest, secondDigest] = [
    z.object({ a: shape.low, b: shape.low }),
    mini.object({ b: size, a: size }),
  ].map((settings) => {
    const stage = new MachineStage(
      defineMachine({ name: 'm', version: 1, settings, initial: () => ({}), reducers: {} }),
    )
    stage.submit.$settings({ b: 2 })
    return stage.digest()
  })

  is(firstDigest, secondDigest)
})

// Settings across versions.

/** Upgrades to a version 2 with these settings and `overrides`, and returns the state. */
function upgrade(settings: z.ZodType | undefined, overrides: object = {}): { readonly settings?: unknown } {
  const { name, initial } = v1.definition
  const v2 = defineMachine({
    name,
    initial,
    version: 2,
    previous: v1,
    reducers: {},
    ...({ settings, ...overrides } as object),
  })

  const stage = new MachineStage(v2, { version: 1 })
  stage.previous.submit.$settings({ low: 50, label: 'mine' })
  stage.upgrade()
  return stage.state as object
}

for (const [title, overrides] of Object.entries({
  'without migrate': {},
  'with a migrate that copies the state': { migrate: (old: object) => ({ ...old }) },
  'with a migrate that makes a new state': { migrate: v1.definition.initial },
})) {
  test(`${title}, an upgrade keeps valid values, drops removed settings, and defaults new or invalid ones`, () => {
    const next = z.object({
      low: z.int().max(9).default(2),
      high: z.int().default(7),
      isNew: z.boolean().default(true),
    })

    // `high` keeps its old value, `low` was 50 and is now out of range, and `label` is gone.
    equal(upgrade(next, overrides).settings, { high: 100, isNew: true, low: 2 })
    equal(Object.keys(upgrade(undefined, overrides)), ['sum', 'rows'])
  })
}

test('a violated constraint between two settings does not reset a third', () => {
  const next = z.object(shape).refine(({ low, high }) => 10 * low <= high)
  equal(upgrade(next).settings, { ...defaults, label: 'mine' })
})

test('a version that adds a setting reuses the reducers, and its readers see the default before the switch', () => {
  const v2 = defineMachine({
    ...v1.definition,
    version: 2,
    previous: v1,
    settings: z.object({ ...shape, isNew: z.boolean().default(true) }),
  })

  const stage = new MachineStage(v2, { version: 1 })
  stage.submit.$settings({ low: 3 })

  const { settings } = stage.state
  equal(settings, { ...defaults, low: 3, isNew: true })
  is(stage.submit.add(), 3)
  is(stage.state.settings, settings, 'a subscription would report another object as a change')
})

test('before the switch, readers see the value in force, even if their version rejects it', () => {
  const settings = z.object({ ...shape, high: z.int().max(9).default(2) })
  const v2 = defineMachine({ ...v1.definition, version: 2, previous: v1, settings })

  is(new MachineStage(v2, { version: 1 }).state.settings.high, 100)
})

test('conflicting changes are dropped together, even if the schema blames only one', () => {
  const settings = z.object(shape).refine(isOrdered, { path: ['low'] })
  const { settings: schema } = defineMachine({ ...v1.definition, version: 1, settings })

  equal(schema?.merge(defaults, { low: 50, high: 6 }).values, defaults)
})

test("a version cannot overwrite the application's own field 'settings' without migrate", () => {
  const previous = defineMachine({
    name: 'sizes',
    version: 1,
    initial: () => ({ settings: {} }),
    reducers: {},
  })

  throws(() => upgrade(z.object(shape), { previous }), failsWith('BadOption', /Add a migrate/))
})

test('migrate can rename a setting', () => {
  const migrate = (old: { settings: typeof defaults }) => ({ ...old, settings: { least: old.settings.low } })
  equal(upgrade(z.object({ least: shape.low }), { migrate }).settings, { least: 50 })
})

test.run()
