// The administration commands that every service's CLI shares, and helpers for writing more of them. This is
// a separate entry point because loading the rest of the server would slow down every command.

import type { Command } from '../command-line/index.ts'
import { addConfigCommands } from './config.ts'
import { addEffectsCommand } from './effects.ts'
import { addEventsCommand } from './events.ts'
import { addFencedCommand } from './fenced.ts'
import { addMembersCommands } from './members.ts'
import { addNodeCommands } from './node.ts'
import { addRecoveryCommands } from './recovery/commands.ts'
import type { Shell } from './shell.ts'
import { addStatusCommand } from './status.ts'
import { addBackupCommand, addStorageCommands } from './storage/commands.ts'
import { addTlsCommands } from './tls.ts'
import { addTokenCommands } from './tokens.ts'
import { addUpgradeCommands } from './upgrade.ts'

export { linkHint, nameLinks, readLinks } from '../../admin/status/links.ts'
export { hungCorosyncHint } from '../../admin/status/ring-health.ts'
export { addConventions, findCommand } from '../command-line/conventions.ts'
export { duration, durationUpTo } from '../command-line/duration.ts'
export {
  type AccessOptions,
  checkMayAdmit,
  describeStrays,
  isSandboxed,
  listAdmissions,
  setCorosyncAccess,
} from '../host/corosync-access.ts'
export {
  corosyncPaths,
  findOwnEntry,
  linksMax,
  listLinks,
  listValues,
  locateAccessFile,
  readNodeList,
} from '../host/corosync-conf.ts'
export { execute } from '../host/execute.ts'
export { readIfExists, replaceFile } from '../host/files.ts'
export { isExposed, listSecretFiles } from '../host/secrets.ts'
export { listServices } from '../host/services.ts'
export { readEnvironmentFile } from '../host/settings.ts'
export {
  attachHint,
  findServiceProblem,
  hasServiceUnit,
  isCorosyncRunning,
  unresponsive,
} from '../host/unit-state.ts'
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
  type LoadedMachine,
  type ServiceInfo,
  toCliError,
  unlessAborted,
  warnOnInterrupt,
  withClient,
  withoutRepeats,
} from './shell.ts'
export { createCallPreparer } from './single-calls.ts'
export { loadStorageActions } from './storage/commands.ts'

/** Adds the administration commands to a CLI, in the order in which its help lists them. */
export function operatorCommands(cli: Command, shell: Shell): void {
  addStatusCommand(cli, shell)
  addEventsCommand(cli, shell)
  addEffectsCommand(cli, shell)
  addMembersCommands(cli, shell)
  addNodeCommands(cli, shell)
  addUpgradeCommands(cli, shell)
  addConfigCommands(cli, shell)
  addTokenCommands(cli, shell)
  addTlsCommands(cli, shell)
  addFencedCommand(cli, shell)
  addRecoveryCommands(cli, shell)
  addBackupCommand(cli, shell)

  cli.commandsGroup('Commands for a backup, or the storage of a stopped node:')
  addStorageCommands(cli, shell)

  // Restore the default help heading for any commands that the caller adds.
  cli.commandsGroup('Commands:')
}
