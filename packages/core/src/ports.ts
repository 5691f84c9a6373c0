// Exports for packages that implement a port: a transport, storage, a clock or a vote lock.

export { Fifo } from './fifo.ts'
export {
  beginning,
  type Chain,
  chainAfter,
  type Entry,
  type EntryBody,
  emptyChain,
  type Index,
  type Position,
} from './model/entry.ts'
export { checkGroupName } from './model/group.ts'
export type { StoreId } from './model/identity.ts'
export type * from './ports/clock.ts'
export * from './ports/storage.ts'
export type * from './ports/transport.ts'
export { checkJoin, checkListener, checkMember, checkMessage } from './ports/transport-arguments.ts'
export { type GroupChange, type RingChange, type RingQuorum, ViewMerger } from './ports/view-merger.ts'
export type * from './ports/vote-lock.ts'
export { makeSystemVoteLock, type SocketListener } from './replica/open/vote-lock.ts'
export { decodeBody, StoredEntry, storedBody } from './wire/entry-bytes.ts'
export { decodeRecord, encodeRecord } from './wire/record-bytes.ts'
