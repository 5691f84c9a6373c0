// Exports of `@quorate/storage/internal`: what only our own packages need. Any release may change them.

export { openBackup } from './backup/read-backup.ts'
export { checkBlocks } from './backup/write-backup.ts'
