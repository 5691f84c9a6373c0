// Bundles a simulation of the services into one file, optionally with a *seeded fault*: a deliberate bug,
// applied as a text replacement, that the simulation must detect.

import { readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { root } from '@quorate/test-support/workspace'
import { build, type Plugin } from 'esbuild'
import { plantedBugs } from '../../test/service-simulation/planted-bugs.ts'
import { type SourceEdit, seededFaults } from '../../test/service-simulation/seeded-faults.ts'

export const allFaults = { ...seededFaults, ...plantedBugs }

const folder = temporaryFolder('simulation')

/**
 * Returns the path of a temporary file with the module and all sources of this workspace that it imports.
 *
 * @param entry path below the root
 * @throws {Error} there is no such fault, or it no longer fits the sources
 */
export async function bundleWithFault(entry: string, fault?: string): Promise<string> {
  const changes = fault === undefined ? [] : allFaults[fault]?.changes
  if (changes === undefined) {
    throw new Error(
      `There is no seeded fault '${fault}'. Choose one of: ${Object.keys(allFaults).join(', ')}`,
    )
  }

  return bundleWithChanges(entry, fault ?? 'original', changes)
}

/** Like `bundleWithFault`, for a fault that is not in `allFaults`. The temporary file is called `name`. */
export async function bundleWithChanges(
  entry: string,
  name: string,
  changes: readonly SourceEdit[],
): Promise<string> {
  const outfile = join(folder, `${name}.mjs`)

  const plugin: Plugin = {
    name: 'seeded-fault',
    setup({ onLoad, onResolve, resolve }) {
      // The web page may not be built.
      onResolve({ filter: /^\.\.\/dist\// }, ({ path, resolveDir }) => ({
        path: pathToFileURL(join(resolveDir, path)).href,
        external: true,
      }))

      // Dependencies stay where they are installed.
      onResolve({ filter: /^[@a-z]/ }, async ({ path, kind, resolveDir, pluginData }) => {
        // Our own call to `resolve` comes back to this hook, so we mark it to avoid endless recursion.
        if (pluginData === 'resolving') return undefined

        const found = await resolve(path, { kind, resolveDir, pluginData: 'resolving' })
        return found.path.includes('/node_modules/')
          ? { path: pathToFileURL(found.path).href, external: true }
          : found
      })

      // Code that locates files through `import.meta.url` must still see the URL of its source file.
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const text = applyChanges(relative(root, path), changes)
        return {
          contents: text.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path).href)),
          loader: 'ts',
        }
      })
    },
  }

  await build({
    entryPoints: [join(root, entry)],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    conditions: ['@quorate/source'],
    logLevel: 'error',
    plugins: [plugin],
  })

  return outfile
}

/**
 * Returns a source file with its changes.
 *
 * @throws {Error} the text of a change does not occur exactly once
 */
export function applyChanges(file: string, changes: readonly SourceEdit[]): string {
  let source = readFileSync(join(root, file), 'utf8')

  for (const { text, becomes = '' } of changes.filter((change) => change.file === file)) {
    const parts = source.split(text)
    if (parts.length !== 2) {
      throw new Error(
        `A seeded fault replaces a string that occurs ${parts.length - 1} times in ${file}, and must occur once:\n${text}`,
      )
    }
    source = parts.join(becomes)
  }

  return source
}
