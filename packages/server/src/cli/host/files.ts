// Reads and replaces the configuration files of a host.

import { chmodSync, readFileSync, renameSync, writeFileSync } from 'node:fs'

/** Returns the content of a file; `null` if it does not exist. */
export function readIfExists(path: string): Buffer | null {
  try {
    return readFileSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

/** Replaces a file atomically, whatever the umask is. */
export function replaceFile(path: string, content: string | Uint8Array, mode: number): void {
  const temporary = `${path}.${process.pid}.new`
  writeFileSync(temporary, content, { mode, flush: true })
  chmodSync(temporary, mode)
  renameSync(temporary, path)
}
