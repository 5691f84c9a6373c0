// Public exports of `@quorate/client`.

/// <reference lib="esnext.disposable" preserve="true" />

export { type BackupOptions, downloadBackup } from './backup.ts'
export type { SignalOptions } from './base/abort.ts'
export {
  type CommandOptions,
  type HoldOptions,
  type Page,
  type QueryOptions,
  ServiceRejection,
  type ServiceTypes,
} from './base/calls.ts'
export type { TlsOptions } from './base/channels/transport.ts'
export type { ChangeOptions } from './base/conditions.ts'
export { ServiceError } from './base/errors.ts'
export type { TokenSource } from './base/login.ts'
export type { ClientOptions, NodesOptions } from './base/nodes.ts'
export type { OnceOptions } from './base/retry/exactly-once.ts'
export type { Live, LiveResult, LiveSnapshot } from './base/streams/live.ts'
export type { Change, Stream, StreamOptions, WatchOptions } from './base/streams/watches.ts'
export {
  type AdminClient,
  type Connection,
  type ConnectOptions,
  connect,
  type ServiceClient,
  type TypedService,
} from './connect.ts'
export type * from './derived-types.ts'
export {
  JobClient,
  type PutJobOptions,
  type RunEvent,
  type RunFilter,
  type ScheduleOptions,
} from './jobs/client.ts'
export type { Handler, Work } from './jobs/work.ts'
export { LockClient } from './locks/client.ts'
export { Fence, type Seen } from './locks/fence.ts'
export { type AcquireOptions, type Lock, permits, shared, type Want } from './locks/lock.ts'
export type { CampaignOptions, LockSession, SessionOptions } from './locks/session.ts'
export { type DryRunOptions, type PutOptions, StoreClient } from './store/client.ts'
export { decodeValue, type KeyName } from './store/contents.ts'
export type { TrackedChanges, TrackedKey, TrackedKeys } from './store/track.ts'
export type * from './types.ts'
