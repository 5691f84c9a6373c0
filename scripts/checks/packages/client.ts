// Installs the client alone into an empty project, with npm, and checks that it is small and suits browsers.

import { readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run, tool } from '@quorate/test-support/tools'
import { build } from 'esbuild'
import { equal, match, not, ok } from 'uvu/assert'
import { build as buildWithVite } from 'vite'
import { packedManifest } from './installed.ts'

const dependenciesMax = 5

const source = `
export * from '@quorate/client'
import { type KeyValue, StoreClient } from '@quorate/client'
export const read = (key: string): Promise<KeyValue | null> => new StoreClient({ urls: [location.origin] }).get(key)
`

/** @param tarballs the packages of `workspace` */
export async function checkClient(tarballs: readonly string[], workspace: string): Promise<void> {
  const project = temporaryFolder('client-user')
  const names = await Promise.all(tarballs.map(async (tarball) => (await packedManifest(tarball)).name))
  const needed = [...collectDependencies(join(workspace, 'services/client'))]
  const files = await Promise.all(
    needed.map(([name, folder]) => tarballs[names.indexOf(name)] ?? pack(folder)),
  )

  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  // With an empty cache and no registry, npm fails if it needs anything else.
  await run('npm', ['install', '--offline', '--cache', temporaryFolder('npm-cache'), ...files], project)
  checkInstalled(project)

  writeFileSync(join(project, 'main.ts'), source)
  // A browser project does not have Node's types.
  const options = ['--noEmit', '--strict', '--module', 'preserve', '--lib', 'es2023,dom', '--types', '']
  await run(tool('tsc'), [...options, 'main.ts'], project)

  for (const bundle of [await bundleWithEsbuild(project), await bundleWithVite(project)]) {
    match(bundle, 'fetch(')
    not.match(bundle, /(from|import|require)\s*\(?["']node:|browser-external/)
  }
}

/** Returns the folders of a package and of all that it depends on, by name. */
function collectDependencies(folder: string, found = new Map<string, string>()): Map<string, string> {
  const { name, dependencies = {} } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  if (found.has(name)) return found
  found.set(name, folder)

  // pnpm puts the dependencies of an installed package beside it.
  const modules = /^.*\/node_modules(?=\/)/.exec(folder)?.[0] ?? join(folder, 'node_modules')
  for (const dependency of Object.keys(dependencies)) {
    collectDependencies(realpathSync(join(modules, dependency)), found)
  }

  return found
}

async function pack(folder: string): Promise<string> {
  const tarball = join(temporaryFolder('dependency'), 'package.tgz')
  await run('tar', ['-czf', tarball, '--hard-dereference', '-C', dirname(folder), basename(folder)])
  return tarball
}

function checkInstalled(project: string): void {
  const lock = JSON.parse(readFileSync(join(project, 'package-lock.json'), 'utf8'))
  const installed = Object.entries<object>(lock.packages).filter(([path]) => path !== '')
  const names = installed.map(([path]) => path.replace('node_modules/', ''))
  console.log(`The client installs ${names.length} packages: ${names.join(', ')}`)
  ok(names.length <= 1 + dependenciesMax, `The client may have at most ${dependenciesMax} dependencies`)

  const isNative = (entry: object): boolean => ['hasInstallScript', 'cpu', 'os'].some((key) => key in entry)
  const nativePackages = installed.filter(([, entry]) => isNative(entry))
  equal(nativePackages, [])

  const files = readdirSync(join(project, 'node_modules'), { recursive: true, encoding: 'utf8' })
  const nativeFiles = files.filter((path) => /\.(node|so|wasm|gyp)$/.test(path))
  equal(nativeFiles, [])
}

async function bundleWithEsbuild(project: string): Promise<string> {
  const options = { bundle: true, format: 'esm', platform: 'browser', write: false } as const
  const { outputFiles } = await build({ ...options, entryPoints: [join(project, 'main.ts')] })
  return outputFiles.map(({ text }) => text).join('')
}

async function bundleWithVite(root: string): Promise<string> {
  const lib = { entry: 'main.ts', formats: ['es' as const], fileName: 'main' }
  await buildWithVite({ root, logLevel: 'warn', build: { lib, minify: false } })
  return readFileSync(join(root, 'dist/main.js'), 'utf8')
}
