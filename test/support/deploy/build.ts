import { readFileSync } from 'node:fs'
import { join } from 'node:path'
// biome-ignore lint/style/noRestrictedImports: the package offers only the CLI, which cannot build from the sources
import { buildService } from '../../../services/server/src/cli/build/build.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const outputFolder = temporaryFolder('build')

/** Bundles a service from this workspace into one file and returns its contents. Build the web page first. */
export async function buildFromSources(entry: string, name: string): Promise<Buffer> {
  const file = join(outputFolder, `${name}.mjs`)
  await buildService(entry, file, { conditions: ['@quorate/source'] })
  return readFileSync(file)
}
