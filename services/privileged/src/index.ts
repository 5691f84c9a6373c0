// Clients for the two helper processes that may run as root: the launcher, which runs the commands of jobs,
// and the editor, which changes Corosync's node list.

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
