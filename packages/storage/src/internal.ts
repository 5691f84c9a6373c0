// `@quorate/storage/internal` is meant only for Quorate's own packages, and may change in any release.

export { checkBlocks } from './backup/check-backup.ts'
export { checkResettable, resetStorage } from './reset.ts'
export { checkDirectoryForRoot } from './root-access.ts'
