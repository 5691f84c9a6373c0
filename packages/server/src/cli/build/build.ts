// Bundles a service into one file for Linux hosts, on whichever system it is developed.

import { execFile } from 'node:child_process'
import { chmodSync, existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { type BuildOptions, build } from 'esbuild'

/** Prefers the Node.js of Quorate's Debian package, because Debian 12's own is too old. `env` expands the variable. */
const shebang = `#!/usr/bin/env -S PATH=/usr/lib/quorate/node/bin:\${PATH} node`

/**
 * Writes a service with its dependencies, the web page and the native code for x64 and arm64 into one ES module.
 *
 * @throws {Error} the code does not compile, or npm cannot download the native code
 */
export async function buildService(
  entry: string,
  outfile: string,
  options: Pick<BuildOptions, 'conditions'> = {},
): Promise<void> {
  const loader = createRequire(import.meta.url).resolve('@quorate/corosync-ffi/bundle')
  await build({
    ...options,
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'esm',
    loader: { '.node': 'binary' },
    inject: [loader],
    nodePaths: await downloadAddons(join(loader, '../../package.json')),
    banner: { js: readFileSync(entry, 'utf8').startsWith('#!') ? '' : shebang },
  })
  chmodSync(outfile, 0o755)
}

/**
 * npm installs native code only for its own system. This downloads it once for all hosts, and returns its folders.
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
      if (!existsSync(join(folder, 'package.json')))
        await promisify(execFile)('npm', ['install', addon, '--prefix', folder, ...flags]).catch((cause) => {
          const advice = 'The first build needs access to the npm registry'
          throw new Error(`Cannot download ${addon}. ${advice}.\n${cause.message}`, { cause })
        })
      return join(folder, 'node_modules')
    }),
  )
}
