// Tests of `History`: what it records about each entry, and how many entries it keeps.

import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { combine } from '../define/combine.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { Machine, StateOf } from '../define/machine.ts'
import type { EffectOutcome } from '../effects/effects.ts'
import { commands, process, type Submitted, tick, view } from '../machine.test-support.ts'
import type { MembershipChange } from '../state/sessions.ts'
import { Table } from '../tables/table.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { History, type HistoryRecord } from './history.ts'
import { defaultHistoryLimits, type HistoryLimits, HistoryLog } from './history-log.ts'
import { MachineView } from './machine-view.ts'

const firstShop = defineMachine({
  name: 'shop',
  version: 1,
  initial: () => ({ stock: new Table<number | string>(), note: '' }),
  timers: {
    expire(state, item: string) {
      if (item === 'glue') throw new Error('it sticks')
      state.stock.delete(item)
    },
  },
  effects: {
    order: {
      done(state, item: string, outcome: EffectOutcome<number>) {
        if (outcome.status === 'done') state.stock.set(item, outcome.result)
      },
    },
  },
  reducers: {
    put(state, { item, count }: { item: string; count: number | string }) {
      if (Number(count) < 0) throw new Rejection('negative', 'Count up', { count })
      state.stock.set(item, count)
      return { size: state.stock.size }
    },
    write(state, note: string) {
      state.note = note
    },
    touch(state, item: string) {
      state.stock.update(item, (count) => `${count}!`)
    },
    read: ({ note }) => note,
    expire(_state, items: readonly string[], { schedule }) {
      for (const item of items) schedule(item, { afterMs: 10 }, 'expire', item)
    },
    order: (_state, item: string, { start }) => start(item, 'order', item),
    crash() {
      throw new TypeError('a bug')
    },
  },
  onMembership(_state, { members }) {
    if (members.length === 2) throw new Error('two is a crowd')
  },
})
const shop = defineMachine({ ...firstShop.definition, version: 2, previous: firstShop })

/** A replicated state with a history, to which process 1 sends commands. */
class RecordingGroup<M extends Machine> extends TestGroup {
  readonly log: HistoryLog
  readonly history: History<StateOf<M>>
  timeMs = 1000

  constructor(machine: M, limits: Partial<HistoryLimits> = {}) {
    const log = new HistoryLog({ ...defaultHistoryLimits, ...limits }, 'parts' in machine)
    super(machine, { history: log })
    this.log = log
    this.history = new History(log, new MachineView(machine))
    this.apply(view({ participants: [process(1)] }))
  }

  submit(...sent: readonly Submitted[]): void {
    this.applyCommands(sent, { timeMs: this.timeMs })
  }

  /** Records of the last entry. */
  get records(): readonly HistoryRecord[] {
    return [...this.history.entries()][0]?.records ?? []
  }

  get indexes(): number[] {
    return [...this.history.entries()].map(({ index }) => index)
  }
}

const summarize = (records: readonly HistoryRecord[]): unknown[] =>
  records.map(({ kind, name, input, outcome }) => [kind, name, input, outcome])

test('the record of a command has its input, the process that submitted it, and its outcome', () => {
  const group = new RecordingGroup(shop)

  group.submit(
    ['put', { item: 'nail', count: 5 }],
    ['put', { item: 'nail', count: -1 }],
    ['crash'],
    ['write', 'hello'],
  )

  const data = { count: -1 }
  equal(summarize(group.records), [
    ['command', 'put', { item: 'nail', count: 5 }, { status: 'done', result: { size: 1 } }],
    [
      'command',
      'put',
      { item: 'nail', count: -1 },
      { status: 'rejected', code: 'negative', message: 'Count up', data },
    ],
    ['command', 'crash', undefined, { status: 'failed', error: 'a bug' }],
    ['command', 'write', 'hello', { status: 'done', result: undefined }],
  ])

  const { nodeid, pid, incarnation } = process(1)
  for (const { origin, part } of group.records) equal([origin, part], [{ nodeid, pid, incarnation }, null])
})

test('commands are copied, so that the message or file that contained them does not stay in memory', () => {
  const group = new RecordingGroup(shop)
  const body = commands([['write', 'hello']])

  group.apply(body)
  body.commands.fill(0)

  is(group.records[0]?.input, 'hello')
})

test('commands that fill their message are not copied', () => {
  const group = new RecordingGroup(shop)
  const body = commands([['write', 'x'.repeat(100_000)]])

  group.apply(body)
  body.commands.set(Buffer.from('y'), 1000)

  ok(String(group.records[0]?.input).includes('y'))
})

test('fired timers and effect outcomes are recorded, but built-in commands are not', () => {
  const group = new RecordingGroup(shop)

  group.submit(['expire', ['nail', 'glue']], ['order', 'paint'])
  group.apply(tick(group.timeMs + 20))
  equal(summarize(group.records), [
    ['timer', 'expire', 'nail', { status: 'done', result: undefined }],
    ['timer', 'expire', 'glue', { status: 'failed', error: 'it sticks' }],
  ])

  const last = group.replicated.index
  group.submit([
    '$offer',
    { leaseMs: 1000, effects: { order: { concurrency: 1, attemptsIfLost: 1 } }, labels: new Set() },
  ])
  is(group.indexes[0], last)
  is(group.history.last, last + 1)

  const token = group.replicated.effects.get('paint')?.token
  const outcome = { status: 'done', result: 3 }
  group.submit(['$settle', { key: 'paint', token, outcome, retryAfterMs: null }])
  equal(summarize(group.records), [
    ['effect', 'order', ['paint', outcome], { status: 'done', result: undefined }],
  ])
  is(group.history.at(group.history.last)?.stock.get('paint'), 3)
})

test('a timer that another one cancels in the same entry is not recorded', () => {
  const group = new RecordingGroup(
    defineMachine({
      name: 'race',
      version: 1,
      initial: () => ({}),
      timers: { win: (_, other: string, { cancel }) => cancel(other) },
      reducers: {
        race(_, __, { schedule }) {
          schedule('a', { afterMs: 1 }, 'win', 'b')
          schedule('b', { afterMs: 1 }, 'win', 'a')
        },
      },
    }),
  )

  group.submit(['race'])
  group.apply(tick(group.timeMs + 20))

  equal(
    group.records.map(({ input }) => input),
    ['b'],
  )
})

test('membership changes and upgrades are recorded', () => {
  const group = new RecordingGroup(shop)

  const [first] = group.records
  equal([...group.history.entries()].at(-1)?.records, [])
  is(first?.kind, 'membership')
  equal(first?.outcome, { status: 'done', result: undefined })

  group.apply(view({ participants: [process(1), process(2)], version: 2 }))
  const [upgrade, membership] = group.records as [HistoryRecord, HistoryRecord]
  equal(summarize([upgrade]), [
    ['upgrade', 'migrate', { from: 1, to: 2 }, { status: 'done', result: undefined }],
  ])
  is((membership.input as MembershipChange).joined[0]?.nodeid, 2)
  equal(membership.outcome, { status: 'failed', error: 'two is a crowd' })
})

test('a part of a combined machine has its own records and states', () => {
  const counter = defineMachine({
    name: 'counter',
    version: 1,
    initial: () => ({ value: 0 }),
    reducers: { add: (state, by: number) => (state.value += by) },
    onMembership() {},
  })

  const all = combine({ name: 'all', version: 1, parts: { shop, counter } })
  const group = new RecordingGroup(all)

  group.submit(['counter/add', 2], ['shop/write', 'hello'])
  equal(
    group.records.map(({ part, name }) => [part, name]),
    [
      ['counter', 'add'],
      ['shop', 'write'],
    ],
  )

  const counterHistory = new History(group.log, new MachineView(all, counter, 'counter'))
  const [entry] = counterHistory.entries()
  equal(entry?.state, { value: 2 })
  equal(
    entry?.records.map(({ name }) => name),
    ['add'],
  )

  group.apply(view({ participants: [process(1), process(2)] }))
  const [membership] = [...counterHistory.entries()][0]?.records ?? []
  equal([membership?.kind, membership?.part], ['membership', null])
  equal(membership?.outcome, { status: 'failed', error: 'two is a crowd' })
})

test('`changes` returns the entries that changed a value, newest first', async () => {
  const group = new RecordingGroup(shop)

  for (const count of [1, 2]) {
    group.submit(['put', { item: 'nail', count }])
    group.submit(['put', { item: 'glue', count }])
  }

  const collectChanges = async (from?: number): Promise<unknown[]> => {
    const changes: unknown[] = []
    for await (const { entry, before, after } of group.history.changes(
      ({ stock }) => stock.get('nail'),
      from,
    )) {
      changes.push([entry.index, before, after])
    }

    return changes
  }

  equal(await collectChanges(), [
    [4, 1, 2],
    [2, undefined, 1],
  ])
  equal(await collectChanges(4), [[2, undefined, 1]])
})

test('only the last entries are kept, and `at` also returns the state after an entry that did nothing', () => {
  const group = new RecordingGroup(shop, { entriesMax: 8 })

  for (let count = 1; count <= 20; count++) {
    group.submit(['put', { item: 'nail', count }])
    group.apply(tick(group.timeMs))
  }

  // Entry 1 is the view. Put number N is entry 2N, and the ticks in between are not recorded.
  equal(group.indexes, [40, 38, 36, 34, 32, 30, 28, 26])
  equal([group.history.first, group.history.last], [26, 41])

  const nails = [25, 26, 27, 28, 41, 42].map((index) => group.history.at(index)?.stock.get('nail'))
  equal(nails, [undefined, 13, 13, 14, 20, undefined])
})

test('a result can be a Set with an object that cannot be converted to a string', () => {
  const give = () => new Set([{ toString: 'text' }])
  const group = new RecordingGroup(
    defineMachine({ name: 'odd', version: 1, initial: () => ({}), reducers: { give } }),
  )

  group.submit(['give'])

  equal(summarize(group.records), [['command', 'give', undefined, { status: 'done', result: give() }]])
})

/**
 * Returns how many of 100 equal commands a history of 200 kB keeps. First stores `text` as the stock of
 * 'nail' and as the note, so that `touch` changes it and `read` returns it.
 */
function countRetained(text: string, ...sent: Submitted): number {
  const group = new RecordingGroup(shop, { bytesMax: 200_000 })
  group.submit(['put', { item: 'nail', count: text }], ['write', text])
  for (let count = 1; count <= 100; count++) group.submit(sent)
  return group.indexes.length
}

test('large inputs, results and state changes shorten the history', () => {
  const small = 'x'
  const large = 'x'.repeat(20_000)

  const keptSmall = countRetained(small, 'touch', 'nail')
  ok(keptSmall > 30 && keptSmall < 100, `${keptSmall} small commands`)

  for (const [name, input] of [['touch', 'nail'], ['read'], ['write', large]] as const) {
    const keptLarge = countRetained(large, name, input)
    ok(keptLarge > 4 && keptLarge < 12, `${keptLarge} times ${name}`)
  }

  // The newest entry is kept even if it exceeds the limit on its own.
  is(countRetained('x'.repeat(300_000), 'touch', 'nail'), 1)
})

test.run()
