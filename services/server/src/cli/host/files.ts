// Reads and replaces the configuration files of a host.

import { chmodSync, closeSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'

/** Returns a file's contents, or `null` if it does not exist. */
export function readIfExists(path: string): Buffer | null {
  try {
    return readFileSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

/** Creates or replaces a file atomically and durably, and gives it exactly the permissions in `mode`. */
export function replaceFile(path: string, content: string | Uint8Array, mode: number): void {
  const temporaryPath = `${path}.${process.pid}.new`
  writeFileSync(temporaryPath, content, { mode, flush: true })

  // The umask may have cleared some bits when the file was created.
  chmodSync(temporaryPath, mode)
  renameSync(temporaryPath, path)
  syncFolder(dirname(path))
}

/** Until its folder is synced, a power loss can undo the renaming of a file. */
function syncFolder(path: string): void {
  const descriptor = openSync(path, 'r')

  try {
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}
