// Every service has the commands `status`, `config`, `token`, `page` and `tls`, so `@quorate/server` defines them.

import type { Shell } from '@quorate/server/commands'
import { addConnectionOptions, withClient } from './connection.ts'
import type { Io } from './io.ts'
import { GroupClient } from './status.ts'

/** Kinds of names to which an identity can be restricted. */
const prefixKinds: readonly string[] = ['keys', 'locks', 'jobs']

export const shellOf = (io: Io): Shell => ({
  prefixKinds,
  addConnectionOptions,
  withNodes: (command, use) => withClient(GroupClient, command, io, ({ nodes }) => use(nodes)),
  out: (line) => io.out(line),
  problem: (line) => io.problem(line),
})
