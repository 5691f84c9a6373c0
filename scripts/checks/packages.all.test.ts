// Checks that every package can be published: it builds and packs, and its tarball holds the right files.
// Once it is installed, its modules load in plain Node.js and its binaries start.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run, tool } from '@quorate/test-support/tools'
import { packageFolders, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { checkBuilds } from './packages/builds.ts'
import { checkEsbuild, checkNext } from './packages/bundles.ts'
import { checkClient } from './packages/client.ts'
import { checkDeclarations } from './packages/declarations.ts'
import { install, packedManifest } from './packages/installed.ts'
import { checkJsdom, jsdomRunners } from './packages/jsdom.ts'
import { programProblems } from './packages/programs.ts'
import { manifestProblems, tarballProblems } from './packages/published.ts'
import { packCopy } from './packages/tarballs.ts'

/** Returns the names under which a package can be imported. */
async function listImportNames(tarball: string): Promise<string[]> {
  const { name, exports } = await packedManifest(tarball)
  return Object.keys(exports)
    .filter((subpath) => !subpath.endsWith('*'))
    .map((subpath) => `${name}${subpath.slice(1)}`)
}

/** Imports each module in plain Node.js, as a user's application does. */
async function importAll(importNames: readonly string[], folder: string): Promise<void> {
  for (const name of importNames) {
    await run(process.execPath, ['--input-type=module', '--eval', `import '${name}'`], folder)
  }
}

/** Checks the packages' declarations as TypeScript does by default, without `skipLibCheck`. */
async function checkTypes(importNames: readonly string[], folder: string): Promise<void> {
  const imports = importNames.map((name, index) => `export * as module${index} from '${name}'\n`)
  writeFileSync(join(folder, 'types.ts'), imports.join(''))

  const types = ['--types', 'node', '--typeRoots', join(root, 'node_modules', '@types')]
  const options = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2025', ...types]
  await run(tool('tsc'), [...options, 'types.ts'], folder)
}

async function findContentProblems(tarball: string): Promise<string[]> {
  const files = (await run('tar', ['-tzf', tarball])).trim().split('\n')
  const manifest = await packedManifest(tarball)
  return [...tarballProblems(files), ...manifestProblems(manifest)].map(
    (problem) => `${manifest.name}: ${problem}`,
  )
}

async function checkTarballs(tarballs: readonly string[]): Promise<void> {
  equal((await Promise.all(tarballs.map(findContentProblems))).flat(), [])

  for (const tarball of tarballs) {
    await run(tool('publint'), ['run', tarball, '--strict'])
    // Node.js can require ES modules.
    await run(tool('attw'), [tarball, '--profile', 'node16', '--ignore-rules', 'cjs-resolves-to-esm'])
  }
}

const { workspace, tarballs } = await packCopy()
const userProject = temporaryFolder('user')
await install(tarballs, userProject, workspace)
const importNames = (await Promise.all(tarballs.map(listImportNames))).flat()

test('every package can be built, packed, installed and imported, and its binaries start', async () => {
  is(tarballs.length, packageFolders.length)

  await checkTarballs(tarballs)
  await importAll(importNames, userProject)
  await checkTypes(importNames, userProject)
  equal(await programProblems(userProject), [])
})

test('the client has few dependencies and no native code, and can be bundled for browsers', () =>
  checkClient(tarballs, workspace))

test('the client uses a WebSocket in an esbuild ES bundle for Node.js', () => checkEsbuild(tarballs))

test('the client uses a WebSocket in a Next.js production build', () => checkNext(tarballs))

test("a user's declarations can name every type that is inferred from the packages", () =>
  checkDeclarations(userProject, importNames))

test('a build with native addons or other files fails, and each suggested fix works', () =>
  checkBuilds(userProject))

for (const [name, runner] of Object.entries(jsdomRunners)) {
  test(`the client works under ${name} with jsdom`, () => checkJsdom(runner, tarballs, importNames))
}

test.run()
