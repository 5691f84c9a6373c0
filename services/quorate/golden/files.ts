// Writes golden files, and freezes them. Every folder with golden files has a SHA256SUMS that lists them in
// the format of `sha256sum`, and scripts/checks/golden.test.ts compares the two.

import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const sumsName = 'SHA256SUMS'

/** Compresses the data directories `folder/NODEID`, whose log segments are 4 MiB of mostly zeros. */
export function archiveDataDirectories(folder: string, nodeids: number[], archiveFile: string): void {
  const folders = nodeids.map((nodeid) => `${nodeid}/storage`)
  const anonymousOwner = ['--owner=0', '--group=0', '--numeric-owner']
  execFileSync('tar', ['-czf', archiveFile, ...anonymousOwner, '-C', folder, ...folders])
}

/** Writes the SHA256SUMS of a folder, and those of its subfolders. */
export function freeze(folder: string): void {
  const lines = [...hashFiles(folder)].map(([name, sum]) => `${sum}  ${name}\n`)
  writeFileSync(join(folder, sumsName), lines.join(''), { flag: 'wx' })

  for (const name of listSubfolders(folder)) freeze(join(folder, name))
}

/** Describes each difference between a folder and its SHA256SUMS, including those in subfolders. */
export function findChanges(folder: string): string[] {
  const actual = hashFiles(folder)
  const frozen = readSums(folder)
  const changes: string[] = []

  for (const [name, sum] of frozen) {
    if (!actual.has(name)) {
      changes.push(`${join(folder, name)} is missing`)
    } else if (actual.get(name) !== sum) {
      changes.push(`${join(folder, name)} has changed`)
    }
  }

  for (const name of actual.keys()) {
    if (!frozen.has(name)) changes.push(`${join(folder, name)} is not listed in ${sumsName}`)
  }

  return [...changes, ...listSubfolders(folder).flatMap((name) => findChanges(join(folder, name)))]
}

export function listSubfolders(folder: string): string[] {
  const entries = readdirSync(folder, { withFileTypes: true })
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
}

function hashFiles(folder: string): Map<string, string> {
  const names = readdirSync(folder, { withFileTypes: true })
    .filter((entry) => !entry.isDirectory() && entry.name !== sumsName)
    .map(({ name }) => name)

  const hash = (name: string) =>
    createHash('sha256')
      .update(readFileSync(join(folder, name)))
      .digest('hex')
  return new Map(names.sort().map((name) => [name, hash(name)]))
}

/** A folder without a SHA256SUMS lists no files. */
function readSums(folder: string): Map<string, string> {
  if (!readdirSync(folder).includes(sumsName)) return new Map()

  const lines = readFileSync(join(folder, sumsName), 'utf8').matchAll(/^([0-9a-f]{64}) [ *](.+)$/gm)
  return new Map([...lines].map(([, sum = '', name = '']) => [name, sum]))
}
