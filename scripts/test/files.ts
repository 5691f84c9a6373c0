// Finds the test files. A file's suffix names the first command that runs it:
//
//   NAME.test.ts        npm test
//   NAME.slow.test.ts   npm test -- --rest
//   NAME.long.test.ts   npm run test:long
//   NAME.all.test.ts    npm run test:all

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { root } from '@quorate/test-support/workspace'

/** Folders in the order in which their tests start. `test` is first, because its files take longest. */
const folders = ['test', 'scripts', 'examples', 'services', 'packages', 'bench']
const skippedFolders = new Set(['node_modules', 'dist', 'fixtures', 'template'])

function testsBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return skippedFolders.has(entry.name) ? [] : testsBelow(path)
    return entry.name.endsWith('.test.ts') ? [relative(root, path).replaceAll(sep, '/')] : []
  })
}

/** Each tier includes those before it. `ci` has the files that `.ci/run` runs. */
const tiers = ['ci', 'long', 'all'] as const
export type Tier = (typeof tiers)[number]

function tierOf(file: string): Tier {
  if (file.endsWith('.all.test.ts')) return 'all'
  if (file.endsWith('.long.test.ts')) return 'long'
  return 'ci'
}

export interface Selection {
  /** Selects the files whose path contains one of these. Without patterns, all files are selected. */
  readonly patterns?: readonly string[]

  /** Default: `ci`. */
  readonly tier?: Tier
}

/** Returns the paths of test files, relative to the root, in the order in which to start them. */
export function selectTests({ patterns = [], tier = 'ci' }: Selection): string[] {
  return folders
    .flatMap((folder) => testsBelow(join(root, folder)).sort())
    .filter((path) => tiers.indexOf(tierOf(path)) <= tiers.indexOf(tier))
    .filter((path) => patterns.length === 0 || patterns.some((pattern) => path.includes(pattern)))
}

/** Returns a message for a user whose patterns select no test file. */
export function noTests(patterns: readonly string[]): string {
  const matchingTier = tiers.find((tier) => selectTests({ patterns, tier }).length > 0)
  if (matchingTier === undefined) return `No test file's path contains ${patterns.join(' or ')}.`

  return `Only longer tests match. Run them with: npm run test:${matchingTier} -- ${patterns.join(' ')}`
}

/** Returns whether a file belongs to `npm run check`: types, lint, documentation and the like. */
export const isCheck = (file: string): boolean => file.startsWith('scripts/checks/')

/** Returns whether `npm test` leaves a file to `--rest`. */
export const isSlow = (file: string): boolean => file.endsWith('.slow.test.ts')

/** Returns whether a test file plays only a sample of its cases in `npm test`. */
export const playsSample = (file: string): boolean =>
  readTestCode(file).has(join(root, 'test/support/sample.ts'))

/** Whether a test file starts real Corosync daemons or hosts. Each such test first checks that it can. */
export function startsDaemons(file: string): boolean {
  return [...readTestCode(file)].some(
    ([path, text]) => /\bcluster(Test|Unavailable)\(/.test(text) && !path.endsWith('cluster-test.ts'),
  )
}

/** Returns whether a test file needs Corosync's binaries or its headers. */
export const needsCorosync = (file: string): boolean =>
  startsDaemons(file) || file.startsWith('packages/corosync-ffi/')

/** A larger batch saves little more, and may leave the other cores idle at the end of a run. */
const filesPerBatchMax = 24

/**
 * Divides files into batches, each of which shares a process. The files of a batch load mostly the same code:
 * they belong to one package, or to one other top-level folder.
 */
export function formBatches(files: readonly string[]): string[][] {
  const batches: string[][] = []
  const lastByFolder = new Map<string, string[]>()

  for (const file of files) {
    const key = chooseBatchKey(file)
    let batch = lastByFolder.get(key)
    if (batch === undefined || batch.length === filesPerBatchMax) {
      batch = []
      batches.push(batch)
      lastByFolder.set(key, batch)
    }
    batch.push(file)
  }

  // Small batches go last, so that all cores finish at about the same time. Storage has few files, but they
  // are slow.
  const weigh = (batch: string[]): number =>
    batch[0]?.startsWith('packages/storage/') ? filesPerBatchMax : batch.length
  return batches.sort((a, b) => weigh(b) - weigh(a))
}

function chooseBatchKey(file: string): string {
  if (needsOwnProcess(file)) return file

  const depth = /^(packages|services)\//.test(file) ? 2 : 1
  return file.split('/', depth).join('/')
}

/**
 * A file that changes or measures its process says so in a comment. Long tests and checks gain nothing by
 * sharing.
 */
function needsOwnProcess(file: string): boolean {
  if (tierOf(file) !== 'ci' || isCheck(file)) return true
  return [...readTestCode(file).values()].some((text) => /^\/\/ Needs its own process: /m.test(text))
}

/** Captures a relative import, or else the name of a module in test/support. */
const testImport = /(?:from|import) '(?:(\.[^']*)|@quorate\/test-support\/(.*))'$/gm

/** Returns the source of a test file and of the test code that it imports directly or indirectly, by path. */
function readTestCode(file: string): Map<string, string> {
  const sources = new Map<string, string>()
  const paths = new Set([join(root, file)])

  // The loop also visits the paths that it adds to the set.
  for (const path of paths) {
    const text = readFileSync(path, 'utf8')
    sources.set(path, text)

    for (const [, name, shared] of text.matchAll(testImport)) {
      const imported = name ? join(dirname(path), name) : join(root, `test/support/${shared}.ts`)
      const isTestCode = imported.startsWith(join(root, 'test', sep)) || imported.endsWith('.test-support.ts')
      if (isTestCode && existsSync(imported)) paths.add(imported)
    }
  }

  return sources
}
