import { test } from 'uvu'
import { is } from 'uvu/assert'
import { applyEdit, withLineFeeds } from './line-ends.ts'

test('an edit keeps the line endings that it does not touch', () => {
  is(applyEdit('a\r\nb\rc\nd', 'a\nbx\nc\nd'), 'a\r\nbx\rc\nd')
  is(applyEdit('a\r\nb\rc\nd', 'ab\nc\nd'), 'ab\rc\nd')
  is(applyEdit('a\r\n', 'a\n'), 'a\r\n')
})

test('a new line gets the same line ending as the existing lines', () => {
  is(applyEdit('a\r\nb', 'a\nb\nc'), 'a\r\nb\r\nc')
  is(applyEdit('a\nb', 'a\nb\nc'), 'a\nb\nc')
  is(applyEdit('a', 'a\n'), 'a\n')
})

test('after any edit, the field shows what was typed', () => {
  // The loop extends its own list, which yields every string of up to four of these characters.
  const samples = ['']
  for (const text of samples) {
    if (text.length < 4) samples.push(...['a', '\r', '\n'].map((char) => text + char))
  }

  for (const text of samples) {
    for (const typed of samples.map(withLineFeeds)) is(withLineFeeds(applyEdit(text, typed)), typed)
  }
})

test.run()
