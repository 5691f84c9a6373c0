// The public API of `@quorate/cpg-transport`. Most applications need only `cpgTransport`. The classes `Cpg`,
// `Quorum` and `VoteQuorum` give lower-level access to the corresponding Corosync libraries.

export {
  CorosyncError,
  type CorosyncErrorCode,
  type DispatchFlag,
  type Handle,
  type HandleOptions,
} from '@quorate/corosync-ffi'
export { Cpg, type CpgGroupMember, type CpgGuarantee } from './cpg.ts'
export type {
  CpgAddress,
  CpgConfchg,
  CpgHandlers,
  CpgMessage,
  CpgReason,
  CpgTotemConfchg,
} from './cpg-events.ts'
export {
  type NodelistNotification,
  Quorum,
  type QuorumHandlers,
  type QuorumNotification,
  type TrackFlag,
} from './quorum.ts'
export { type CpgTransportOptions, cpgTransport } from './transport.ts'
export { VoteQuorum, type VoteQuorumFlag, type VoteQuorumInfo } from './vote-quorum.ts'
