// An installation from a git URL gets only what the root's manifest names. scripts/prepare.mjs says why.

import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { packageFolders, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'

const readManifest = (folder: string) => JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))
const workspace = readManifest('.')

function listForeign(dependencies: Record<string, string> = {}): [string, string][] {
  return Object.entries(dependencies).filter(([, version]) => version !== 'workspace:*')
}

test('the root depends on each package and on its dependencies, and on nothing else', () => {
  const needed = packageFolders.flatMap((folder) => {
    const { name, dependencies } = readManifest(folder)
    return [[name, `file:dist/packages/${basename(folder)}`], ...listForeign(dependencies)]
  })

  for (const [name, version] of needed) is(workspace.dependencies[name], version, name)
  equal(workspace.dependencies, Object.fromEntries(needed))
})

test('the root names what the page is built from', () => {
  const installed = { ...workspace.dependencies, ...workspace.devDependencies }

  for (const [name, version] of listForeign(readManifest('services/page').devDependencies)) {
    is(installed[name], version, name)
  }
})

test('the root has the commands of all packages', () => {
  const commands = packageFolders.flatMap((folder) => Object.keys(readManifest(folder).bin ?? {}))

  equal(Object.keys(workspace.bin), commands.sort())
})

test.run()
