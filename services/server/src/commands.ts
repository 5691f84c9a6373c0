// The commands that the programs of all services have. This file is an entry point of its own, because loading the rest
// of the server would make each command of the shell slow.

import type { Command } from '@quorate/command-line'
import { type Shell, tokenCommands } from './access/commands.ts'
import { tlsCommands } from './tls/commands.ts'

export type { Shell }

/** Adds the commands `token`, `page` and `tls` to a program. */
export function accessCommands(program: Command, shell: Shell): void {
  tokenCommands(program, shell)
  tlsCommands(program, shell)
}
