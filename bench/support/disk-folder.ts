import { statfsSync } from 'node:fs'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'

/** `TMPFS_MAGIC` in statfs(2). */
const tmpfsType = 0x01021994

/**
 * Creates a temporary folder on a real disk.
 *
 * @throws {Error} if temporary files are kept in memory, where syncs are free and the results meaningless
 */
export function createDiskFolder(): string {
  const folder = temporaryFolder('bench')
  if (statfsSync(folder).type === tmpfsType) {
    throw new Error(
      `${folder} is in memory (tmpfs), but this benchmark measures syncs. Set TMPDIR to a folder on a disk.`,
    )
  }

  return folder
}
