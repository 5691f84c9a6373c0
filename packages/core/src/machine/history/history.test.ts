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
class Recorded<M extends Machine> extends TestGroup {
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

const described = (records: readonly HistoryRecord[]): unknown[] =>
  records.map(({ kind, name, input, outcome }) => [kind, name, input, outcome])

test('the record of a command has its input, the process that submitted it, and its outcome', () => {
  const recorded = new Recorded(shop)

  recorded.submit(
    ['put', { item: 'nail', count: 5 }],
    ['put', { item: 'nail', count: -1 }],
    ['crash'],
    ['write', 'hello'],
  )

  const data = { count: -1 }
  equal(described(recorded.records), [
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
  for (const { origin, part } of recorded.records) equal([origin, part], [{ nodeid, pid, incarnation }, null])
})

test('commands are copied, so that the message or file that contained them does not stay in memory', () => {
  const recorded = new Recorded(shop)
  const body = commands([['write', 'hello']])

  recorded.apply(body)
  body.commands.fill(0)

  is(recorded.records[0]?.input, 'hello')
})

test('timers that ran and outcomes of effects are recorded, but commands of Quorate itself are not', () => {
  const recorded = new Recorded(shop)

  recorded.submit(['expire', ['nail', 'glue']], ['order', 'paint'])
  recorded.apply(tick(recorded.timeMs + 20))
  equal(described(recorded.records), [
    ['timer', 'expire', 'nail', { status: 'done', result: undefined }],
    ['timer', 'expire', 'glue', { status: 'failed', error: 'it sticks' }],
  ])

  const last = recorded.replicated.index
  recorded.submit([
    '$offer',
    { leaseMs: 1000, effects: { order: { concurrency: 1, attemptsIfLost: 1 } }, labels: new Set() },
  ])
  is(recorded.indexes[0], last)
  is(recorded.history.last, last + 1)

  const token = recorded.replicated.effects.get('paint')?.token
  const outcome = { status: 'done', result: 3 }
  recorded.submit(['$settle', { key: 'paint', token, outcome, retryAfterMs: null }])
  equal(described(recorded.records), [
    ['effect', 'order', ['paint', outcome], { status: 'done', result: undefined }],
  ])
  is(recorded.history.at(recorded.history.last)?.stock.get('paint'), 3)
})

test('a timer that another one cancels in the same entry is not recorded', () => {
  const recorded = new Recorded(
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

  recorded.submit(['race'])
  recorded.apply(tick(recorded.timeMs + 20))

  equal(
    recorded.records.map(({ input }) => input),
    ['b'],
  )
})

test('membership changes and upgrades are recorded', () => {
  const recorded = new Recorded(shop)

  const [first] = recorded.records
  equal([...recorded.history.entries()].at(-1)?.records, [])
  is(first?.kind, 'membership')
  equal(first?.outcome, { status: 'done', result: undefined })

  recorded.apply(view({ participants: [process(1), process(2)], version: 2 }))
  const [upgrade, membership] = recorded.records as [HistoryRecord, HistoryRecord]
  equal(described([upgrade]), [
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
  const recorded = new Recorded(all)

  recorded.submit(['counter/add', 2], ['shop/write', 'hello'])
  equal(
    recorded.records.map(({ part, name }) => [part, name]),
    [
      ['counter', 'add'],
      ['shop', 'write'],
    ],
  )

  const ofCounter = new History(recorded.log, new MachineView(all, counter, 'counter'))
  const [entry] = ofCounter.entries()
  equal(entry?.state, { value: 2 })
  equal(
    entry?.records.map(({ name }) => name),
    ['add'],
  )

  recorded.apply(view({ participants: [process(1), process(2)] }))
  const [membership] = [...ofCounter.entries()][0]?.records ?? []
  equal([membership?.kind, membership?.part], ['membership', null])
  equal(membership?.outcome, { status: 'failed', error: 'two is a crowd' })
})

test('`changes` returns the entries that changed a value, the newest first', async () => {
  const recorded = new Recorded(shop)

  for (const count of [1, 2]) {
    recorded.submit(['put', { item: 'nail', count }])
    recorded.submit(['put', { item: 'glue', count }])
  }

  const found = async (from?: number): Promise<unknown[]> => {
    const changes: unknown[] = []
    for await (const { entry, before, after } of recorded.history.changes(
      ({ stock }) => stock.get('nail'),
      from,
    )) {
      changes.push([entry.index, before, after])
    }

    return changes
  }

  equal(await found(), [
    [4, 1, 2],
    [2, undefined, 1],
  ])
  equal(await found(4), [[2, undefined, 1]])
})

test('only the last entries are kept, and `at` also returns the state after an entry that did nothing', () => {
  const recorded = new Recorded(shop, { entriesMax: 8 })

  for (let count = 1; count <= 20; count++) {
    recorded.submit(['put', { item: 'nail', count }])
    recorded.apply(tick(recorded.timeMs))
  }

  equal(recorded.indexes, [40, 38, 36, 34, 32, 30, 28, 26])
  equal([recorded.history.first, recorded.history.last], [26, 41])

  const nails = [25, 26, 27, 28, 41, 42].map((index) => recorded.history.at(index)?.stock.get('nail'))
  equal(nails, [undefined, 13, 13, 14, 20, undefined])
})

test('a result can be a Set with an object that cannot be converted to a string', () => {
  const give = () => new Set([{ toString: 'text' }])
  const recorded = new Recorded(
    defineMachine({ name: 'odd', version: 1, initial: () => ({}), reducers: { give } }),
  )

  recorded.submit(['give'])

  equal(described(recorded.records), [['command', 'give', undefined, { status: 'done', result: give() }]])
})

/**
 * Returns how many of 100 equal commands a history of 200 kB keeps. First stores `text` as the stock of
 * 'nail' and as the note, so that `touch` changes it and `read` returns it.
 */
function keptOf(text: string, ...sent: Submitted): number {
  const recorded = new Recorded(shop, { bytesMax: 200_000 })
  recorded.submit(['put', { item: 'nail', count: text }], ['write', text])
  for (let count = 1; count <= 100; count++) recorded.submit(sent)
  return recorded.indexes.length
}

test('large inputs, results and changes of the state shorten the history', () => {
  const small = 'x'
  const large = 'x'.repeat(20_000)

  const kept = keptOf(small, 'touch', 'nail')
  ok(kept > 30 && kept < 100, `${kept} small commands`)

  for (const [name, input] of [['touch', 'nail'], ['read'], ['write', large]] as const) {
    const few = keptOf(large, name, input)
    ok(few > 4 && few < 12, `${few} times ${name}`)
  }

  is(keptOf('x'.repeat(300_000), 'touch', 'nail'), 1)
})

test.run()
