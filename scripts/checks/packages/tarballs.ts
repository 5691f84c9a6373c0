// Builds the packages, and packs them as they would be published.

import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run, tool } from '@quorate/test-support/tools'
import { packageFolders, root } from '@quorate/test-support/workspace'
import { type PublishedManifest, readPublishedManifest } from '../../published-manifest.ts'

interface PackOptions {
  /** Folders of the packages to pack, with those that they depend on. Default: all. */
  readonly only?: readonly string[] | undefined

  /** Changes each manifest before it is packed. */
  readonly edit?: (manifest: PublishedManifest) => void
}

/**
 * Builds packages of `workspace`, writes their tarballs into `folder`, and returns the tarballs' names. Uses
 * pnpm, because `npm pack` would keep `workspace:*`.
 */
async function packPackages(
  workspace: string,
  folder: string,
  { only = packageFolders, edit }: PackOptions = {},
): Promise<string[]> {
  await run(tool('tsc'), ['-b', ...only.map((path) => `${path}/tsconfig.build.json`)], workspace)
  if (only.includes('services/page')) await run(tool('vite'), ['build', 'services/page'], workspace)

  const pnpm = ['--yes', '--prefer-offline', readManifest('.').packageManager]
  const packed = temporaryFolder('packed')

  // pnpm's own closure would include optional peers, such as the server of the testkit.
  const filters = [...new Set(only.flatMap(withDependencies))].flatMap((path) => ['--filter', `{./${path}}`])
  await run('npx', [...pnpm, '-r', ...filters, 'pack', '--pack-destination', packed], workspace)

  mkdirSync(folder, { recursive: true })
  const names = readdirSync(packed)
  for (const name of names) await repack(join(packed, name), join(folder, name), edit)
  return names
}

/** Copies a tarball, with its manifest as it is published. */
async function repack(source: string, target: string, edit: PackOptions['edit']): Promise<void> {
  const contents = temporaryFolder('contents')
  await run('tar', ['-xzf', source], contents)

  const manifestPath = join(contents, 'package/package.json')
  const manifest = readPublishedManifest(manifestPath)
  edit?.(manifest)
  writeFileSync(manifestPath, `${JSON.stringify(manifest, null, 2)}\n`)

  // A package's tarball has no entries for folders, so name the files.
  const files = await run('tar', ['-tzf', source])
  await run('tar', ['-czf', target, ...files.trim().split('\n')], contents)
}

const readManifest = (folder: string) => JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))

/** Returns a package's folder, followed by those of its transitive dependencies in the workspace. */
function withDependencies(folder: string): string[] {
  const { dependencies = {} } = readManifest(folder)
  const direct = packageFolders.filter((path) => readManifest(path).name in dependencies)
  return [folder, ...direct.flatMap(withDependencies)]
}

/**
 * Like `packPackages`, for installs without a registry. The packages name each other as optional peers, which
 * no package manager fetches. Otherwise, whoever registers the scope `@quorate` could supply the code.
 * Returns the names of the tarballs.
 */
export function packUnpublished(folder: string, only?: readonly string[]): Promise<string[]> {
  return packPackages(root, folder, { only, edit: makeOwnDependenciesOptional })
}

function makeOwnDependenciesOptional(manifest: PublishedManifest): void {
  for (const [name, version] of Object.entries(manifest.dependencies ?? {})) {
    if (!name.startsWith('@quorate/')) continue

    delete manifest.dependencies?.[name]
    manifest.peerDependencies = { ...manifest.peerDependencies, [name]: version }
    manifest.peerDependenciesMeta = { ...manifest.peerDependenciesMeta, [name]: { optional: true } }
  }
}

/** Writes the tarballs into the folder `vendor` of a project, and installs them there. */
export async function installUnpublished(project: string, only?: readonly string[]): Promise<void> {
  console.error("Building Quorate's packages ...")
  const tarballs = await packUnpublished(join(project, 'vendor'), only)

  console.error('Installing the dependencies of the project ...')
  const options = ['--include=dev', '--prefer-offline', '--no-audit', '--no-fund']
  for (const isForTests of [false, true]) {
    const files = tarballs.filter((file) => file.startsWith('quorate-testkit-') === isForTests)
    const save = isForTests ? '--save-dev' : '--save-prod'
    await run('npm', ['install', save, ...options, ...files.map((file) => `./vendor/${file}`)], project)
  }
}

/**
 * Packs the packages in a copy of the workspace, so that other runs and builds are not disturbed. The copy
 * uses the dependencies of the original, and is removed when this process exits.
 */
export async function packCopy(): Promise<{ workspace: string; tarballs: readonly string[] }> {
  const workspace = temporaryFolder('packages')
  for (const folder of packageFolders) {
    cpSync(join(root, folder), join(workspace, folder), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (path) => basename(path) !== 'dist',
    })
  }

  const files = readdirSync(root).filter((name) => /^(package|tsconfig.*|pnpm-.*)\.(json|yaml)$/.test(name))
  for (const name of files) cpSync(join(root, name), join(workspace, name))
  symlinkSync(join(root, 'node_modules'), join(workspace, 'node_modules'))

  const folder = join(workspace, 'tarballs')
  const names = await packPackages(workspace, folder)
  return { workspace, tarballs: names.map((name) => join(folder, name)) }
}
