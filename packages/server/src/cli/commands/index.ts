// The commands that the CLIs of all services have. This file is a separate entry point, because loading the
// rest of the server would make each command of the shell slow.

import type { Command } from '../command-line/index.ts'
import { configCommands } from './config.ts'
import { eventsCommand } from './events.ts'
import { fencedCommand } from './fenced.ts'
import { forceCommand } from './force.ts'
import { membersCommands } from './members.ts'
import { nodeCommands } from './node.ts'
import type { Shell } from './shell.ts'
import { statusCommand } from './status.ts'
import { backupCommand, storageCommands } from './storage/commands.ts'
import { tlsCommands } from './tls.ts'
import { tokenCommands } from './tokens.ts'
import { upgradeCommands } from './upgrade.ts'

export { linkHint, nameLinks, readLinks } from '../../admin/status/links.ts'
export { hungCorosyncHint } from '../../admin/status/ring-health.ts'
export { addConventions, findCommand } from '../command-line/conventions.ts'
export { duration, durationUpTo } from '../command-line/duration.ts'
export { describeStrays, isSandboxed, listAdmissions } from '../host/corosync-access.ts'
export {
  corosyncPaths,
  findOwnEntry,
  linksMax,
  listLinks,
  listValues,
  readNodeList,
} from '../host/corosync-conf.ts'
export { execute } from '../host/execute.ts'
export { readIfExists, replaceFile } from '../host/files.ts'
export { isExposed, listSecretFiles } from '../host/secrets.ts'
export { listServices } from '../host/services.ts'
export { findServiceProblem, hasServiceUnit, unresponsive } from '../host/unit-state.ts'
export { listSettings } from './config.ts'
export { Failover } from './failover.ts'
export { GroupClient } from './group-client.ts'
export { describeTolerance } from './members.ts'
export { findNode } from './node.ts'
export { type AskedService, askService } from './other-services.ts'
export { peerHint, probeAny } from './probe.ts'
export {
  announceWait,
  type Closable,
  closing,
  createShell,
  explain,
  forShell,
  type LoadedMachine,
  noteInterruption,
  type ServiceInfo,
  unlessAborted,
  withClient,
  withoutRepeats,
} from './shell.ts'
export { loadStorageActions } from './storage/commands.ts'

/** Adds the operator's commands to a CLI. */
export function operatorCommands(cli: Command, shell: Shell): void {
  statusCommand(cli, shell)
  eventsCommand(cli, shell)
  membersCommands(cli, shell)
  nodeCommands(cli, shell)
  upgradeCommands(cli, shell)
  configCommands(cli, shell)
  tokenCommands(cli, shell)
  tlsCommands(cli, shell)
  fencedCommand(cli, shell)
  forceCommand(cli, shell)
  backupCommand(cli, shell)
  cli.commandsGroup('Commands for a backup, or the storage of a stopped node:')
  storageCommands(cli, shell)
  cli.commandsGroup('Commands:')
}
export { prepareCallsOf } from './single-calls.ts'
