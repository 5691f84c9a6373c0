// `quorate config`, `token`, `page` and `tls`. Every service has these commands, so `@quorate/server` defines them.

import type { Command } from '@quorate/command-line'
import { accessCommands } from '@quorate/server/commands'
import { addConnectionOptions, withClient } from './connection.ts'
import type { Io } from './io.ts'
import { GroupClient } from './status.ts'

/** Kinds of names to which an identity can be restricted. */
export const prefixKinds: readonly string[] = ['keys', 'locks', 'jobs']

export const tokenCommands = (program: Command, io: Io): void =>
  accessCommands(program, {
    prefixKinds,
    addConnectionOptions,
    withNodes: (command, use) => withClient(GroupClient, command, io, ({ nodes }) => use(nodes)),
    out: (line) => io.out(line),
    problem: (line) => io.problem(line),
  })
