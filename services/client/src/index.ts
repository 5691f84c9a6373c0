// Public exports of `@quorate/client`. The parts from which these clients are built are in `@quorate/client/base`.

export { type BackupOptions, downloadBackup } from './backup.ts'
export type { Condition } from './base/conditions.ts'
export { ServiceError } from './base/errors.ts'
export type { NodesOptions } from './base/nodes.ts'
export type * from './group.ts'
