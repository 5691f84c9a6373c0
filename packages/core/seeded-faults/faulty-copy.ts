// Imports copies of core that contain a seeded fault. The original stays usable in the same process.
//
// A copy holds the modules of `protocol/` and `replica/`, or those of `machine/` and `model/`, compiled into
// one file. It imports all other modules of core unchanged.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { changesOf, type SeededFault } from './catalogue.ts'

const sources = fileURLToPath(new URL('../src/', import.meta.url))

/** Modules that can be imported with a fault, by path below `packages/core/src`. */
interface Modules {
  readonly 'machine/state/replicated-state.ts': typeof import('../src/machine/state/replicated-state.ts')
  readonly 'protocol/engine.ts': typeof import('../src/protocol/engine.ts')
  readonly 'replica/loop/loop.ts': typeof import('../src/replica/loop/loop.ts')
  readonly 'replica/open/open-replica.ts': typeof import('../src/replica/open/open-replica.ts')
}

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
  const text = await compile(fault, path)
  const folder = mkdtempSync(join(tmpdir(), 'quorate-fault-'))
  try {
    const file = join(folder, `${fault}.mjs`)
    writeFileSync(file, text)
    return await import(pathToFileURL(file).href)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** Returns the replica's loop with the fault, or `undefined` (the original loop) if there is no fault. */
export const loopWith = async (
  fault: SeededFault | undefined,
): Promise<Modules['replica/loop/loop.ts']['Loop'] | undefined> =>
  fault && (await importFaulty(fault, 'replica/loop/loop.ts')).Loop

/** Environment variable that names a seeded fault for the processes of a cluster. */
export const faultVariable = 'QUORATE_SEEDED_FAULT'

/** Returns `openReplica` with the seeded fault that the environment names; `undefined` if it names none. */
export async function importFaultyOpenReplica(): Promise<
  Modules['replica/open/open-replica.ts']['openReplica'] | undefined
> {
  const fault = process.env[faultVariable] as SeededFault | undefined
  return fault && (await importFaulty(fault, 'replica/open/open-replica.ts')).openReplica
}

/**
 * Returns the text of a source file with the fault.
 *
 * @throws {Error} a string that the fault replaces does not occur exactly once
 */
export function faultyText(fault: SeededFault, file: string): string {
  let source = readFileSync(join(sources, file), 'utf8')
  for (const { text, becomes = '' } of changesOf(fault).filter((change) => change.file === file)) {
    const times = source.split(text).length - 1
    if (times !== 1) {
      throw new Error(
        `The seeded fault '${fault}' replaces a string that occurs ${times} times in packages/core/src/${file}, and must occur once:\n${text}\nBring packages/core/seeded-faults up to date with that file.`,
      )
    }
    source = source.replace(text, () => becomes)
  }
  return source
}

async function compile(fault: SeededFault, path: string): Promise<string> {
  /** Files that the fault changes, and that the module has not loaded yet. */
  const notLoaded = new Set(changesOf(fault).map(({ file }) => file))
  const copied = path.startsWith('machine/') ? ['machine', 'model'] : ['protocol', 'replica']
  const { build } = await import('esbuild')
  const { outputFiles } = await build({
    entryPoints: [join(sources, path)],
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    packages: 'external',
    logLevel: 'error',
    plugins: [
      {
        name: 'seeded-fault',
        setup({ onLoad, onResolve }) {
          onResolve({ filter: /^\.\.\// }, ({ path: imported, resolveDir }) => {
            const target = join(resolveDir, imported)
            const [top = ''] = relative(sources, target).split('/')
            return copied.includes(top) ? undefined : { path: pathToFileURL(target).href, external: true }
          })
          // The copy lies in a folder from which no package can be found.
          onResolve({ filter: /^[@a-z]/ }, ({ path: name }) => ({
            path: import.meta.resolve(name),
            external: true,
          }))
          onLoad({ filter: /\.ts$/ }, ({ path: loaded }) => {
            const file = relative(sources, loaded)
            if (!notLoaded.delete(file)) return undefined
            return { contents: faultyText(fault, file), loader: 'ts' }
          })
        },
      },
    ],
  })
  if (notLoaded.size > 0) {
    throw new Error(
      `${path} does not load ${[...notLoaded].join()}, which the seeded fault '${fault}' changes.`,
    )
  }
  return outputFiles[0]?.text ?? ''
}
