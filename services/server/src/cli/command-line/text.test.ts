import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { table } from './text.ts'

test('a table can have more rows than a function can have arguments', () => {
  const rows = Array.from({ length: 200_000 }, (_, index) => [`${index}`, 'x'])

  const lines = table(rows).split('\n')

  equal([lines.length, lines[0], lines.at(-1)], [200_000, '0       x', '199999  x'])
})

test.run()
