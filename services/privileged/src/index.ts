export { CommandLost, type Exit, type LaunchOptions } from './connection.ts'
export {
  type Launcher,
  ownLauncher,
  PrivilegedLauncher,
  type PrivilegedOptions,
  programForThisHost,
} from './launcher.ts'
export {
  editNodeList,
  leaveCluster,
  managedMark,
  type NodeEntry,
  type NodeListChanges,
} from './node-list.ts'
