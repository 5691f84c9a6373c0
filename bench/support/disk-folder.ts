// A temporary folder on a real disk. In memory (tmpfs) a sync costs nothing, so measuring it would say
// nothing.

import { statfsSync } from 'node:fs'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'

const tmpfs = 0x01021994

/** @throws {Error} temporary files are kept in memory */
export function diskFolder(): string {
  const folder = temporaryFolder('bench')
  if (statfsSync(folder).type !== tmpfs) return folder
  throw new Error(
    `${folder} is in memory (tmpfs), but this benchmark measures syncs. Set TMPDIR to a folder on a disk.`,
  )
}
