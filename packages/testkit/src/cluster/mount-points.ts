// Adds directories to a mount namespace without changing the host.
//
// Each node mounts its own /etc/corosync, but that mount point is missing if Corosync is not installed on the
// host, and an ordinary user cannot create it. We therefore build a mirror of /etc in a tmpfs, bind every
// entry of the real /etc into it, add the new directory, and mount the mirror over the original.
//
// An overlay would be simpler, but a user namespace may not put one over a directory that has mounts below
// it, such as a container's /etc/hosts.

import { existsSync, mkdirSync, readdirSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Namespace } from './namespace.ts'

/**
 * Creates any of `directories` that the host lacks. Namespaces that are later derived from `namespace`
 * inherit them.
 *
 * @param scratch a tmpfs that is private to `namespace`
 */
export async function addMountPoints(
  namespace: Namespace,
  directories: readonly string[],
  scratch: string,
): Promise<void> {
  const missing = directories.filter((directory) => !existsSync(directory))
  if (missing.length === 0) return

  for (const directory of missing) {
    mkdirSync(namespace.path(join(scratch, directory)), { recursive: true })
  }

  const mounts: string[] = []
  for (const parent of new Set(missing.map(dirname))) {
    mounts.push(...prepareMirror(namespace, parent, join(scratch, parent)))
  }

  const fstab = join(scratch, 'fstab')
  writeFileSync(namespace.path(fstab), mounts.join(''))
  await namespace.run('mount', ['--no-mtab', '--all', '--fstab', fstab])
}

/**
 * Creates a placeholder in `mirror` for each entry of `directory`. Returns the fstab lines that bind the
 * entries to their placeholders and then mount the mirror over `directory`.
 */
function prepareMirror(namespace: Namespace, directory: string, mirror: string): string[] {
  const mounts: string[] = []

  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const original = join(directory, entry.name)
    const placeholder = join(mirror, entry.name)

    if (entry.isSymbolicLink()) {
      symlinkSync(readlinkSync(original), namespace.path(placeholder))
      continue
    }

    if (entry.isDirectory()) {
      mkdirSync(namespace.path(placeholder))
    } else {
      writeFileSync(namespace.path(placeholder), '')
    }
    // Use `nofail` because the host may delete the entry before we mount it.
    mounts.push(formatMount(original, placeholder, 'rbind,nofail'))
  }

  mounts.push(formatMount(mirror, directory, 'rbind'))
  return mounts
}

/** Returns a line of fstab(5). */
function formatMount(source: string, target: string, options: string): string {
  return `${escapePath(source)} ${escapePath(target)} none ${options}\n`
}

/** Replaces whitespace and backslashes with the octal escapes that fstab requires. */
function escapePath(path: string): string {
  return path.replace(/[ \t\n\\]/g, (character) => {
    const octal = character.charCodeAt(0).toString(8).padStart(3, '0')
    return `\\${octal}`
  })
}
