// Loads a copy of core that contains a seeded fault, one of the deliberate bugs in catalogue.ts. The source
// files are never modified, so the original stays usable in the same process.
//
// A copy is a single bundle of either `protocol/` and `replica/`, or `machine/` and `model/`. It shares all
// other modules with the original.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { Plugin } from 'esbuild'
import { changesOf, type SeededFault } from './catalogue.ts'

const sourceRoot = fileURLToPath(new URL('../src/', import.meta.url))

/** Modules that can be imported with a fault, by their path relative to `packages/core/src`. */
interface Modules {
  readonly 'machine/state/replicated-state.ts': typeof import('../src/machine/state/replicated-state.ts')
  readonly 'ports/view-merger.ts': typeof import('../src/ports/view-merger.ts')
  readonly 'protocol/engine.ts': typeof import('../src/protocol/engine.ts')
  readonly 'protocol/new-group.ts': typeof import('../src/protocol/new-group.ts')
  readonly 'replica/loop/loop.ts': typeof import('../src/replica/loop/loop.ts')
  readonly 'replica/open/open-replica.ts': typeof import('../src/replica/open/open-replica.ts')
}

type LoopClass = Modules['replica/loop/loop.ts']['Loop']
type OpenReplica = Modules['replica/open/open-replica.ts']['openReplica']

/**
 * Imports a module of core with the fault.
 *
 * @throws {Error} a string that the fault replaces does not occur exactly once, or `path` does not load a
 * file that the fault changes
 */
export async function importFaulty<Path extends keyof Modules>(
  fault: SeededFault,
  path: Path,
): Promise<Modules[Path]> {
  const bundle = await bundleWithFault(fault, path)

  const folder = mkdtempSync(join(tmpdir(), 'quorate-fault-'))
  try {
    const file = join(folder, `${fault}.mjs`)
    writeFileSync(file, bundle)
    return await import(pathToFileURL(file).href)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** Imports the replica's `Loop` with a fault. Returns `undefined` if the caller should use the original. */
export async function loopWith(fault: SeededFault | undefined): Promise<LoopClass | undefined> {
  if (!fault) return undefined

  const { Loop } = await importFaulty(fault, 'replica/loop/loop.ts')
  return Loop
}

/** The environment variable that passes the name of a seeded fault to the processes of a cluster. */
export const faultVariable = 'QUORATE_SEEDED_FAULT'

/** Imports `openReplica` with the fault named in the environment, or returns `undefined` if there is none. */
export async function importFaultyOpenReplica(): Promise<OpenReplica | undefined> {
  const fault = process.env[faultVariable] as SeededFault | undefined
  if (!fault) return undefined

  const { openReplica } = await importFaulty(fault, 'replica/open/open-replica.ts')
  return openReplica
}

/**
 * Reads a source file, and returns its text with the fault's edits applied.
 *
 * @throws {Error} a string that the fault replaces does not occur exactly once
 */
export function faultyText(fault: SeededFault, file: string): string {
  let source = readFileSync(join(sourceRoot, file), 'utf8')
  const edits = changesOf(fault).filter((edit) => edit.file === file)

  for (const { text, becomes = '' } of edits) {
    const occurrences = source.split(text).length - 1
    if (occurrences !== 1) {
      throw new Error(
        `The seeded fault '${fault}' replaces a string that occurs ${occurrences} times in packages/core/src/${file}, and must occur once:\n${text}\nBring packages/core/seeded-faults up to date with that file.`,
      )
    }

    // Passing a function keeps `replace` from interpreting `$` patterns.
    source = source.replace(text, () => becomes)
  }
  return source
}

async function bundleWithFault(fault: SeededFault, path: string): Promise<string> {
  const pendingFiles = new Set(changesOf(fault).map(({ file }) => file))
  const folders = path.startsWith('machine/') ? ['machine', 'model'] : ['protocol', 'replica']

  const { build } = await import('esbuild')
  const { outputFiles } = await build({
    entryPoints: [join(sourceRoot, path)],
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    packages: 'external',
    logLevel: 'error',
    plugins: [bundleOnly(folders), applyFault(fault, pendingFiles)],
  })

  if (pendingFiles.size > 0) {
    throw new Error(
      `${path} does not load ${[...pendingFiles].join()}, which the seeded fault '${fault}' changes.`,
    )
  }
  return outputFiles[0]?.text ?? ''
}

/** A plugin that bundles these top-level folders of core, and imports everything else by its absolute URL. */
function bundleOnly(folders: readonly string[]): Plugin {
  return {
    name: 'bundle-only',
    setup({ onResolve }) {
      onResolve({ filter: /^\.\.\// }, ({ path, resolveDir }) => {
        const target = join(resolveDir, path)
        const [folder = ''] = relative(sourceRoot, target).split('/')
        return folders.includes(folder) ? undefined : { path: pathToFileURL(target).href, external: true }
      })

      // Resolve packages now, because Node cannot find them from the bundle's temporary folder.
      onResolve({ filter: /^[@a-z]/ }, ({ path }) => ({ path: import.meta.resolve(path), external: true }))
    },
  }
}

/** A plugin that edits each of `pendingFiles` as it is loaded, and removes it from the set. */
function applyFault(fault: SeededFault, pendingFiles: Set<string>): Plugin {
  return {
    name: 'seeded-fault',
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const file = relative(sourceRoot, path)
        if (!pendingFiles.has(file)) return undefined

        pendingFiles.delete(file)
        return { contents: faultyText(fault, file), loader: 'ts' }
      })
    },
  }
}
