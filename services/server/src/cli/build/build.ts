// Bundles a service into a single executable file for Linux hosts. The bundler itself runs on any system.
//
// The file, which we call a build, consists of a short launcher followed by the bundled code. That code runs
// three modules in order: the prologue (prologue.ts), the loader for the native addon that talks to Corosync,
// and the application.

import assert from 'node:assert'
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire, isBuiltin, type SourceMapPayload } from 'node:module'
import { basename, dirname, extname, join, parse, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { checkFileNeeds, renamedGlobals } from './file-needs.ts'
import { ownBuildGlobal } from './own-build.ts'
import { listSourceLines } from './source-lines.ts'

/** Prefers the Node.js in Quorate's package, because Debian 12's is too old. `env` expands `${PATH}`. */
const defaultShebang = `#!/usr/bin/env -S PATH=/usr/lib/quorate/node/bin:\${PATH} node`

/** Number of hex digits of the code's hash that identify a build. */
const buildIdLength = 8

interface BuildServiceOptions extends Pick<BuildOptions, 'conditions'> {
  /** Directories that already contain the native addons. By default, the addons are downloaded. */
  readonly nodePaths?: string[]

  /** Packages and application modules that refer to files on disk but work without them. */
  readonly withoutFiles?: readonly string[]
}

/**
 * Bundles a service, its dependencies, the web page and the native addons for x64 and arm64 into one ES
 * module, which loads nothing but Node.js built-ins.
 *
 * @throws {Error} if the code does not compile or depends on other files, or npm cannot download the addons
 */
export async function buildService(
  entry: string,
  outfile: string,
  { withoutFiles = [], ...options }: BuildServiceOptions = {},
): Promise<void> {
  const shebang = /^#!.*/.exec(readFileSync(entry, 'utf8'))?.[0] ?? defaultShebang
  const prologue = fileURLToPath(new URL(`prologue${extname(import.meta.url)}`, import.meta.url))
  const addonLoader = createRequire(import.meta.url).resolve('@quorate/corosync-ffi/bundle')
  const modules = [prologue, addonLoader, resolve(entry)]
  const nodePaths = options.nodePaths ?? (await downloadAddons(join(addonLoader, '../../package.json')))

  const { outputFiles, metafile } = await build({
    ...options,
    stdin: { contents: formatRootModule(modules), resolveDir: '.' },
    write: false,
    metafile: true,
    // The paths in the source map are relative to this file, which is never written.
    outfile: 'bundle.js',
    sourcemap: 'external',
    sourcesContent: false,
    bundle: true,
    platform: 'node',
    target: 'node26',
    // Only ESM supports top-level `await`. The launcher runs the code as a script, however, so the next three
    // options remove all other module syntax.
    format: 'esm',
    plugins: [requireBuiltins, omitAddons],
    define: renamedGlobals,
    supported: { 'dynamic-import': false },
    loader: { '.node': 'binary' },
    nodePaths,
  })
  const readOutput = (suffix: string): string =>
    `${outputFiles.find(({ path }) => path.endsWith(suffix))?.text}`
  const code = readOutput('.js')
  const sourceMap: SourceMapPayload = JSON.parse(readOutput('.map'))

  const application = metafile.inputs['<stdin>']?.imports[modules.length - 1]
  assert(application)
  checkFileNeeds(code, metafile, application.path, withoutFiles)

  mkdirSync(dirname(outfile), { recursive: true })
  writeFileSync(outfile, wrapInLauncher(shebang, parse(outfile).name, code, sourceMap))
  chmodSync(outfile, 0o755)
}

/** Returns the source of a module that imports `paths` in order. */
function formatRootModule(paths: readonly string[]): string {
  const bindings = paths.map((_, index) => `m${index}`)
  const imports = paths.map((path, index) => `import * as ${bindings[index]} from ${JSON.stringify(path)}`)

  // Use every binding, because esbuild drops an unused module whose package.json has `sideEffects: false`.
  return `${imports.join('\n')}\nObject.freeze([${bindings.join(', ')}])`
}

/** Turns imports of Node.js built-ins into `require` calls. */
const requireBuiltins: Plugin = {
  name: 'require built-in modules',
  setup({ onResolve, onLoad }) {
    const namespace = 'built-in'

    onResolve({ filter: /^[\w:/]+$/ }, ({ path, kind }) =>
      kind === 'import-statement' && isBuiltin(path) ? { path, namespace } : undefined,
    )
    onLoad({ filter: /./, namespace }, ({ path }) => ({ contents: `module.exports = require('${path}')` }))
  },
}

/**
 * Replaces native addons with modules that throw, which lets their packages use a fallback. koffi is the
 * exception, because our own loader knows how to load it from bytes.
 */
const omitAddons: Plugin = {
  name: 'omit native addons',
  setup({ onLoad }) {
    onLoad({ filter: /\.node$/ }, ({ path }) => {
      if (basename(path) === 'koffi.node') return undefined

      const message = JSON.stringify(`A build does not contain the native addon ./${basename(path)}`)
      return {
        contents: `module.exports = {}; throw Object.assign(new Error(${message}), { code: 'MODULE_NOT_FOUND' })`,
      }
    })
  },
}

/**
 * Returns the contents of the build. The code is embedded as a string so that even Node.js 12 can parse the
 * file and report that it is too old. This also denies the code access to `import()`.
 */
function wrapInLauncher(shebang: string, name: string, code: string, sourceMap: SourceMapPayload): string {
  const id = createHash('sha256').update(code).digest('hex').slice(0, buildIdLength)
  const formatLauncher = (sourceLines: string): string => `${shebang}
import { createRequire } from 'module'
import { fileURLToPath } from 'url'
import { runInThisContext } from 'vm'
const [major, minor] = process.versions.node.split('.').map(Number)
if (major < 26 || (major === 26 && minor < 9)) {
  console.error('This build needs Node.js 26.9 or newer, but ' + process.execPath + ' is ' + process.version + ". Install a newer one, or Quorate's Debian package")
  process.exit(1)
}
const path = fileURLToPath(import.meta.url)
globalThis.${ownBuildGlobal} = { id: '${id}', name: ${JSON.stringify(name)}, path, isLoading: true, sourceLines: ${JSON.stringify(sourceLines)} }
const failUnsettled = () => { process.exitCode = 13 }
process.on('beforeExit', failUnsettled)
runInThisContext(\`(async (require, __importMeta) => { 'use strict';`

  // The offset makes the line numbers in stack traces match those in the file.
  const lineOffset = formatLauncher('').split('\n').length - 1
  const launcher = formatLauncher(listSourceLines(code, sourceMap, lineOffset + 2))
  const scriptOptions = `{ filename: path, lineOffset: ${lineOffset} }`
  const escapedCode = code.replaceAll(/\\|`|\$\{/g, '\\$&')

  return `${launcher}
${escapedCode}})\`, ${scriptOptions})(createRequire(path), import.meta).then(() => process.off('beforeExit', failUnsettled))
`
}

/**
 * Downloads the native addons for every target platform, since npm normally installs only the local
 * platform's. Returns the directories from which they can be resolved.
 *
 * @param manifestPath the package.json that lists the addons as optional dependencies
 */
function downloadAddons(manifestPath: string): Promise<string[]> {
  const addons: Record<string, string> = JSON.parse(readFileSync(manifestPath, 'utf8')).optionalDependencies
  return Promise.all(Object.entries(addons).map(([name, version]) => downloadAddon(`${name}@${version}`)))
}

async function downloadAddon(addon: string): Promise<string> {
  const cacheDirectory = resolve('node_modules/.cache/quorate', addon)

  // npm writes package.json last, so an interrupted download does not count as cached.
  const isCached = existsSync(join(cacheDirectory, 'package.json'))
  if (!isCached) {
    const flags = ['--force', '--prefer-offline', '--ignore-scripts', '--no-audit', '--save']
    await promisify(execFile)('npm', ['install', addon, '--prefix', cacheDirectory, ...flags]).catch(
      (cause) => {
        const advice = 'The first build needs access to the npm registry'
        throw new Error(`Cannot download ${addon}. ${advice}.\n${cause.message}`, { cause })
      },
    )
  }

  return join(cacheDirectory, 'node_modules')
}
