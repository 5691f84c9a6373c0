// The commands that the CLIs of all services have. This file is a separate entry point, because loading the rest
// of the server would make each command of the shell slow.

import { type Shell, tokenCommands } from '../access/commands.ts'
import type { Command } from '../command-line/index.ts'
import { configCommands } from '../settings/commands.ts'
import { tlsCommands } from '../tls/commands.ts'

export { generateToken, hashToken } from '../access/tokens.ts'
export { addConventions, findCommand } from '../command-line/conventions.ts'
export { duration, durationUpTo } from '../command-line/duration.ts'
export { listSettings } from '../settings/commands.ts'
export { showStatus, stateText, statusCommand } from '../status/commands.ts'
export type { Shell }

/** Adds the commands `config`, `token`, `page` and `tls` to a CLI. */
export function accessCommands(cli: Command, shell: Shell): void {
  configCommands(cli, shell)
  tokenCommands(cli, shell)
  tlsCommands(cli, shell)
}
