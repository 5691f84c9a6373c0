import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { splitOutput } from './terminal-text.ts'

test('colours become styles, and a search finds text across them', () => {
  const pieces = splitOutput('a \x1b[1;32mgo\x1b[0mod good', 'GOOD')

  // `match` is the index of the search match that a piece belongs to.
  equal(
    pieces.map(({ text, colour, match }) => [text, colour, match]),
    [
      ['a ', null, null],
      ['go', 'rgb(0, 187, 0)', 0],
      ['od', null, 0],
      [' ', null, null],
      ['good', null, 1],
    ],
  )
})

test('other escape sequences are stripped, and a progress bar shows its last state', () => {
  // The sequences set the window title, erase the line, select a character set and reset the style.
  const pieces = splitOutput('\x1b]0;title\x0710%\r\x1b[K99%\r\n\x1b(B\x1b[mdone\r', '')
  is(pieces.map(({ text }) => text).join(''), '99%\r\ndone\r')
})

test.run()
