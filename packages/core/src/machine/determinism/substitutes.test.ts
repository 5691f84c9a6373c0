import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { test } from 'uvu'
import { equal, is, not, ok } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { tick } from '../machine.test-support.ts'
import { applyToAll, resultsOf, startGroup, viewWithoutGuard } from './unguarded.test-support.ts'

/** Stands for code that a reducer calls, and that may behave differently on each replica. */
let library = (): unknown => undefined
test.after.each(() => {
  library = () => undefined
})

const shop = defineMachine({
  name: 'shop',
  version: 1,
  initial: () => ({ orders: new Map<string, number>() }),
  timers: {
    remind(state) {
      state.orders.set(`reminder ${Math.random()}`, Date.now())
    },
  },
  reducers: {
    order(state) {
      state.orders.set(Math.random().toString(36), Date.now())
    },
    read: (_state, _, ctx) => [Date.now(), ctx.timeOfDay],
    draw: (_state, _, ctx) => [Math.random(), Math.random(), ctx.random()],
    remindSoon: (_state, _, ctx) => ctx.schedule('reminder', { afterMs: 5 }, 'remind'),
    fail() {
      throw new Error(`failed at ${Date.now()}`)
    },
    wait() {
      const startMs = Date.now()
      while (Date.now() < startMs + 50);
      return Date.now() - startMs
    },
    orderProperly(state, _, ctx) {
      library()
      state.orders.set(ctx.id(), ctx.timeOfDay + ctx.random())
    },
    callLibrary: () => library(),
  },
})

test('replicas agree although a reducer and a timer use Date.now and Math.random', () => {
  const groups = [startGroup(shop), startGroup(shop)]

  applyToAll(groups, [['order'], ['order'], ['remindSoon']])
  groups[1]?.restart()
  for (const group of groups) group.apply(tick(2000))
  applyToAll(groups, [['order']])

  is(groups[0]?.replicated.state.orders.size, 4)
})

test('replicas agree although initial and onMembership use them in the first entry', () => {
  const machine = defineMachine({
    name: 'founded',
    version: 1,
    initial: () => ({ atMs: Date.now(), id: Math.random(), viewId: 0 }),
    onMembership(state) {
      state.viewId = Math.random()
    },
    reducers: {},
  })

  const [first, second] = [startGroup(machine), startGroup(machine)]

  equal(first.replicated.state, second.replicated.state)
  is(first.replicated.state.atMs, 1000)
})

test('Date.now is the time of day, and not cluster time', () => {
  const group = startGroup(shop, { clocks: [{ nodeid: 1, aheadMs: 60_000 }] })

  equal(resultsOf(group.applyCommands([['read']])), [[61_000, 61_000]])
})

test('each call has its own stream, which repeats if the call runs again', () => {
  const [alone] = resultsOf(startGroup(shop).applyCommands([['draw']]))

  const [first, , third] = resultsOf(startGroup(shop).applyCommands([['draw'], ['fail'], ['draw']]))

  equal(first, alone)
  is(new Set([first, third].flat()).size, 6)
})

test('a loop that waits for the clock ends, and the next call starts over', () => {
  const group = startGroup(shop)

  equal(resultsOf(group.applyCommands([['wait'], ['read']])), [51, [1000, 1000]])
})

test('the globals are restored after a call, even if it throws, and keep a fake that a test has installed', () => {
  const { now } = Date
  const { random } = Math
  const fakeNow = () => 7
  const group = startGroup(shop)

  Date.now = fakeNow
  try {
    group.applyCommands([['order'], ['fail']])
    is(Date.now, fakeNow)
  } finally {
    Date.now = now
  }

  is(Math.random, random)
})

test('the substitutes start after the entry that raises the protocol version to 2', () => {
  const group = startGroup(shop, { protocol: 1 })
  const readClock = () => (resultsOf(group.applyCommands([['read']]))[0] as number[])[0] as number
  const startMs = Date.now()

  ok(readClock() >= startMs)
  group.applyCommands([['remindSoon']])
  group.apply(viewWithoutGuard({ protocol: 2, timeMs: 2000 }))

  const [remindedAtMs = 0] = group.replicated.state.orders.values()
  ok(remindedAtMs >= startMs)
  is(readClock(), 2000)
})

test('the guard still rejects both calls', () => {
  const group = startGroup(shop, { guard: true })

  equal(resultsOf(group.applyCommands([['read'], ['draw']])), ['failed', 'failed'])
})

const libraries = {
  'a logger that is on at one node only': () => `${Date.now()} ${Math.random()} ${new Date().toISOString()}`,
  'a library that sets itself up on first use': () => [
    new Intl.DateTimeFormat().resolvedOptions(),
    Date.now(),
  ],
}

for (const [name, call] of Object.entries(libraries)) {
  test(`${name} changes no outcome of a reducer that uses ctx`, () => {
    const [plain, other] = [startGroup(shop), startGroup(shop)]

    const expected = resultsOf(plain.applyCommands([['orderProperly']]))
    library = call
    const actual = resultsOf(other.applyCommands([['orderProperly']]))

    equal([expected, actual], [[undefined], [undefined]])
    is(other.replicated.digest(), plain.replicated.digest())
  })
}

test('a library that saves the functions within a call gets the real values afterwards', () => {
  let saved = { now: () => 0, random: () => 0 }
  library = () => {
    saved = { now: Date.now, random: Math.random }
  }
  const startMs = Date.now()

  startGroup(shop).applyCommands([['callLibrary']])

  ok(saved.now() >= startMs)
  is.not(saved.random(), saved.random())
})

test('a library still recognizes a Date by the constructor that it saw when it was loaded', () => {
  const cloners = new Map<unknown, (date: Date) => Date>([[Date, (date) => new Date(date)]])
  library = () => {
    const date = new Date(7)
    return [cloners.get(date.constructor)?.(date), date.constructor === Date]
  }

  equal(resultsOf(startGroup(shop).applyCommands([['callLibrary']])), [[new Date(7), true]])
})

test('a process with --frozen-intrinsics gets the same state from a reducer that uses ctx', () => {
  const program = fileURLToPath(new URL('frozen-intrinsics.test-support.ts', import.meta.url))
  const { NODE_ENV, ...env } = process.env
  const run = (...flags: string[]) =>
    execFileSync(process.execPath, [...process.execArgv, ...flags, '--no-warnings', program], {
      env,
      encoding: 'utf8',
    })

  const [isFrozen, ...frozen] = JSON.parse(run('--frozen-intrinsics'))
  const [isOrdinaryFrozen, ...ordinary] = JSON.parse(run())

  ok(isFrozen)
  not.ok(isOrdinaryFrozen)
  equal(frozen, ordinary)
  equal(frozen[0], [1, 2])
})

test.run()
