import { Table } from '@quorate/core'
import { test } from 'uvu'
import { equal, throws } from 'uvu/assert'
import { listAfter, type PageEntry } from './pages.ts'

const table = new Table(Array.from({ length: 12 }, (_, n) => [`${'ab:'[n % 3]}${n}`, n])).indexedBy({
  even: (n) => n % 2 === 0,
  rest: (n) => (n % 4) - 0.5,
  big: (n) => BigInt(n % 3),
  tags: (n) => ['all', `1:${n % 2}\n`],
})

const lists = [false, true].flatMap((reverse) => [
  () => table,
  () => table.range({ from: 'a3', below: 'b7', reverse }),
  () => table.prefix('a', { reverse }),
  () => table.where('even', true, { reverse }),
  () => table.whereRange('rest', { from: 0, below: 2, reverse }),
  () => table.whereRange('big', { reverse }),
  () => table.whereRange('tags', { reverse }),
])

const entriesAfter = (list: Iterable<PageEntry<number>>, cursor?: string) =>
  [...listAfter(list, cursor, (_, key) => key)] as [cursor: string, key: string][]

test('every cursor resumes its list at the next row', () => {
  for (const list of lists) {
    const entries = entriesAfter(list())

    equal(
      entries.map(([, key]) => key),
      [...list()].map(([key]) => key),
    )
    for (const [index, [cursor]] of entries.entries()) {
      equal(entriesAfter(list(), cursor), entries.slice(index + 1), `${list}`)
    }
  }
})

test('no cursor reaches rows outside its list, and a malformed cursor is rejected', () => {
  // These are forged cursors into an index, with index values of each type.
  const cursors = ['bigint:0:-1', 'boolean:0:false', 'number:0:-9', 'number:0:9', 'string:0:z']

  for (const list of lists) {
    const listed = new Map(list())
    for (const cursor of cursors) {
      equal(
        entriesAfter(list(), cursor).filter(([, key]) => !listed.has(key)),
        [],
      )
    }
  }

  equal(entriesAfter(table.prefix('b'), ''), entriesAfter(table.prefix('b')))
  for (const cursor of ['', 'number:0:x', 'bigint:0:1.5', 'object:0:']) {
    throws(
      () => entriesAfter(table.where('even', true), cursor),
      ({ code }: { code: string }) => code === 'InvalidInput',
    )
  }
})

test('a list that would repeat or truncate its pages fails', () => {
  throws(() => entriesAfter([...table], 'a0'), /cursor/)
  throws(() => entriesAfter(table.range({ limit: 2 })), /limit/)
})

test.run()
