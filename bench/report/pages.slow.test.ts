// Checks that the published numbers follow from the raw results, and that a reader can recompute the factors.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { renderPages } from './pages.ts'
import { guidePath } from './raw-results.ts'

const peers = ['etcd', 'hashicorp/raft']

const read = (path: string): string => readFileSync(join(root, path), 'utf8')
const parseNumber = (printed: string): number => Number(printed.replaceAll(',', ''))

/** A result of Quorate, as a table prints it. */
interface PrintedResult {
  readonly title: string
  readonly ours: number
  readonly peer: number
  readonly factor: number
}

/** Parses the cells with a factor, such as `4,630 (3.4×)`, in all tables of a page. */
function* parseResults(page: string): Generator<PrintedResult> {
  let peerColumn = -1

  for (const line of page.split('\n')) {
    const cells = line.split('|').map((cell) => cell.trim())
    const headerColumn = cells.findIndex((cell) => peers.includes(cell))
    if (headerColumn !== -1) peerColumn = headerColumn

    for (const [, ours = '', factor = ''] of line.matchAll(/\| ([\d,.]+) \(([\d,.]+)×\)/g)) {
      const peer = parseNumber(cells[peerColumn] ?? '')
      yield { title: cells[1] ?? '', ours: parseNumber(ours), peer, factor: parseNumber(factor) }
    }
  }
}

/** Allows for the rounding of a factor to two significant digits. */
function hasRightFactor({ title, ours, peer, factor }: PrintedResult): boolean {
  const isRate = title.includes('/s')
  const exact = isRate ? ours / peer : peer / ours

  const lastDigit = 10 ** (Math.floor(Math.log10(exact)) - 1)
  return Math.abs(factor - exact) <= 0.501 * lastDigit
}

/** Guards against a check that passes only because it has parsed too few results. */
const resultsMinByPage = { 'README.md': 10, [guidePath]: 10 }

for (const [path, resultsMin] of Object.entries(resultsMinByPage)) {
  test(`each factor in ${path} follows from the numbers in its row`, () => {
    const results = [...parseResults(read(path))]
    const wrong = results.filter((result) => !hasRightFactor(result))

    ok(results.length >= resultsMin)
    equal(wrong, [])
  })
}

test('README.md shows at most eleven results, and one of them is the worst of our client', () => {
  const results = [...parseResults(read('README.md'))]
  const guideLines = read(guidePath).split('\n')

  // The first system in each of the guide's tables is our client or an embedded replica.
  const firstFactors = guideLines.flatMap((line) => /^\|[^|]+\| [\d,.]+ \(([\d.]+)×\)/.exec(line)?.[1] ?? [])
  const worstFactor = Math.min(...firstFactors.map(Number))

  ok(results.length <= 11)
  ok(results.some(({ factor }) => factor <= worstFactor))
})

test('the tables and plots are generated from the raw results', async () => {
  for (const [path, content] of Object.entries(await renderPages())) {
    ok(read(path) === content, `${path} is out of date. Run: npm run bench -- --report`)
  }
})

test.run()
