import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { parseSize } from './sizes.ts'

test('units with an i are powers of 1024, and the others are powers of 1000', () => {
  const sizes = {
    '512': 512,
    '512 bytes': 512,
    '7B': 7,
    '1kB': 1e3,
    '1.5 MiB': 1.5 * 2 ** 20,
    '2Gi': 2 ** 31,
    '2G': 2e9,
  }

  for (const [text, bytes] of Object.entries(sizes)) is(parseSize(text), bytes, text)
  // The second argument is the unit of a bare number, and does not affect a size that has its own unit.
  equal([parseSize('2', 1024), parseSize('2B', 1024)], [2048, 2])
})

test('a string that is not a size is parsed as NaN', () => {
  for (const text of ['', 'MiB', '-1KiB', '1e3', '1iB', '5h', '1KiB 1KiB']) {
    is(Number.isNaN(parseSize(text)), true, text)
  }
})

test.run()
