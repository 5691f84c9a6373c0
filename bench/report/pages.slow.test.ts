// Checks that the published numbers follow from the raw results, and that a reader can recompute the factors.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { renderPages } from './pages.ts'
import { guidePath } from './raw-results.ts'

const read = (path: string): string => readFileSync(join(root, path), 'utf8')
const parseNumber = (printed: string): number => Number(printed.replaceAll(',', ''))

/** A result of Quorate, as a table prints it. */
interface PrintedResult {
  readonly title: string
  readonly ours: number
  readonly etcd: number
  readonly factor: number
}

/** Parses the cells with a factor, such as `4,630 (3.4×)`, in all tables of a page. */
function* parseResults(page: string): Generator<PrintedResult> {
  let etcdColumn = -1

  for (const line of page.split('\n')) {
    const cells = line.split('|').map((cell) => cell.trim())
    if (cells.includes('etcd')) etcdColumn = cells.indexOf('etcd')

    for (const [, ours = '', factor = ''] of line.matchAll(/\| ([\d,.]+) \(([\d,.]+)×\)/g)) {
      const etcd = parseNumber(cells[etcdColumn] ?? '')
      yield { title: cells[1] ?? '', ours: parseNumber(ours), etcd, factor: parseNumber(factor) }
    }
  }
}

/** Allows for the rounding of a factor to two significant digits. */
function hasRightFactor({ title, ours, etcd, factor }: PrintedResult): boolean {
  const isRate = title.includes('/s')
  const exact = isRate ? ours / etcd : etcd / ours

  const lastDigit = 10 ** (Math.floor(Math.log10(exact)) - 1)
  return Math.abs(factor - exact) <= 0.501 * lastDigit
}

for (const path of ['README.md', guidePath]) {
  test(`each factor in ${path} follows from the numbers in its row`, () => {
    const results = [...parseResults(read(path))]
    const wrong = results.filter((result) => !hasRightFactor(result))

    ok(results.length >= 10)
    equal(wrong, [])
  })
}

test('the tables and plots are generated from the raw results', async () => {
  for (const [path, content] of Object.entries(await renderPages())) {
    ok(read(path) === content, `${path} is out of date. Run: npm run bench -- --report`)
  }
})

test.run()
