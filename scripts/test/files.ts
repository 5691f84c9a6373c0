// Finds the test files. `npm test` runs `*.test.ts`, and `npm run test:all` also runs `*.long.test.ts`.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { root } from '../root.ts'

/** Folders in the order in which their tests start. `test` is first, because its files take longest. */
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

/**
 * Returns whether a test file starts real Corosync daemons or hosts. Each such test first checks that it can, either in
 * its own file or in one that it imports from `test/`.
 */
export function startsDaemons(file: string): boolean {
  const paths = new Set([join(root, file)])
  for (const path of paths) {
    const text = readFileSync(path, 'utf8')
    if (/\bcluster(Test|Unavailable)\(/.test(text) && !path.endsWith('cluster-test.ts')) return true
    for (const [, name = ''] of text.matchAll(/(?:from|import) '(\.[^']*)'$/gm)) {
      const imported = join(dirname(path), name)
      if (imported.startsWith(join(root, 'test', sep)) && existsSync(imported)) paths.add(imported)
    }
  }
  return false
}
