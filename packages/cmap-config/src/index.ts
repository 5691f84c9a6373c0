export {
  CorosyncError,
  type CorosyncErrorCode,
  type DispatchFlag,
  type Handle,
  type HandleOptions,
} from '@quorate/corosync-ffi'
export type { StandardSchemaV1 } from '@standard-schema/spec'
export { Cmap, type CmapOptions } from './cmap/cmap.ts'
export {
  CmapConnection,
  type CmapConnectionHandlers,
  type CmapKey,
  type CmapTracking,
} from './cmap/connection.ts'
export type {
  CmapChange,
  CmapChangeHandler,
  CmapConnectionOptions,
  CmapMap,
  CmapTrackFlag,
} from './cmap/handle.ts'
export type { CmapInput, CmapType, CmapValue, CmapValues } from './cmap/values.ts'
export type {
  ChangesOptions,
  CmapChanges,
  CmapDifference,
  CmapEntry,
  CmapKeys,
  ConfigMap,
  ConfigSource,
  SourceChanges,
  SourceValue,
  Tracking,
  WritableMap,
} from './config-map.ts'
export {
  type ConfigChange,
  type ConfigDifference,
  type LiveConfig,
  type LiveConfigOptions,
  liveConfig,
} from './live-config/live-config.ts'
export { ConfigError, type ConfigProblem } from './live-config/problems.ts'
export { MemoryMap } from './memory-map.ts'
export {
  type ConfiguredNode,
  type ConfiguredTotem,
  configuredTotem,
  type LinkAddresses,
  type NodeList,
  nodeList,
  type QuorumSettings,
  quorum,
  type RuntimeMember,
  runtimeMembers,
  type Totem,
  type TotemBounds,
  type TotemLink,
  totem,
} from './schemas/corosync.ts'
export type { ConfigSection } from './schemas/sections.ts'
export { type SharedSettings, type ShareSettingsOptions, shareSettings } from './settings/share-settings.ts'
export type { SettingsWarning } from './settings/warnings.ts'
export {
  type ReplicaTuning,
  type TunableReplica,
  type TuneReplicaOptions,
  tuneReplica,
} from './tune-replica.ts'
