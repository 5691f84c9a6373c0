// A replica that has run since the start equals one that was restored from its snapshot, in everything that a
// reducer or a reader can see. Random commands go to a replica, and to a twin that is restored after each entry.

import { deepStrictEqual } from 'node:assert'
import { isMarkedAsUntransferable } from 'node:worker_threads'
import { original } from 'immer'
import { test } from 'uvu'
import { equal, is, match, ok, throws } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import type { Machine } from '../define/machine.ts'
import {
  commands,
  incarnation,
  process,
  type Submitted,
  startedState,
  view,
} from '../machine.test-support.ts'
import { explain } from '../run/machine-failure.ts'
import { RandomStream } from '../run/random-stream.ts'
import { Table } from '../tables/table.ts'
import { ReplicatedState } from './replicated-state.ts'

// biome-ignore lint/suspicious/noExplicitAny: the commands rearrange values of every type.
type Any = any

const seedCount = globalThis.process.env['QUORATE_TEST_ALL'] ? 1000 : 16
const isObject = (value: unknown): value is Any => typeof value === 'object' && value !== null
const isContainer = (value: unknown): boolean =>
  isObject(value) && !(value instanceof Date || value instanceof Uint8Array || value instanceof Set)

const constants = [{ tags: ['a'] }, Object.freeze({ inner: { n: 1 } }), new Date(5), Uint8Array.of(1, 2)]

const createValues: readonly (() => unknown)[] = [
  () => 1,
  () => ({ n: 1, list: [{ n: 2 }] }),
  () => [{ n: 1 }, { n: 2 }, { n: 3 }],
  () => new Map([['a', { n: 1 }]]),
  () => new Set([1]),
  () => Object.assign(Object.create(null), { a: {} }),
  () => ({ at: new Date(7), bytes: new Uint8Array(40) }),
  () => new Uint8Array(8).subarray(2, 4),
  () => new Uint8Array(new ArrayBuffer(2, { maxByteLength: 4 })),
  () => Array(2).fill({ n: 1 }),
  () => ({
    get n() {
      return 1
    },
  }),
  ...constants.map((constant) => () => constant),
]

const listChildren = (value: Any): [unknown, unknown][] =>
  value instanceof Map || value instanceof Table ? [...value] : Object.entries(value)

/** Changes the state in one of many ways. The same seed always makes the same choices. */
function rearrange(state: Any, seed: number): unknown {
  const random = new RandomStream()
  random.seed(seed, 0, 0)
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.fraction() * items.length)] as T

  const descend = (accept: (value: unknown) => boolean): Any => {
    let value = state.data
    while (isContainer(value) && random.fraction() < 0.75) {
      const children = listChildren(value).filter(([, child]) => accept(child))
      if (children.length > 0) value = pick(children)[1]
    }
    return value
  }

  // Only what is below the root is copied, which keeps the state small and without cycles.
  const findSmall = (): Any => {
    const value = descend(isObject)
    return countObjects(value) > 6 || value === state.data ? pick(createValues)() : value
  }
  const sources = [
    () => pick(createValues)(),
    findSmall,
    () => ({ wrapped: findSmall() }),
    () => [findSmall(), findSmall()],
    () => state.rows.get(pick(['a', 'b'])),
    () => original(state.data).list[0],
  ]

  const target = descend(isContainer)
  const key = pick(['a', 'b', 'c'])
  const value = pick(sources)()
  const actions: (() => unknown)[] = []
  if (Array.isArray(target)) {
    actions.push(
      () => target.push(value),
      () => target.unshift(value),
      () => target.shift(),
      () => target.reverse(),
      () => target.splice(1, 1, value),
      () => target.push(target[0]) && target.splice(0, 1, { ...target[0] }),
    )
  } else if (target instanceof Map) {
    actions.push(
      () => target.set(key, value),
      () => target.delete(key),
    )
  } else {
    actions.push(
      () => Reflect.set(target, key, value),
      () => Reflect.deleteProperty(target, key),
    )
  }

  const others = [
    () => state.rows.set(pick(['a', 'b']), value),
    () => Reflect.set(state.data, 'list', [value, ...state.data.list.slice(0, 3)]),
  ]
  pick([...actions, ...others])()

  return [state.data.list.indexOf(state.data.a), Object.is(findSmall(), findSmall())]
}

function countObjects(value: unknown, depth = 0): number {
  if (!isContainer(value) || depth > 6) return isObject(value) ? 1 : 0
  return listChildren(value).reduce((sum, [, child]) => sum + countObjects(child, depth + 1), 1)
}

const machine = defineMachine({
  name: 'twin',
  version: 1,
  initial: () => {
    const rows = new Table<Any>([['a', { n: 1, bytes: new Uint8Array(40) }]])
    return { data: { list: [{ n: 1 }, { n: 2 }], map: new Map() } as Any, rows, sameRows: rows }
  },
  reducers: {
    rearrange: (state, seeds: number[]) => seeds.map((seed) => rearrange(state, seed)),
    draw: (_, __, ctx) => [ctx.id(), ctx.random(), Math.random()],
    reject(_, __, ctx) {
      throw ctx.rejection('no')
    },
  },
})

/** Describes all that a reader can find out about a value, such as which of its objects are the same. */
function describe(
  value: unknown,
  seen = new Map<unknown, number>(constants.map((item, n) => [item, n])),
): unknown {
  if (!isObject(value)) return value
  if (seen.has(value)) return { sameAs: seen.get(value) }
  seen.set(value, seen.size)

  const traits = {
    prototype: Object.getPrototypeOf(value),
    isFrozen: Object.isFrozen(value),
    properties: Object.entries(Object.getOwnPropertyDescriptors(value)).map(([name, { get }]) => [
      name,
      !get,
    ]),
  }

  if (value instanceof Uint8Array) {
    const buffer = value.buffer as ArrayBuffer
    const layout = [value.byteOffset, buffer.byteLength, buffer.resizable, isMarkedAsUntransferable(buffer)]
    return { ...traits, items: [...value], layout }
  }
  if (!isContainer(value)) return { ...traits, value: structuredClone(value) }
  return { ...traits, children: listChildren(value).map(([key, child]) => [key, describe(child, seen)]) }
}

function restore<State>(
  definition: Machine<State>,
  replicated: ReplicatedState<State>,
): ReplicatedState<State> {
  const twin = new ReplicatedState(definition)
  twin.restore(replicated.snapshot())
  return twin
}

/** Applies one entry, and returns each command's result, or what went wrong. */
function submit(replicated: ReplicatedState, first: number, ...batch: Submitted[]): unknown[] {
  const body = commands(batch, { first, lowest: first })
  return replicated.apply(replicated.index + 1, body, incarnation(1)).outcomes.map((outcome) => {
    if (outcome.type === 'result') return outcome.result
    return outcome.type === 'failed' ? explain(outcome.failure?.error) : outcome.type
  })
}

function switchProtocol(replicated: ReplicatedState, guard = false): void {
  replicated.apply(replicated.index + 1, view({ participants: [process(1)], guard }), incarnation(1))
}

/** @param oldEntries the number of entries that run under protocol version 3, before the group switches */
function compareWithTwin(seed: number, guard: boolean, oldEntries: number): void {
  const replica = startedState(machine, oldEntries > 0 ? { guard, protocol: 3 } : { guard })
  const createBatch = (entry: number): Submitted[] => {
    const base = seed * 1000 + entry * 10
    const middle: Submitted = entry % 3 === 0 ? ['reject'] : ['draw']
    return [['rearrange', [base, base + 1]], middle, ['rearrange', [base + 2]]]
  }

  for (let entry = 0; entry < oldEntries; entry++) submit(replica, entry * 3 + 1, ...createBatch(entry))
  let twin = restore(machine, replica)
  if (oldEntries > 0) for (const replicated of [replica, twin]) switchProtocol(replicated, guard)

  for (let entry = oldEntries; entry < oldEntries + 10; entry++) {
    const where = `seed ${seed}, entry ${entry}`
    deepStrictEqual(describe(replica.state), describe(twin.state), where)
    equal([replica.digest(), replica.memory], [twin.digest(), twin.memory], where)

    const [results, twinResults] = [replica, twin].map((each) =>
      submit(each, entry * 3 + 1, ...createBatch(entry)),
    )
    deepStrictEqual(results, twinResults, where)
    twin = restore(machine, twin)
  }
}

test('a replica equals a twin that is restored after each entry', () => {
  for (let seed = 1; seed <= seedCount; seed++) compareWithTwin(seed, seed % 2 === 0, 0)
})

test('the switch to protocol version 4 makes a replica equal to a twin that was restored before it', () => {
  for (let seed = 1; seed <= seedCount; seed++) compareWithTwin(seed, seed % 2 === 0, 8)
})

const game = defineMachine({
  name: 'game',
  version: 1,
  initial: () => ({
    players: [{ name: 'ann' }, { name: 'bob' }, { name: 'cy' }],
    current: null as { name: string } | null,
    bytes: Uint8Array.of(3, 1, 2),
    rows: new Table([['a', { bytes: Uint8Array.of(3, 1, 2), padding: 'x'.repeat(40) }]]),
  }),
  reducers: {
    choose(state) {
      state.current = state.players[1] ?? null
    },
    rotate: (state) => void state.players.push(...state.players.splice(0, 1)),
    store(state, bytes: Uint8Array<ArrayBuffer>) {
      state.bytes = bytes
      state.rows.set('a', { bytes, padding: 'x'.repeat(40) })
    },
    transfer(state, place: 'state' | 'row') {
      const bytes = place === 'state' ? state.bytes : state.rows.get('a')?.bytes
      return bytes?.buffer.transfer().byteLength
    },
  },
})

test('an object that is stored in a second place is copied, but only from protocol version 4', () => {
  const positions = [3, 4].map((protocol) => {
    const replica = startedState(game, { protocol, guard: false })
    submit(replica, 1, ['choose'])
    return replica.state.players.indexOf(replica.state.current as never)
  })

  equal(positions, [1, -1])
})

test('a stored constant is frozen, so that a later command cannot change it in secret', () => {
  const empty: string[] = []
  const lists = defineMachine({
    name: 'lists',
    version: 1,
    initial: () => ({}) as Record<string, string[]>,
    reducers: {
      add(state, key: string) {
        state[key] ??= empty
        state[key].push(key)
      },
    },
  })

  const [, second] = submit(startedState(lists, { guard: false }), 1, ['add', 'a'], ['add', 'b'])

  match(String(second), 'not extensible')
})

test('an item that only moves within its array stays the same object', () => {
  const replica = startedState(game, { guard: false })
  const [ann, bob] = replica.state.players

  submit(replica, 1, ['rotate'])

  is(replica.state.players[2], ann)
  is(replica.state.players[0], bob)
})

/** The ways in which a replica can come by its byte arrays. */
const origins: Record<
  string,
  (protocol: number) => ReplicatedState<ReturnType<typeof game.functions.initial>>
> = {
  initial: (protocol) => startedState(game, { protocol, guard: false }),
  snapshot: (protocol) => restore(game, startedState(game, { protocol, guard: false })),
}

for (const [origin, start] of Object.entries(origins)) {
  for (const place of ['state', 'row'] as const) {
    const readBytes = ({ state }: ReplicatedState<Any>): Uint8Array =>
      place === 'state' ? state.bytes : state.rows.get('a').bytes

    test(`a reducer cannot transfer the bytes of a ${place} from ${origin}, nor those that replace them`, () => {
      const replica = start(4)

      match(String(submit(replica, 1, ['transfer', place])), 'not detachable')
      submit(replica, 2, ['store', Uint8Array.of(9)])
      match(String(submit(replica, 3, ['transfer', place])), 'not detachable')

      equal([...readBytes(restore(game, replica))], [9])
    })

    test(`the bytes of a ${place} from ${origin} can be transferred until the switch`, () => {
      const [before, after] = [start(3), start(3)] as const
      readBytes(before)
      switchProtocol(after)

      equal(submit(before, 1, ['transfer', place]), [3])
      match(String(submit(after, 1, ['transfer', place])), 'not detachable')
    })

    test(`a reader cannot modify the bytes of a ${place} from ${origin}, under any protocol version`, () => {
      for (const replica of [start(3), start(4)]) {
        for (const expected of [[3, 1, 2], [9]]) {
          const bytes = readBytes(replica)

          throws(() => bytes.sort(), /read-only/)
          throws(() => bytes.fill(0), /read-only/)
          throws(() => bytes.subarray(0, 2).reverse(), /read-only/)
          deepStrictEqual(bytes, Uint8Array.from(expected))
          ok(bytes.slice().sort())

          submit(replica, 1, ['store', Uint8Array.of(9)])
        }
      }
    })
  }
}

test('every method of a byte array either throws for a reader, or leaves it as it is', async () => {
  const { bytes } = startedState(game).state
  const prototypes = [Uint8Array.prototype, Object.getPrototypeOf(Uint8Array.prototype)]
  const argumentLists = [[], [0], [0, 1], [[7]], ['AAAA']]

  for (const name of prototypes.flatMap(Object.getOwnPropertyNames)) {
    await Promise.allSettled(argumentLists.map(async (args) => (bytes as Any)[name](...args)))

    equal([...bytes], [3, 1, 2], name)
  }
})

test.run()
