// The two builds of an upgrade: the previous release, which comes from git, and the working tree.

import { execFileSync } from 'node:child_process'
import { symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { ClusterNode } from '@quorate/testkit'
import { build as bundle } from 'esbuild'
import { buildCommit, findCommit } from '../support/build-commit.ts'
import { Remote } from '../support/remote.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { root } from '../support/workspace.ts'

const previousRelease = { version: '0.2.0', commit: 'af7619b8a' }

export interface Build {
  /** The workspace, whose `node_modules` has the packages of this build. */
  readonly folder: string

  /** The options with which Node.js loads these packages. */
  readonly nodeOptions: readonly string[]

  /** The entry point of the `quorate` CLI. */
  readonly cli: string
}

export const currentBuild: Build = {
  folder: root,
  nodeOptions: process.execArgv,
  cli: join(root, 'services/quorate/src/main.ts'),
}

export const productionEnv: NodeJS.ProcessEnv = { ...process.env, NODE_ENV: 'production' }

/** The first call in a clone takes about a minute. */
export function buildPreviousRelease(): Build {
  const { folder } = buildCommit(findPreviousRelease(), console.log)
  return { folder, nodeOptions: [], cli: join(folder, 'services/quorate/dist/main.js') }
}

export function readPreviousFile(path: string): string {
  return execFileSync('git', ['show', `${findPreviousRelease()}:${path}`], { cwd: root, encoding: 'utf8' })
}

function findPreviousRelease(): string {
  const { version, commit } = previousRelease
  const name = findCommit(commit)
  if (name !== null) return name

  throw new Error(
    `This test needs release ${version}, but git cannot find its commit ${commit}. ` +
      'Run the test in a full clone, or complete a shallow one with: git fetch --unshallow',
  )
}

/** Creates a user's project that depends on the packages of a build, and returns its folder. */
export function createProject(build: Build): string {
  const project = temporaryFolder('upgrade')
  symlinkSync(join(build.folder, 'node_modules'), join(project, 'node_modules'))
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  return project
}

/** Starts test/upgrade/NAME.ts on a node, in production mode and with the packages of a build. */
export async function startProgram<Event>(
  node: ClusterNode,
  name: string,
  build: Build,
): Promise<Remote<Event>> {
  const outfile = join(createProject(build), `${basename(name)}.js`)
  await bundle({
    entryPoints: [join(root, `test/upgrade/${name}.ts`)],
    outfile,
    bundle: true,
    packages: 'external',
    format: 'esm',
    platform: 'node',
    target: 'node26',
  })

  return Remote.startNode(node, name, [...build.nodeOptions, outfile], productionEnv)
}
