// The folders and files of this repository.

import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Absolute path of the workspace. The npm scripts and the tests run in this folder. */
export const root: string = join(dirname(fileURLToPath(import.meta.url)), '../..')

/** Path of each package's folder, relative to `root`. */
export const packageFolders: readonly string[] = ['packages', 'services'].flatMap((parent) =>
  readdirSync(join(root, parent), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => `${parent}/${name}`),
)

const skippedFolders = new Set(['node_modules', 'dist', 'coverage', '.git', '.build'])

/**
 * Recursively lists the files in `folder` whose names end with `suffix`. All paths are relative to `root`. It
 * does not use git, so that it also works in an unpacked archive.
 */
export function pathsBelow(folder: string, suffix: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return skippedFolders.has(entry.name) ? [] : pathsBelow(path, suffix)
    return entry.name.endsWith(suffix) ? [path] : []
  })
}
