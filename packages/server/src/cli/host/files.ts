// Reads and replaces the configuration files of a host.

import { chmodSync, readFileSync, renameSync, writeFileSync } from 'node:fs'

/** Returns a file's contents, or `null` if it does not exist. */
export function readIfExists(path: string): Buffer | null {
  try {
    return readFileSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

/** Creates or replaces a file atomically, and gives it exactly the permissions in `mode`. */
export function replaceFile(path: string, content: string | Uint8Array, mode: number): void {
  const temporaryPath = `${path}.${process.pid}.new`
  writeFileSync(temporaryPath, content, { mode, flush: true })

  // The umask may have cleared some bits when the file was created.
  chmodSync(temporaryPath, mode)
  renameSync(temporaryPath, path)
}
