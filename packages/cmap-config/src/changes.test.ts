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
const unwrap = (stored: CmapValue | undefined): unknown => stored?.value

/** Returns a change of `key` from `before` to `after`. `undefined` means that the key does not exist. */
function change(before: number | undefined, after: number | undefined, key = 'k'): CmapChange {
  return createChange(key, value(before), value(after))
}

const summarize = (differences: CmapDifference[]): unknown[] =>
  differences.map(({ key, oldValue, value }) => [key, unwrap(oldValue), unwrap(value)])

/** Returns known entries that have all been reported. */
function createSettled(...entries: CmapEntry[]): KnownEntries {
  const known = new KnownEntries()
  known.setEntries(entries)
  known.flush()
  return known
}

test('several changes of a key become one difference, from the reported value to the newest one', () => {
  const known = createSettled(entry('k', 1), entry('b', 1))

  for (const update of [change(1, 2), change(2, 3), change(1, undefined, 'b'), change(undefined, 7, 'a')]) {
    known.record(update)
  }

  equal(summarize(known.flush()), [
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
  const known = createSettled(entry('k', 1))

  for (const update of [change(1, undefined), change(undefined, 2), change(2, 1)]) known.record(update)

  equal(known.flush(), [])
})

test('a change that arrived before the entries were read does not replace the value that was read', () => {
  for (const chain of [
    [change(1, 2), change(2, 3)],
    [change(3, undefined), change(undefined, 3)],
  ]) {
    const known = new KnownEntries()

    for (const update of chain) known.record(update)
    known.setEntries([entry('k', 3)])
    known.flush()

    equal(unwrap(known.entries[0]), 3)
  }
})

/** Records the changes one by one, and returns the differences that each flush reports. */
const recordAndFlush = (known: KnownEntries, changes: CmapChange[]): unknown[] =>
  changes.flatMap((update) => {
    known.record(update)
    return summarize(known.flush())
  })

test('only changes that were made after the entries were read are reported', () => {
  const changes = [change(1, 2), change(2, 3), change(3, 4)]
  equal(recordAndFlush(createSettled(entry('k', 3)), changes), [['k', 3, 4]])

  const gone = [change(1, undefined), change(undefined, 5)]
  equal(recordAndFlush(createSettled(), gone), [['k', undefined, 5]])
})

test('the reported changes lead from the value that was read to the newest value, without a gap', () => {
  const values = [undefined, 1, 2, 1, undefined, 3, 1, 4]
  const changes = values.slice(1).map((after, i) => change(values[i], after))
  const steps = changes.map((update) => ['k', unwrap(update.oldValue), unwrap(update.value)])

  // The entries that were read include the first `readCount` changes, but only `receivedCount` of these were
  // notified before the read.
  for (let readCount = 0; readCount < values.length; readCount++) {
    for (let receivedCount = 0; receivedCount <= readCount; receivedCount++) {
      const known = new KnownEntries()

      for (const update of changes.slice(0, receivedCount)) known.record(update)
      known.setEntries(values[readCount] === undefined ? [] : [entry('k', values[readCount] as number)])
      known.flush()

      const initialValue = unwrap(known.entries[0])
      const reported = recordAndFlush(known, changes.slice(receivedCount))
      equal(
        reported,
        steps.slice(steps.length - reported.length),
        `${readCount} changes read, ${receivedCount} received`,
      )
      // The first report starts from the initial value. Without a report, that value must already be the
      // newest one, 4.
      equal(reported.length === 0 ? 4 : steps[steps.length - reported.length]?.[1], initialValue)
    }
  }
})

test('after an interruption, the new entries are compared with the reported ones', () => {
  const known = createSettled(entry('a', 1), entry('b', 1), entry('c', 1))

  known.record(change(1, 9, 'a'))
  known.interrupt()
  known.record(change(undefined, 5, 'd'))
  equal(known.flush(), [])

  known.setEntries([entry('a', 1), entry('b', 2)])
  equal(summarize(known.flush()), [
    ['b', 1, 2],
    ['c', 1, undefined],
    ['d', undefined, 5],
  ])
})

test('a number that Corosync increments in place is reported, although the change has no old value', () => {
  const known = createSettled(entry('k', 1))

  known.record({ event: 'MODIFY', key: 'k', value: value(2), oldValue: undefined })

  equal(summarize(known.flush()), [['k', 1, 2]])
})

test('a change of the statistics is reported, although Corosync sends equal old and new values', () => {
  const known = createSettled(entry('k', 1), entry('gone', 1))

  known.record({ event: 'MODIFY', key: 'k', value: value(5), oldValue: value(5) })
  known.record({ event: 'ADD', key: 'new', value: value(3), oldValue: value(3) })
  known.record({ event: 'DELETE', key: 'gone', value: value(4), oldValue: value(4) })

  equal(summarize(known.flush()), [
    ['gone', 1, undefined],
    ['k', 1, 5],
    ['new', undefined, 3],
  ])
})

test('a value has changed if its type or its content differs', () => {
  const bytes = (...octets: number[]): CmapValue => makeValue('binary', Uint8Array.from(octets))
  const cases = [
    [undefined, undefined, true],
    [undefined, value(0), false],
    [makeValue('uint8', 1), makeValue('uint16', 1), false],
    [bytes(1, 2), bytes(1, 2), true],
    [bytes(1, 2), bytes(1, 3), false],
    [makeValue('double', Number.NaN), makeValue('double', Number.NaN), true],
  ] as const

  const entries = (stored: CmapValue | undefined): CmapEntry[] =>
    stored === undefined ? [] : [{ key: 'k', ...stored }]

  for (const [before, after, isSame] of cases) {
    const known = createSettled(...entries(before))
    known.setEntries(entries(after))
    is(known.flush().length === 0, isSame)
  }
})

// UnreadChanges. Its argument is the number of unread sets above which it joins them.

function changeSet(
  key: string,
  before?: number,
  after?: number,
  cause: CmapChanges['cause'] = 'set',
): CmapChanges {
  return { cause, differences: [{ key, value: value(after), oldValue: value(before) }] }
}

/** Returns the cause, followed by 'KEY OLD NEW' for each difference. A missing value reads 'undefined'. */
const summarizeSet = (changes: CmapChanges | undefined): unknown =>
  changes && [
    changes.cause,
    ...changes.differences.map(({ key, oldValue, value }) => `${key} ${oldValue?.value} ${value?.value}`),
  ]

async function read(unread: UnreadChanges, count: number): Promise<unknown[]> {
  const summaries: unknown[] = []
  const reader = unread.read()
  for (let i = 0; i < count; i++) summaries.push(summarizeSet((await reader.next()).value))
  return summaries
}

test('changes are read in order, whether the reader waits for them or not', async () => {
  const unread = new UnreadChanges(5)

  unread.push(changeSet('a', 1, 2))
  const reading = read(unread, 3)
  await null
  unread.push(changeSet('a', 2, 3))
  unread.push(changeSet('b', undefined, 1))

  equal(await reading, [
    ['set', 'a 1 2'],
    ['set', 'a 2 3'],
    ['set', 'b undefined 1'],
  ])
})

test('too many unread sets of changes are joined into one, and later sets follow it', async () => {
  const unread = new UnreadChanges(2)

  for (const changes of [
    changeSet('a', 1, 2),
    changeSet('b', 1, undefined),
    changeSet('a', 2, 3),
    changeSet('a', 3, 4),
  ]) {
    unread.push(changes)
  }

  equal(await read(unread, 2), [
    ['set', 'a 1 3', 'b 1 undefined'],
    ['set', 'a 3 4'],
  ])
})

test('joined changes that cancel each other out leave nothing to read', async () => {
  const unread = new UnreadChanges(1)

  unread.push(changeSet('a', 1, 2))
  unread.push(changeSet('a', 2, 1))
  const next = read(unread, 1)
  unread.push(changeSet('b', 1, 2))

  equal(await next, [['set', 'b 1 2']])
})

test('joined changes have their most general cause: `reconnect`, otherwise `reload`, otherwise `set`', () => {
  const causes = ['set', 'reload', 'reconnect'] as const
  for (const [index, strongest] of causes.entries()) {
    const changeSets = causes.slice(0, index + 1).map((cause) => changeSet('a', index, index + 1, cause))
    is(joinChanges(changeSets).cause, strongest)
  }
})

test('`end` completes the iteration for all readers, and drops unread changes', async () => {
  const unread = new UnreadChanges(5)
  const reader = unread.read()
  const waiting = [reader.next(), reader.next()]

  unread.end()
  unread.push(changeSet('a', 1, 2))
  for (const result of [...waiting, reader.next()]) equal(await result, { done: true, value: undefined })

  const other = new UnreadChanges(5)
  other.push(changeSet('a', 1, 2))
  other.end()
  is((await other.read().next()).done, true)
})

test('an error is thrown by one call to `next`, after which the iterator is done', async () => {
  for (const isAlreadyWaiting of [true, false]) {
    const unread = new UnreadChanges(5)
    const reader = unread.read()
    const first = isAlreadyWaiting ? reader.next() : undefined

    unread.end(new Error('failed'))

    is(await (first ?? reader.next()).catch(({ message }) => message), 'failed')
    is((await reader.next()).done, true)
  }
})

test.run()
