// This entry point is for Quorate's own simulation of the protocol (`npm run simulate`). It can change with
// any version, so applications should use `simulate` from `@quorate/testkit`.

export { run as simulateFile } from './simulate/cli/run.ts'
export type { Played } from './simulate/replicas/play.ts'
export { type ProtocolRunOptions, playProtocol, shrinkProtocol } from './simulate/replicas/protocol-run.ts'
export { drawSetting, type SettingChoice } from './simulate/replicas/setting.ts'
export type { Shrunk } from './simulate/run.ts'
export { runJobs, serveJobs } from './simulate/workers.ts'
export type { DiskLife } from './simulate/world/disk.ts'
export { denseFaults } from './simulate/world/fault-plan.ts'
export { Random } from './simulate/world/random.ts'
export { VirtualClock } from './virtual/clock.ts'
export { VirtualProcess } from './virtual/process.ts'
export {
  ServiceCluster,
  type ServiceClusterOptions,
  type Way,
  ways,
} from './virtual/service/service-cluster.ts'
