// The public API of `@quorate/storage`: durable, file-based storage for a replica, and backups of it.

export { encodeBackup } from './backup/encode-backup.ts'
export type { LongWork } from './backup/long-work.ts'
export { type Backup, openBackup } from './backup/read-backup.ts'
export { restore } from './backup/restore.ts'
export { type BackupSummary, backUp, writeBackup } from './backup/write-backup.ts'
export type { FileStorage } from './file-storage.ts'
export { openStorage, type StorageOptions } from './open-storage.ts'
export { readStorage, type StorageReader } from './read-storage.ts'
