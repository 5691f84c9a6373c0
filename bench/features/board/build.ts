// Bundles the board into one file with `quorate-build`, as its author would for a cluster.

import { fileURLToPath } from 'node:url'
import type { Shipped } from '../../compare/shipped.ts'
import { runTool } from '../../support/compile.ts'
import { type CommandLine, sourceCommand } from '../../support/line-program.ts'

const builder = new URL('../../../services/server/src/cli/build/main.ts', import.meta.url)
const entry = fileURLToPath(new URL('main.ts', import.meta.url))

/** Returns the command line that runs the file on the package's Node.js. */
export function buildBoard({ runtime }: Shipped, file: string): CommandLine {
  runTool(...sourceCommand(builder, entry, file))
  return [...runtime, file]
}
