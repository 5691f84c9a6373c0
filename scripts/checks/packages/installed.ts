// Installs tarballs as a user would: unpacked below `node_modules`, with their executables in `.bin`. Other
// dependencies are linked from the workspace, so no registry is needed.

import { existsSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { run } from '@quorate/test-support/tools'
import { packageFolders } from '@quorate/test-support/workspace'
import type { Manifest } from './published.ts'

/** Returns the package.json of a tarball. */
export async function packedManifest(tarball: string): Promise<Manifest> {
  return JSON.parse(await run('tar', ['-xzOf', tarball, 'package/package.json']))
}

/** Installs `tarballs` into `folder`, with the dependencies of `workspace`. */
export async function install(tarballs: readonly string[], folder: string, workspace: string): Promise<void> {
  const modules = join(folder, 'node_modules')

  for (const tarball of tarballs) {
    const manifest = await packedManifest(tarball)
    const target = join(modules, manifest.name)
    mkdirSync(target, { recursive: true })
    await run('tar', ['-xzf', tarball, '-C', target, '--strip-components=1'])

    linkDependencies(manifest, target, workspace)
    linkExecutables(manifest, target, join(modules, '.bin'))
  }
}

function linkDependencies(manifest: Manifest, target: string, workspace: string): void {
  const { name, dependencies = {}, peerDependencies = {}, optionalDependencies = {} } = manifest
  const folder = packageFolders.find((path) => basename(path) === basename(name)) ?? ''
  const pathOf = (dependency: string): string => join(workspace, folder, 'node_modules', dependency)

  const optional = Object.keys(optionalDependencies).filter((dependency) => existsSync(pathOf(dependency)))
  for (const dependency of [...Object.keys({ ...dependencies, ...peerDependencies }), ...optional]) {
    if (!dependency.startsWith('@quorate/')) {
      link(realpathSync(pathOf(dependency)), join(target, 'node_modules', dependency))
    }
  }
}

function linkExecutables({ bin = {} }: Manifest, target: string, bins: string): void {
  for (const [name, path] of Object.entries(bin)) link(relative(bins, join(target, path)), join(bins, name))
}

function link(target: string, path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  symlinkSync(target, path)
}
