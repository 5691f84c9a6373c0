// Generates the measured parts of README.md and of the performance guide, and its plots, from the raw
// results. A generated part lies between the comments `<!-- measured: NAME -->` and `<!-- measured: end -->`.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { formatComparison, formatReadmeComparison, plotComparison } from './comparison.ts'
import { formatLatencyTable, plotLoad } from './load.ts'
import { formatRaft, formatReadmeRaft } from './raft.ts'
import { guidePath, readRows, resultsFolder } from './raw-results.ts'
import { formatSources, formatSummary } from './summary.ts'

/** Returns the up-to-date content of each file, by its path. */
export async function renderPages(): Promise<Record<string, string>> {
  const comparison = readRows('compare')
  const load = readRows('load')
  const raft = readRows('raft')

  return {
    'README.md': fillPage('README.md', {
      raft: formatReadmeRaft(raft),
      comparison: formatReadmeComparison(comparison, load),
    }),
    [guidePath]: fillPage(guidePath, {
      raft: formatRaft(raft),
      load: formatLatencyTable(load),
      comparison: formatComparison(comparison),
      others: await formatSummary(),
      sources: formatSources(),
    }),
    [`${resultsFolder}/load.svg`]: await plotLoad(load),
    [`${resultsFolder}/ratios.svg`]: await plotComparison(comparison),
  }
}

export async function writePages(): Promise<void> {
  for (const [path, content] of Object.entries(await renderPages())) {
    writeFileSync(join(root, path), content)
  }
}

/** Returns a page in which the generated parts with the given names are replaced. */
function fillPage(path: string, parts: Readonly<Record<string, string>>): string {
  let page = readFileSync(join(root, path), 'utf8')

  for (const [name, markdown] of Object.entries(parts)) {
    const part = new RegExp(`(?<=<!-- measured: ${name} -->).*?(?=<!-- measured: end -->)`, 's')
    if (!part.test(page)) throw new Error(`${path} has no part that starts with <!-- measured: ${name} -->.`)

    page = page.replace(part, () => `\n\n${markdown}\n\n`)
  }

  return page
}
