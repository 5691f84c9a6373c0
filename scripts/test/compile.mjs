// Compiles the workspace once for all processes of a test run. A run starts hundreds of processes, and each
// of them would otherwise compile what it loads.

import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build, stop, transform } from 'esbuild'
import { packageFolders, root } from '../bootstrap.mjs'
import { bundleFolder, compiledFolder } from './hooks.mjs'

const target = 'node26'

/** An esbuild chunk that no run has written for a day comes from earlier sources, and is deleted. */
const chunkAgeMsMax = 86_400_000

const skippedFolders = new Set(['node_modules', 'dist', 'coverage', '.git'])

/** Updates the compiled files, from which `hooks.mjs` loads. Takes two seconds on a fresh clone. */
export async function compileWorkspace() {
  await Promise.all([...sourcesBelow('.').map(compile), bundlePackages()])
  await stop()
}

/** Returns the paths of all TypeScript files, without declarations. */
function sourcesBelow(folder) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return skippedFolders.has(entry.name) ? [] : sourcesBelow(path)
    return path.endsWith('.ts') && !path.endsWith('.d.ts') ? [path] : []
  })
}

async function compile(path) {
  const source = join(root, path)
  const compiled = join(compiledFolder, path)
  const { mtime } = statSync(source)

  // A compiled file gets its source's modification time, so equal times mean that it is up to date.
  if (statSync(compiled, { throwIfNoEntry: false })?.mtime.getTime() === mtime.getTime()) return

  const text = readFileSync(source, 'utf8')
  const options = {
    loader: 'ts',
    target,
    keepNames: true,
    sourcefile: basename(source),
    sourcemap: 'inline',
    sourcesContent: false,
  }

  // A syntax error should fail only the tests that load this file.
  const { code } = await transform(text, { ...options, logLevel: 'silent' }).catch(({ message }) => ({
    code: `throw new SyntaxError(${JSON.stringify(message)})`,
  }))

  replaceFile(compiled, code)
  utimesSync(compiled, mtime, mtime)
}

/**
 * Bundles each package export into one file. Code that several exports use goes into further files. A process
 * that imports `@quorate/core` then loads a few files instead of 250, which is five times faster.
 */
async function bundlePackages() {
  const { outputFiles } = await build({
    entryPoints: packageExports(),
    outdir: bundleFolder,
    bundle: true,
    splitting: true,
    keepNames: true,
    write: false,
    format: 'esm',
    platform: 'node',
    target,
    conditions: ['@quorate/source'],
    sourcemap: 'inline',
    sourcesContent: false,
    plugins: [keepLocations],
  }).catch(() => process.exit(1)) // esbuild has printed the error.

  for (const { path, contents } of outputFiles) replaceFile(path, contents)
  removeStaleChunks()
}

function removeStaleChunks() {
  for (const name of readdirSync(bundleFolder)) {
    const path = join(bundleFolder, name)
    // Another test run may rename or delete a file after it was listed.
    const file = statSync(path, { throwIfNoEntry: false })
    if (name.startsWith('chunk-') && file?.mtimeMs < Date.now() - chunkAgeMsMax) rmSync(path, { force: true })
  }
}

/** Returns the source file of each package export, by the name with which it is imported. */
function packageExports() {
  return Object.fromEntries(
    packageFolders().flatMap((path) => {
      const folder = join(root, path)
      const { name, exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
      return Object.entries(exports).map(([subpath, conditions]) => [
        join(name, subpath),
        join(folder, conditions['@quorate/source']),
      ])
    }),
  )
}

/** An esbuild plugin: leaves dependencies in place, and lets `import.meta.url` name the source file. */
const keepLocations = {
  name: 'keep-locations',
  setup({ onLoad, onResolve, resolve }) {
    // The web page may not be built yet, and native code for other platforms may not be installed.
    onResolve({ filter: /^\.\.\/dist\// }, ({ path, resolveDir }) => ({
      path: pathToFileURL(join(resolveDir, path)).href,
      external: true,
    }))
    onResolve({ filter: /\.node$/ }, () => ({ external: true }))

    onResolve({ filter: /^[^./]/ }, async ({ path, kind, resolveDir, pluginData }) => {
      // Our own call to `resolve` comes back to this hook, so we mark it to avoid endless recursion.
      if (pluginData === 'resolving') return undefined

      const found = await resolve(path, { kind, resolveDir, pluginData: 'resolving' })
      if (!found.path.includes('/node_modules/')) return found
      return { path: pathToFileURL(found.path).href, external: true }
    })

    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const text = readFileSync(path, 'utf8')
      const url = JSON.stringify(pathToFileURL(path).href)
      return { contents: text.replaceAll('import.meta.url', url), loader: 'ts' }
    })
  },
}

/** Replaces the file in one step, since other test runs may be reading it. */
function replaceFile(path, contents) {
  const unfinished = `${path}.${process.pid}`
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(unfinished, contents)
  renameSync(unfinished, path)
}
