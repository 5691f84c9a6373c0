// Finds the test files. `npm test` runs `*.test.ts`, and `npm run test:all` also runs `*.long.test.ts`.

import { readdirSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import { root } from '../root.ts'

/** Folders in the order in which their tests start. `test` is first: while its tests wait for daemons, others run. */
const folders = ['test', 'scripts', 'examples', 'services', 'packages', 'bench']
const notSearched = new Set(['node_modules', 'dist', 'fixtures', 'template'])

function testsBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return notSearched.has(entry.name) ? [] : testsBelow(path)
    return entry.name.endsWith('.test.ts') ? [relative(root, path).replaceAll(sep, '/')] : []
  })
}

export interface Selection {
  /** Selects the files whose path contains one of these. Without patterns, all files are selected. */
  readonly patterns?: readonly string[]
  /** Whether to include long tests. */
  readonly long?: boolean
}

/** Returns the paths of test files, relative to the root, in the order in which to start them. */
export function selectTests({ patterns = [], long = false }: Selection): string[] {
  return folders
    .flatMap((folder) => testsBelow(join(root, folder)).sort())
    .filter((path) => long || !path.endsWith('.long.test.ts'))
    .filter((path) => patterns.length === 0 || patterns.some((pattern) => path.includes(pattern)))
}

/** Returns a message for a user whose patterns select no test file. */
export function noTests(patterns: readonly string[]): string {
  if (selectTests({ patterns, long: true }).length === 0)
    return `No test file's path contains ${patterns.join(' or ')}.`
  return `Only long tests match. Run them with: npm run test:all -- ${patterns.join(' ')}`
}
