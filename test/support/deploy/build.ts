import { readFileSync } from 'node:fs'
import { join } from 'node:path'
// biome-ignore lint/style/noRestrictedImports: the package offers only the CLI, which cannot build from the sources
import { buildService } from '../../../packages/server/src/cli/build/build.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const folder = temporaryFolder('build')

/** Returns the one-file build of a service in this workspace. The web page must have been built. */
export async function buildFromSources(entry: string, name: string): Promise<Buffer> {
  const file = join(folder, `${name}.mjs`)
  await buildService(entry, file, { conditions: ['@quorate/source'] })
  return readFileSync(file)
}
