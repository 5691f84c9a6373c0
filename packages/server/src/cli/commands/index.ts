// The commands that the CLIs of all services have. This file is a separate entry point, because loading the rest
// of the server would make each command of the shell slow.

import type { Command } from '../command-line/index.ts'
import { configCommands } from './config.ts'
import { tlsCommands } from './tls.ts'
import { type Shell, tokenCommands } from './tokens.ts'

export { generateToken, hashToken } from '../../access/tokens.ts'
export { addConventions, findCommand } from '../command-line/conventions.ts'
export { duration, durationUpTo } from '../command-line/duration.ts'
export { listSettings } from './config.ts'
export { showStatus, stateText, statusCommand } from './status.ts'
export type { Shell }

/** Adds the commands `config`, `token`, `page` and `tls` to a CLI. */
export function accessCommands(cli: Command, shell: Shell): void {
  configCommands(cli, shell)
  tokenCommands(cli, shell)
  tlsCommands(cli, shell)
}
