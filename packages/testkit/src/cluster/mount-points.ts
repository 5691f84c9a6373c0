// Adds directories to a mount namespace without changing the host.
//
// A node mounts its own /etc/corosync. A host on which Corosync is not installed lacks this mount point, and
// an ordinary user cannot create it. So the namespace gets another /etc: a directory in a tmpfs, into which
// each entry of the real /etc is bound, and which also has the new directory. An overlay would be shorter,
// but a user namespace may not lay one over a directory with mounts below it, such as a container's
// /etc/hosts.

import { existsSync, mkdirSync, readdirSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Namespace } from './namespace.ts'

/**
 * Creates those of `directories` that the host lacks. Namespaces that are later derived from `namespace` have
 * them, too.
 *
 * @param scratch a tmpfs that only `namespace` has
 */
export async function addMountPoints(
  namespace: Namespace,
  directories: readonly string[],
  scratch: string,
): Promise<void> {
  const missing = directories.filter((directory) => !existsSync(directory))
  if (missing.length === 0) return
  for (const directory of missing) mkdirSync(namespace.path(join(scratch, directory)), { recursive: true })
  const mounts: string[] = []
  for (const parent of new Set(missing.map(dirname))) {
    for (const entry of readdirSync(parent, { withFileTypes: true })) {
      const original = join(parent, entry.name)
      const copy = join(scratch, original)
      if (entry.isSymbolicLink()) {
        symlinkSync(readlinkSync(original), namespace.path(copy))
        continue
      }
      if (entry.isDirectory()) mkdirSync(namespace.path(copy))
      else writeFileSync(namespace.path(copy), '')
      // With `nofail`, the host may delete the entry meanwhile.
      mounts.push(formatMount(original, copy, 'rbind,nofail'))
    }
    mounts.push(formatMount(join(scratch, parent), parent, 'rbind'))
  }
  const table = join(scratch, 'fstab')
  writeFileSync(namespace.path(table), mounts.join(''))
  await namespace.run('mount', ['--no-mtab', '--all', '--fstab', table])
}

/** Returns a line of fstab(5). */
function formatMount(source: string, target: string, options: string): string {
  return `${escapePath(source)} ${escapePath(target)} none ${options}\n`
}

const escapePath = (path: string): string =>
  path.replace(/[ \t\n\\]/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`)
