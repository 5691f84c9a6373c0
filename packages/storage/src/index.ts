export { restore } from './backup/restore.ts'
export {
  type BackupSummary,
  backUp,
  encodeBackup,
  type LongWork,
  writeBackup,
} from './backup/write-backup.ts'
export type { FileStorage } from './file-storage.ts'
export { openStorage, type StorageOptions } from './open-storage.ts'
export { readStorage, type StorageReader } from './read-storage.ts'
