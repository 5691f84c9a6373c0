import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { joinChanges, KnownEntries, UnreadChanges } from './changes.ts'
import { createChange } from './cmap/change.test-support.ts'
import type { CmapChange } from './cmap/handle.ts'
import { type CmapValue, makeValue } from './cmap/values.ts'
import type { CmapChanges, CmapDifference, CmapEntry } from './config-map.ts'

const value = (number: number | undefined): CmapValue | undefined =>
  number === undefined ? undefined : makeValue('uint32', number)
const entry = (key: string, number: number): CmapEntry => ({ key, ...makeValue('uint32', number) })
const number = (found: CmapValue | undefined): unknown => found?.value

/** Returns a change of `key` from `before` to `after`. `undefined` means that the key does not exist. */
function change(before: number | undefined, after: number | undefined, key = 'k'): CmapChange {
  return createChange(key, value(before), value(after))
}

const shown = (differences: CmapDifference[]): unknown[] =>
  differences.map(({ key, oldValue, value }) => [key, number(oldValue), number(value)])

/** Returns known entries that have all been reported. */
function settled(...entries: CmapEntry[]): KnownEntries {
  const known = new KnownEntries()
  known.setEntries(entries)
  known.flush()
  return known
}

test('several changes of a key become one difference, from the reported value to the newest one', () => {
  const known = settled(entry('k', 1), entry('b', 1))

  for (const each of [change(1, 2), change(2, 3), change(1, undefined, 'b'), change(undefined, 7, 'a')]) {
    known.record(each)
  }

  equal(shown(known.flush()), [
    ['a', undefined, 7],
    ['b', 1, undefined],
    ['k', 1, 3],
  ])
  equal(known.flush(), [])
  equal(
    known.entries.map(({ key, value }) => [key, value]),
    [
      ['a', 7],
      ['k', 3],
    ],
  )
})

test('a key that returns to its reported value has no difference', () => {
  const known = settled(entry('k', 1))

  for (const each of [change(1, undefined), change(undefined, 2), change(2, 1)]) known.record(each)

  equal(known.flush(), [])
})

test('a change that arrived before the entries were read does not replace the value that was read', () => {
  for (const chain of [
    [change(1, 2), change(2, 3)],
    [change(3, undefined), change(undefined, 3)],
  ]) {
    const known = new KnownEntries()

    for (const each of chain) known.record(each)
    known.setEntries([entry('k', 3)])
    known.flush()

    equal(number(known.entries[0]), 3)
  }
})

/** Adds the changes one by one. Returns what is reported after each. */
const takeEach = (known: KnownEntries, changes: CmapChange[]): unknown[] =>
  changes.flatMap((each) => {
    known.record(each)
    return shown(known.flush())
  })

test('only changes that were made after the entries were read are reported', () => {
  const changes = [change(1, 2), change(2, 3), change(3, 4)]

  equal(takeEach(settled(entry('k', 3)), changes), [['k', 3, 4]])

  const gone = [change(1, undefined), change(undefined, 5)]
  equal(takeEach(settled(), gone), [['k', undefined, 5]])
})

test('the reported changes lead from the value that was read to the newest value, without a gap', () => {
  const values = [undefined, 1, 2, 1, undefined, 3, 1, 4]
  const changes = values.slice(1).map((after, i) => change(values[i], after))
  const steps = changes.map((each) => ['k', number(each.oldValue), number(each.value)])

  for (let read = 0; read < values.length; read++) {
    for (let held = 0; held <= read; held++) {
      const known = new KnownEntries()

      for (const each of changes.slice(0, held)) known.record(each)
      known.setEntries(values[read] === undefined ? [] : [entry('k', values[read] as number)])
      known.flush()

      const first = number(known.entries[0])
      const reported = takeEach(known, changes.slice(held))
      equal(reported, steps.slice(steps.length - reported.length), `${read} changes read, ${held} received`)
      equal(reported.length === 0 ? 4 : steps[steps.length - reported.length]?.[1], first)
    }
  }
})

test('after an interruption, the new entries are compared with the reported ones', () => {
  const known = settled(entry('a', 1), entry('b', 1), entry('c', 1))

  known.record(change(1, 9, 'a'))
  known.interrupt()
  known.record(change(undefined, 5, 'd'))
  equal(known.flush(), [])

  known.setEntries([entry('a', 1), entry('b', 2)])
  equal(shown(known.flush()), [
    ['b', 1, 2],
    ['c', 1, undefined],
    ['d', undefined, 5],
  ])
})

test('a number that Corosync increments in place is reported, although the change has no old value', () => {
  const known = settled(entry('k', 1))

  known.record({ event: 'MODIFY', key: 'k', value: value(2), oldValue: undefined })

  equal(shown(known.flush()), [['k', 1, 2]])
})

test('a change of the statistics is reported, although Corosync sends equal old and new values', () => {
  const known = settled(entry('k', 1), entry('gone', 1))

  known.record({ event: 'MODIFY', key: 'k', value: value(5), oldValue: value(5) })
  known.record({ event: 'ADD', key: 'new', value: value(3), oldValue: value(3) })
  known.record({ event: 'DELETE', key: 'gone', value: value(4), oldValue: value(4) })

  equal(shown(known.flush()), [
    ['gone', 1, undefined],
    ['k', 1, 5],
    ['new', undefined, 3],
  ])
})

test('a value has changed if its type or its content differs', () => {
  const bytes = (...all: number[]): CmapValue => makeValue('binary', Uint8Array.from(all))
  const cases = [
    [undefined, undefined, true],
    [undefined, value(0), false],
    [makeValue('uint8', 1), makeValue('uint16', 1), false],
    [bytes(1, 2), bytes(1, 2), true],
    [bytes(1, 2), bytes(1, 3), false],
    [makeValue('double', Number.NaN), makeValue('double', Number.NaN), true],
  ] as const

  const entries = (found: CmapValue | undefined): CmapEntry[] =>
    found === undefined ? [] : [{ key: 'k', ...found }]

  for (const [one, other, same] of cases) {
    const known = settled(...entries(one))
    known.setEntries(entries(other))
    is(known.flush().length === 0, same)
  }
})

function set(key: string, before?: number, after?: number, cause: CmapChanges['cause'] = 'set'): CmapChanges {
  return { cause, differences: [{ key, value: value(after), oldValue: value(before) }] }
}

const shownSet = (changes: CmapChanges | undefined): unknown =>
  changes && [
    changes.cause,
    ...changes.differences.map(({ key, oldValue, value }) => `${key} ${oldValue?.value} ${value?.value}`),
  ]

async function read(unread: UnreadChanges, count: number): Promise<unknown[]> {
  const all: unknown[] = []
  const reader = unread.read()
  for (let i = 0; i < count; i++) all.push(shownSet((await reader.next()).value))
  return all
}

test('changes are read in order, whether the reader waits for them or not', async () => {
  const unread = new UnreadChanges(5)

  unread.push(set('a', 1, 2))
  const all = read(unread, 3)
  await null
  unread.push(set('a', 2, 3))
  unread.push(set('b', undefined, 1))

  equal(await all, [
    ['set', 'a 1 2'],
    ['set', 'a 2 3'],
    ['set', 'b undefined 1'],
  ])
})

test('too many unread sets of changes are joined into one, and later sets follow it', async () => {
  const unread = new UnreadChanges(2)

  for (const each of [set('a', 1, 2), set('b', 1, undefined), set('a', 2, 3), set('a', 3, 4)]) {
    unread.push(each)
  }

  equal(await read(unread, 2), [
    ['set', 'a 1 3', 'b 1 undefined'],
    ['set', 'a 3 4'],
  ])
})

test('joined changes that cancel each other out leave nothing to read', async () => {
  const unread = new UnreadChanges(1)

  unread.push(set('a', 1, 2))
  unread.push(set('a', 2, 1))
  const next = read(unread, 1)
  unread.push(set('b', 1, 2))

  equal(await next, [['set', 'b 1 2']])
})

test('joined changes have their most general cause: `reconnect`, otherwise `reload`, otherwise `set`', () => {
  const causes = ['set', 'reload', 'reconnect'] as const
  for (const [first, strongest] of causes.entries()) {
    const all = causes.slice(0, first + 1).map((cause) => set('a', first, first + 1, cause))
    is(joinChanges(all).cause, strongest)
  }
})

test('the end of the iteration reaches all readers, and unread changes are dropped', async () => {
  const unread = new UnreadChanges(5)
  const reader = unread.read()
  const waiting = [reader.next(), reader.next()]

  unread.end()
  unread.push(set('a', 1, 2))
  for (const each of [...waiting, reader.next()]) equal(await each, { done: true, value: undefined })

  const other = new UnreadChanges(5)
  other.push(set('a', 1, 2))
  other.end()
  is((await other.read().next()).done, true)
})

test('an error is thrown by one call of next, and ends the iteration', async () => {
  for (const early of [true, false]) {
    const unread = new UnreadChanges(5)
    const reader = unread.read()
    const first = early ? reader.next() : undefined

    unread.end(new Error('failed'))

    is(await (first ?? reader.next()).catch(({ message }) => message), 'failed')
    is((await reader.next()).done, true)
  }
})

test.run()
