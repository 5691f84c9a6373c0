// Applies random logs to three states with tables, which must agree after each entry:
// - a replicated state,
// - a follower, which is sometimes restored from a snapshot of the first,
// - a naive model with Maps.
//
// Readers and the follower's history keep earlier states. The test also checks that later entries do not
// change these states. A failure names its seed, and QUORATE_SEED=N repeats only that run.

import { isSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import type { EntryBody } from '../../model/entry.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { ChunkDecoder } from '../data/chunk-decoder.ts'
import type { ChunkEncoder } from '../data/chunk-encoder.ts'
import { encode } from '../data/encode.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { ReadonlyState } from '../define/machine.ts'
import type { Immutable } from '../define/mutability.ts'
import type { Context } from '../define/reducer-context.ts'
import { History } from '../history/history.ts'
import { HistoryLog } from '../history/history-log.ts'
import { MachineView } from '../history/machine-view.ts'
import {
  commands,
  incarnation,
  process as member,
  type Submitted,
  tick,
  view,
} from '../machine.test-support.ts'
import type { CommandOutcome } from '../run/responses.ts'
import {
  Bug,
  type NaiveCommand,
  NaiveRejection,
  type NaiveSchedule,
  NaiveState,
} from '../state/naive-state.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { type Indexed, NaiveTable, type Rows } from './naive-table.test-support.ts'
import { Table } from './table.ts'
import type { IndexKey } from './table-indexes.ts'

const test = suite('random table changes')

const allRuns = globalThis.process.env['QUORATE_TEST_ALL'] === '1' ? 50 : 6
const runs = isSample ? 2 : allRuns
const entriesPerRun = 70
const onlySeed = globalThis.process.env['QUORATE_SEED']
const one = incarnation(1)

type Value = { n: number; tags: unknown[] } | number | string | undefined

/**
 * The state. Its tables have the type `Of`. That is `Table` in the machine, `Map` in the naive model, and
 * `Rows` in the shared reducers.
 */
interface Parts<Of> {
  total: number
  left: Of
  right: Of
}
type State = Omit<Parts<Table<Value>>, 'left'> & {
  readonly left: Table<Value, Record<keyof typeof indexes, IndexKey>>
}
type NaiveParts = Parts<Map<string, Value>>

/**
 * Index functions. Depending on the value, `mixed` returns zero, one or several keys, and covers every
 * allowed key type. `size` throws for one specific value.
 */
const indexes = {
  kind: (value: Immutable<Value>) => typeof value,
  mixed(value: Immutable<Value>): IndexKey | readonly IndexKey[] | undefined {
    if (typeof value === 'string') return value.length
    if (typeof value !== 'object') return value
    return [value.n, `${value.tags.length}`, value.n > 1, BigInt(value.n), value.n]
  },
  size(value: Immutable<Value>): number | undefined {
    if (value === 'x'.repeat(39)) throw new Bug()
    return typeof value === 'object' ? value.tags.length : undefined
  },
}

/** The input of all commands. Each uses the properties that it needs. */
interface Input {
  readonly side: 'left' | 'right'
  readonly key: string
  readonly other: string
  readonly value: Value
  readonly count: number
  readonly reverse: boolean
  readonly atMs: number
}

type SharedReducer = (
  state: Parts<Rows<Value>> & { readonly left: Indexed<Value> },
  input: Input,
  reject: () => never,
  schedule: NaiveSchedule,
) => unknown

/** The machine's reducers, which the naive model also uses. Many reject some inputs after writing. */
const sharedReducers: { readonly [name: string]: SharedReducer } = {
  put(state, { side, key, value }, reject) {
    state.total += 1
    state[side].set(key, value)
    if (state.total % 7 === 0) reject()
    return state[side].size
  },
  take(state, { side, key }, reject) {
    state.total -= 1
    return state[side].delete(key) || reject()
  },
  fill(state, { side, key, count, value }, reject) {
    for (let index = 0; index < count * 4; index++) {
      state[side].set(`${key}${(index * 37) % 101}`, index % 5 === 0 ? value : index)
    }
    if (count % 6 === 0) reject()
    return state[side].size
  },
  drain(state, { side, key, other, reverse, count }, reject) {
    const visitedKeys: string[] = []
    const rows = state[side]

    for (const [rowKey] of rows.range({ from: key, reverse, limit: count * 9 })) {
      visitedKeys.push(rowKey)
      rows.delete(rowKey)
      rows.delete(`${rowKey}0`)
      rows.set(`${rowKey}!`, count)
    }

    for (const [rowKey] of rows.prefix(other, { reverse: !reverse, limit: count })) rows.delete(rowKey)
    if (count % 5 === 0) reject()
    return visitedKeys
  },
  grow(state, { side, key, other, count }, reject) {
    const grown = state[side].update(key, (value) => {
      if (typeof value !== 'object') return count
      value.n += count
      value.tags.push(count)
      return undefined
    })

    state[side].update(other, () => 'grown')
    if (count % 4 === 0) reject()
    return grown
  },
  swap(state, { key, other }, reject) {
    const a = state.left.get(key)
    const b = state.right.get(other)
    state.left.set(key, b)
    state.right.set(other, a)
    return state.left.has(other) ? reject() : [a, b]
  },
  /**
   * Clears a table that has entries, and sometimes clears it again while it is empty. An iteration that
   * started earlier must still return the old entries.
   */
  renew(state, { side, key, other, count, value }, reject) {
    const rows = state[side]
    const before = rows.range({ limit: count })

    rows.set(key, value)
    rows.clear()
    for (let index = 0; index < count % 3; index++) rows.set(`${other}${index}`, index)
    if (count % 6 === 0) rows.clear()
    rows.set(key, value)
    rows.delete(other)

    if (count < 12) reject()
    return [[...before], rows.size]
  },
  look(state, { side, key, other, reverse, count }) {
    const rows = state[side]
    const within = [...rows.range({ from: key, below: other, reverse })]

    return [
      within,
      [rows.count({ from: key, below: other }), rows.count({ from: key }), rows.count({ below: key })],
      [...rows.prefix(key, { limit: count })],
      rows.toJSON(),
      rows.first(),
      rows.last(),
      rows.size,
      rows.has(key),
    ]
  },
  /** Iterates over an index while moving its entries to other index keys. */
  find({ left }, { key, other, reverse, count, value }, reject) {
    const found = [...left.where('kind', typeof value, { reverse, limit: count })]
    const visitedKeys: string[] = []
    for (const [rowKey, row] of left.whereRange('mixed', { from: count % 3, below: `${count}`, reverse })) {
      visitedKeys.push(rowKey)
      left.set(rowKey, typeof row === 'object' ? count : { n: count, tags: [] })
      if (visitedKeys.length === count) break
    }

    left.set(key, value)
    left.delete(other)
    if (count % 5 === 0) reject()
    return [found, visitedKeys, [...left.whereRange('size', { below: count })]]
  },
  later(state, input, reject, schedule) {
    state.left.set(input.key, 'scheduled')
    const name = Object.keys(sharedReducers)[input.count % 6] as string
    schedule(input.key, input.atMs, [name, { ...input, atMs: input.atMs + 30 }])
    if (input.count % 3 === 0) reject()
  },
  /** Writes, and then fails with a bug. All its changes must be undone. */
  crash(state, { side, key, other, atMs }, _, schedule) {
    state.total -= 5
    state[side].set(key, 'crash')
    state.right.delete(other)
    schedule(key, atMs, ['crash', null])
    throw new Bug()
  },
}

const reducers = Object.fromEntries(
  Object.entries(sharedReducers).map(([name, reduce]) => [
    name,
    (state: State, input: Input, ctx: Context) =>
      reduce(state as unknown as Parameters<SharedReducer>[0], input, reject, adaptSchedule(ctx)),
  ]),
)

const machine = defineMachine({
  name: 'random-tables',
  version: 1,
  initial: (): State => ({
    left: new Table<Value>().indexedBy(indexes),
    total: 0,
    right: new Table<Value>([['m', 1]]),
  }),
  timers: reducers,
  reducers,
})

const naiveCommands: { readonly [name: string]: NaiveCommand<NaiveParts> } = Object.fromEntries(
  Object.entries(sharedReducers).map(([name, reduce]) => [
    name,
    (state: NaiveParts, input: unknown, schedule: NaiveSchedule) => {
      const parts = {
        total: state.total,
        left: new NaiveTable(state.left, indexes),
        right: new NaiveTable(state.right),
      }
      try {
        return reduce(parts, input as Input, naiveReject, schedule)
      } finally {
        state.total = parts.total
      }
    },
  ]),
)

function reject(): never {
  throw new Rejection('no')
}

function naiveReject(): never {
  throw new NaiveRejection('no')
}

function adaptSchedule(ctx: Context): NaiveSchedule {
  return (key, atMs, sent) => {
    if (atMs !== null && sent !== undefined) ctx.schedule(key, { afterMs: atMs - ctx.now }, sent[0], sent[1])
  }
}

const letters = ['', 'a', 'b', 'm', 'é', '\ud800', '\uffff', '😀', 'Z']

class RandomLog {
  readonly #choose: (count: number) => number
  #number = 1
  #timeMs = 100

  constructor(choose: (count: number) => number) {
    this.#choose = choose
  }

  next(): [EntryBody, readonly Submitted[]] {
    this.#timeMs += this.#choose(15)
    if (this.#choose(8) === 0) return [tick(this.#timeMs), []]

    const sent = Array.from({ length: 1 + this.#choose(9) }, () => this.sent())
    return [this.commands(sent), sent]
  }

  commands(sent: readonly Submitted[]): EntryBody {
    const first = this.#number
    this.#number += sent.length
    return commands(sent, { first, lowest: first, timeMs: this.#timeMs })
  }

  sent(): Submitted {
    const names = Object.keys(sharedReducers)
    return [names[this.#choose(names.length)] as string, this.input()]
  }

  input(): Input {
    const choose = this.#choose
    const key = () => `${letters[choose(letters.length)]}${letters[choose(letters.length)]}`

    return {
      side: choose(2) === 0 ? 'left' : 'right',
      key: key(),
      other: key(),
      value: this.#value(),
      count: 1 + choose(12),
      reverse: choose(2) === 0,
      atMs: this.#timeMs + choose(40),
    }
  }

  #value(): Value {
    const kind = this.#choose(5)
    if (kind < 2) return [undefined, 'x'.repeat(this.#choose(40))][kind]
    return {
      n: this.#choose(3),
      tags: [new Date(this.#choose(9)), Uint8Array.of(kind), new Map([[kind, 'item']])],
    }
  }
}

function describe(outcome: CommandOutcome): string {
  const { number, type } = outcome
  if (type === 'result') return `${number} result ${JSON.stringify(outcome.result)}`
  return type === 'rejected' ? `${number} rejected ${outcome.rejection.code}` : `${number} ${type}`
}

/** Returns the state with arrays in place of its tables and their indexes, for comparisons. */
function plain({ total, left, right }: ReadonlyState<State>): unknown {
  return { total, left: [...left], right: [...right], index: keysOf(left.whereRange('mixed')) }
}

function plainNaive({ total, left: map, right }: NaiveParts): unknown {
  const left = new NaiveTable(map, indexes)
  const index = keysOf(left.whereRange('mixed'))
  return { total, left: [...left.range()], right: [...new NaiveTable(right).range()], index }
}

const keysOf = (entries: Iterable<readonly [string, unknown]>): string[] =>
  Array.from(entries, ([key]) => key)

/** A snapshot that is encoded chunk by chunk, while further entries are applied. */
interface Capture {
  readonly encoder: ChunkEncoder

  /** The same snapshot, encoded as a whole, to compare with the chunks. Empty if there is no comparison. */
  readonly whole: Uint8Array

  readonly decoder: ChunkDecoder
  readonly chunks: Uint8Array[]

  /** Entries that were applied since the snapshot was started. */
  readonly since: [number, EntryBody][]
}

type Values = ReadonlyMap<string, unknown>

/** Returns the differences between two Maps, as `changesSince` does for tables. */
function differences(before: Values, after: Values): unknown[] {
  const keys = [...new Set([...before.keys(), ...after.keys()])].sort((a, b) => (a < b ? -1 : 1))
  const bytes = (map: Values, key: string) => (map.has(key) ? hex(map.get(key)) : 'none')
  return keys
    .filter((key) => bytes(before, key) !== bytes(after, key))
    .map((key) => ({ key, before: before.get(key), after: after.get(key) }))
}

const hex = (value: unknown): string => Buffer.from(encode(value)).toString('hex')

/** Counts of events in all runs. The last test checks that they are high enough. */
const counts = { changes: 0, results: 0, rejections: 0, failures: 0, restored: 0, historic: 0, entriesMax: 0 }

class Run {
  readonly #choose: (count: number) => number
  readonly #log: RandomLog
  readonly #replicated = new ReplicatedState<ReadonlyState<State>>(machine)
  readonly #naive = new NaiveState<NaiveParts>(
    { total: 0, left: new Map(), right: new Map([['m', 1]]) },
    naiveCommands,
    60_000,
  )

  /** States that readers got earlier, and their contents at that time. */
  readonly #kept: { readonly state: ReadonlyState<State>; readonly before: unknown }[] = []

  readonly #historyLog = new HistoryLog({ entriesMax: 40, bytesMax: 1e9 }, false)
  readonly #history = new History<State>(this.#historyLog, new MachineView(machine))

  /** The state of the naive model after each entry, by the entry's index. */
  readonly #copies = [plainNaive(this.#naive.state)]

  #follower = new ReplicatedState<ReadonlyState<State>>(machine, { history: this.#historyLog })
  #capture: Capture | null = null
  #where = ''

  constructor(seed: number) {
    this.#choose = choiceFrom(seed)
    this.#log = new RandomLog(this.#choose)
    this.#where = `seed ${seed}`
  }

  play(): void {
    const run = this.#where

    this.#apply(1, view({ participants: [member(1)], timeMs: 100 }), [])

    for (let index = 2; index <= entriesPerRun; index++) {
      this.#where = `${run}, entry ${index}`
      const [body, sent] = this.#log.next()
      this.#apply(index, body, sent)
      this.#keepStateOrSnapshot(index, body)
    }

    for (const { state, before } of this.#kept) assert.equal(plain(state), before, this.#where)

    this.#checkHistory()
  }

  #apply(index: number, body: EntryBody, sent: readonly Submitted[]): void {
    const before = this.#replicated.state

    const { outcomes } = this.#replicated.apply(index, body, one)
    assert.equal(outcomes.map(describe), this.#naive.apply(index, body, sent), this.#where)
    assert.equal(plain(this.#replicated.state), plainNaive(this.#naive.state), this.#where)

    this.#checkChanges(before)
    // No process has incarnation 99, so none of the commands are the follower's own.
    this.#follower.apply(index, body, incarnation(99))
    assert.is(this.#follower.digest(), this.#replicated.digest(), this.#where)

    this.#copies[index] = plainNaive(this.#naive.state)
    this.#checkRecords(outcomes, sent)

    for (const { type } of outcomes) {
      if (type === 'result') counts.results += 1
      else if (type === 'failed') counts.failures += 1
      else counts.rejections += 1
    }

    counts.entriesMax = Math.max(counts.entriesMax, this.#replicated.state.left.size)
  }

  /**
   * Checks `changesSince` with the table from before the entry, and with the follower's table. The follower
   * has not applied the entry yet. Its table shares no tree nodes with the new one, so `changesSince` must
   * compare all entries.
   */
  #checkChanges(before: ReadonlyState<State>): void {
    const { left } = this.#replicated.state
    for (const earlier of [before.left, this.#follower.state.left]) {
      const changes = left.changesSince(earlier)
      assert.equal(changes, differences(new Map(earlier), new Map(left)), this.#where)
      counts.changes += changes.length
    }
  }

  #keepStateOrSnapshot(index: number, body: EntryBody): void {
    if (this.#choose(8) === 0) {
      this.#kept.push({ state: this.#replicated.state, before: plain(this.#replicated.state) })
    }

    if (this.#capture === null) this.#startSnapshot()
    else this.#continueSnapshot(this.#capture, index, body)
  }

  #startSnapshot(): void {
    if (this.#choose(3) > 0) return

    const encoder = this.#replicated.captureSnapshot()
    const whole = this.#choose(2) === 0 ? this.#replicated.snapshot() : new Uint8Array(0)
    this.#capture = { encoder, whole, decoder: new ChunkDecoder(), chunks: [], since: [] }
  }

  #continueSnapshot(capture: Capture, index: number, body: EntryBody): void {
    const { encoder, whole, decoder, chunks, since } = capture
    since.push([index, body])

    for (let remaining = 1 + this.#choose(4); remaining > 0; remaining--) {
      const { bytes, isLast } = encoder.next(1 + this.#choose(1500))
      chunks.push(bytes)
      decoder.add(bytes)
      if (!isLast) continue

      if (whole.length > 0) assert.ok(Buffer.concat(chunks).equals(whole), this.#where)

      this.#restoreFollower(decoder, since)
      this.#capture = null
      return
    }
  }

  #checkRecords(outcomes: readonly CommandOutcome[], sent: readonly Submitted[]): void {
    const [entry] = this.#history.entries()
    if (sent.length === 0 || entry === undefined) return

    const records = entry.records.filter(({ kind }) => kind === 'command')
    assert.equal(
      records.map(({ name, input, outcome }) => [name, input, outcome.status]),
      sent.map(([name, input], index) => [name, input, outcomes[index]?.type.replace('result', 'done')]),
      this.#where,
    )
  }

  #checkHistory(): void {
    const { first, last } = this.#history

    for (let index = first; index <= last; index++) {
      assert.equal(
        plain(this.#history.at(index) as State),
        this.#copies[index],
        `${this.#where}, at ${index}`,
      )
    }
    for (const index of [first - 1, last + 1]) assert.is(this.#history.at(index), undefined, this.#where)

    counts.historic += last - first
  }

  /** Replaces the follower by one that is restored from the snapshot, and applies the later entries to it. */
  #restoreFollower(decoder: Capture['decoder'], since: Capture['since']): void {
    this.#checkHistory()
    this.#follower = new ReplicatedState<ReadonlyState<State>>(machine, { history: this.#historyLog })
    this.#follower.restoreFrom(decoder)
    assert.is(this.#history.first, this.#follower.index, this.#where)

    for (const [index, body] of since) this.#follower.apply(index, body, incarnation(99))
    assert.is(this.#follower.digest(), this.#replicated.digest(), this.#where)
    assert.equal(plain(this.#follower.state), plain(this.#replicated.state), this.#where)

    counts.restored += 1
  }
}

test('random logs with tables have the same effects on replicas and on a naive model', () => {
  const seeds = onlySeed === undefined ? Array.from({ length: runs }, (_, seed) => seed) : [Number(onlySeed)]
  for (const seed of seeds) new Run(seed).play()
})

test('the random logs contained every kind of outcome', () => {
  if (onlySeed !== undefined) return

  assert.ok(counts.results > 100 * runs && counts.rejections > 50 * runs, JSON.stringify(counts))
  assert.ok(
    counts.changes > 500 * runs &&
      counts.restored > 2 * runs &&
      counts.failures > 2 * runs &&
      counts.historic > 20 * runs &&
      counts.entriesMax > 300,
    JSON.stringify(counts),
  )
})

test.run()
