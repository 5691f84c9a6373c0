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

const after = (list: Iterable<PageEntry<number>>, cursor?: string) =>
  [...listAfter(list, cursor, (_, key) => key)] as [cursor: string, key: string][]

test('each cursor of a table continues its list', () => {
  for (const list of lists) {
    const all = after(list())

    equal(
      all.map(([, key]) => key),
      [...list()].map(([key]) => key),
    )
    for (const [place, [cursor]] of all.entries()) {
      equal(after(list(), cursor), all.slice(place + 1), `${list}`)
    }
  }
})

test('no cursor leads out of a list', () => {
  const cursors = ['bigint:0:-1', 'boolean:0:false', 'number:0:-9', 'number:0:9', 'string:0:z']

  for (const list of lists) {
    const own = new Map(list())
    for (const cursor of cursors) {
      equal(
        after(list(), cursor).filter(([, key]) => !own.has(key)),
        [],
      )
    }
  }

  equal(after(table.prefix('b'), ''), after(table.prefix('b')))
  for (const cursor of ['', 'number:0:x', 'bigint:0:1.5', 'object:0:']) {
    throws(
      () => after(table.where('even', true), cursor),
      ({ code }: { code: string }) => code === 'InvalidInput',
    )
  }
})

test('a list that would repeat or cut its pages fails', () => {
  throws(() => after([...table], 'a0'), /cursor/)
  throws(() => after(table.range({ limit: 2 })), /limit/)
})

test.run()
