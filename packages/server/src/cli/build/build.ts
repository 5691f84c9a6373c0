// Bundles a service into one file for Linux hosts, on whichever system it is developed.

import assert from 'node:assert'
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { basename, dirname, extname, join, parse, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { checkFileNeeds, renamedGlobals } from './file-needs.ts'
import { ownBuildGlobal } from './own-build.ts'

/**
 * Prefers the Node.js of Quorate's Debian package, because Debian 12's own is too old. `env` expands the
 * variable.
 */
const defaultShebang = `#!/usr/bin/env -S PATH=/usr/lib/quorate/node/bin:\${PATH} node`

interface Options extends Pick<BuildOptions, 'conditions'> {
  /** Replaces the download of the native code. */
  readonly nodePaths?: string[]
  /** Packages, and modules of the application, that look for files but work without them. */
  readonly withoutFiles?: readonly string[]
}

/**
 * Writes a service with its dependencies, the web page and the native code for x64 and arm64 into one ES
 * module. The module loads no other code, except the built-in modules of Node.js.
 *
 * @throws {Error} the code does not compile, it needs other files, or npm cannot download the native code
 */
export async function buildService(
  entry: string,
  outfile: string,
  { withoutFiles = [], ...options }: Options = {},
): Promise<void> {
  const shebang = /^#!.*/.exec(readFileSync(entry, 'utf8'))?.[0] ?? defaultShebang
  const prologue = fileURLToPath(new URL(`prologue${extname(import.meta.url)}`, import.meta.url))
  const loader = createRequire(import.meta.url).resolve('@quorate/corosync-ffi/bundle')
  const imports = [prologue, loader, resolve(entry)].map(
    (path, place) => `import * as m${place} from ${JSON.stringify(path)}`,
  )
  const { outputFiles, metafile } = await build({
    ...options,
    // esbuild drops an unused module if its package.json has `sideEffects: false`.
    stdin: { contents: `${imports.join('\n')}\nObject.freeze([m0, m1, m2])`, resolveDir: '.' },
    write: false,
    metafile: true,
    bundle: true,
    platform: 'node',
    target: 'node20',
    // Only this format has a top-level `await`. The next three options remove all other syntax of modules.
    format: 'esm',
    plugins: [requireBuiltins, omitAddons],
    define: renamedGlobals,
    supported: { 'dynamic-import': false },
    loader: { '.node': 'binary' },
    nodePaths: options.nodePaths ?? (await downloadAddons(join(loader, '../../package.json'))),
  })
  const code = `${outputFiles[0]?.text}`
  const application = metafile.inputs['<stdin>']?.imports[2]
  assert(application)
  checkFileNeeds(code, metafile, application.path, withoutFiles)
  mkdirSync(dirname(outfile), { recursive: true })
  writeFileSync(outfile, formatFile(shebang, parse(outfile).name, code))
  chmodSync(outfile, 0o755)
}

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
 * Only our loader of koffi expects an addon as bytes. Other packages get an error, so that they can use their
 * fallback.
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
 * Wraps the code in a string, so that Node.js 12 can parse the file, and say that it is too old. Code that
 * runs from a string also has no `import()`. Stack traces have the line numbers of the file.
 */
function formatFile(shebang: string, name: string, code: string): string {
  const id = createHash('sha256').update(code).digest('hex').slice(0, 8)
  const head = `${shebang}
import { createRequire } from 'module'
import { fileURLToPath } from 'url'
import { runInThisContext } from 'vm'
const [major, minor] = process.versions.node.split('.').map(Number)
if (major < 20 || (major === 20 && minor < 19)) {
  console.error('This build needs Node.js 20.19 or newer, but ' + process.execPath + ' is ' + process.version + ". Install a newer one, or Quorate's Debian package")
  process.exit(1)
}
const path = fileURLToPath(import.meta.url)
globalThis.${ownBuildGlobal} = { id: '${id}', name: ${JSON.stringify(name)}, path, isLoading: true }
const failUnsettled = () => { process.exitCode = 13 }
process.on('beforeExit', failUnsettled)
runInThisContext(\`(async (require, __importMeta) => { 'use strict';`
  const options = `{ filename: path, lineOffset: ${head.split('\n').length - 1} }`
  return `${head}
${code.replaceAll(/\\|`|\$\{/g, '\\$&')}})\`, ${options})(createRequire(path), import.meta).then(() => process.off('beforeExit', failUnsettled))
`
}

/**
 * npm installs native code only for its own system. This downloads it once for all hosts, and returns its
 * folders.
 *
 * @param manifest path of the package.json whose optional dependencies contain the code
 */
function downloadAddons(manifest: string): Promise<string[]> {
  const addons: Record<string, string> = JSON.parse(readFileSync(manifest, 'utf8')).optionalDependencies
  return Promise.all(
    Object.entries(addons).map(async ([name, version]) => {
      const addon = `${name}@${version}`
      const folder = resolve('node_modules/.cache/quorate', addon)
      const flags = ['--force', '--prefer-offline', '--ignore-scripts', '--no-audit', '--save']
      // npm writes package.json last, so an interrupted download is repeated.
      if (!existsSync(join(folder, 'package.json'))) {
        await promisify(execFile)('npm', ['install', addon, '--prefix', folder, ...flags]).catch((cause) => {
          const advice = 'The first build needs access to the npm registry'
          throw new Error(`Cannot download ${addon}. ${advice}.\n${cause.message}`, { cause })
        })
      }
      return join(folder, 'node_modules')
    }),
  )
}
