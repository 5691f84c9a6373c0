import { test } from 'uvu'
import { is } from 'uvu/assert'
import { applyEdit, withLineFeeds } from './line-ends.ts'

test('an edit keeps the line ends that it does not touch', () => {
  is(applyEdit('a\r\nb\rc\nd', 'a\nbx\nc\nd'), 'a\r\nbx\rc\nd')
  is(applyEdit('a\r\nb\rc\nd', 'ab\nc\nd'), 'ab\rc\nd')
  is(applyEdit('a\r\n', 'a\n'), 'a\r\n')
})

test('a new line ends like all others', () => {
  is(applyEdit('a\r\nb', 'a\nb\nc'), 'a\r\nb\r\nc')
  is(applyEdit('a\nb', 'a\nb\nc'), 'a\nb\nc')
  is(applyEdit('a', 'a\n'), 'a\n')
})

test('after any edit, the field shows what was typed', () => {
  const texts = ['']

  for (const text of texts) if (text.length < 4) texts.push(...['a', '\r', '\n'].map((end) => text + end))

  for (const text of texts) {
    for (const shown of texts.map(withLineFeeds)) is(withLineFeeds(applyEdit(text, shown)), shown)
  }
})

test.run()
