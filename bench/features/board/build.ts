// Bundles the board into one file, as its author would with `quorate-build`.

import { fileURLToPath } from 'node:url'
// biome-ignore lint/style/noRestrictedImports: the package offers only the CLI, which cannot build from the sources
import { buildService } from '../../../services/server/src/cli/build/build.ts'
import type { Shipped } from '../../compare/shipped.ts'
import { type CommandLine, runsFromSources } from '../../support/line-program.ts'

const entry = fileURLToPath(new URL('main.ts', import.meta.url))

/** Returns the command line that runs the file on the package's Node.js. */
export async function buildBoard({ runtime }: Shipped, file: string): Promise<CommandLine> {
  await buildService(entry, file, runsFromSources ? { conditions: ['@quorate/source'] } : {})
  return [...runtime, file]
}
