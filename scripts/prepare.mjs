// npm runs this for `npm pack`, and when somebody installs this repository from a git URL. It builds all packages,
// and copies them to dist/packages. The root's manifest names these copies as `file:` dependencies, so npm links
// them into the user's node_modules under their own names.
//
// npm plans that installation before the copies exist, and so never reads their manifests. The root therefore
// repeats the dependencies and the commands of all packages, which scripts/checks/root-manifest.test.ts verifies.

import { execFileSync } from 'node:child_process'
import { cpSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { bootstrap, isInstalledByNpm, packageFolders, root } from './bootstrap.mjs'
import { writePrivateImmer } from './private-immer.mjs'
import { readPublishedManifest } from './published-manifest.ts'

const copiesFolder = join(root, 'dist/packages')

/** With these fields, a later `npm install` would install a second set of dependencies for each copy. */
const omittedFields = ['dependencies', 'devDependencies', 'peerDependencies', 'peerDependenciesMeta', 'bin']

const readManifest = (folder) => readPublishedManifest(join(root, folder, 'package.json'))

/** npm hides this script's output while it installs a git URL, so we write to the terminal if there is one. */
function showProgress(message) {
  try {
    writeFileSync('/dev/tty', `\r${message}\n`, { flag: 'r+' })
  } catch {
    console.error(message)
  }
}

/** Sends all output to stderr, because callers of `npm pack` read the tarball's name from stdout. */
function runTool(tool, ...args) {
  execFileSync(join(root, 'node_modules/.bin', tool), args, { cwd: root, stdio: ['ignore', 2, 2] })
}

/** npm has linked the copy, but the build needs the original. */
function linkOriginal(folder) {
  const link = join(root, 'node_modules', readManifest(folder).name)
  rmSync(link, { force: true })
  symlinkSync(join(root, folder), link)
}

function copyPackage(folder) {
  const manifest = readManifest(folder)
  for (const field of omittedFields) delete manifest[field]

  const copy = join(copiesFolder, basename(folder))
  for (const path of manifest.files) cpSync(join(root, folder, path), join(copy, path), { recursive: true })
  writeFileSync(join(copy, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
}

// pnpm runs this script whenever it installs the workspace, and so does `npx quorate` in a clone. Neither needs
// the copies. `npx git+URL` gets them from the `npm install` that npm runs first.
const { npm_command: npmCommand, npm_config_user_agent: userAgent = '' } = process.env
if (npmCommand === 'exec' || userAgent.startsWith('pnpm/')) process.exit()

if (isInstalledByNpm()) {
  for (const folder of packageFolders()) linkOriginal(folder)
  writePrivateImmer()
} else {
  bootstrap({ light: true })
}

// npm ignores our lockfile, and a newer version of somebody's types must not break the installation.
showProgress('Quorate: compiling the packages ...')
runTool('tsc', '-b', 'tsconfig.build.json', '--noCheck')

showProgress('Quorate: building the web page ...')
runTool('vite', 'build', 'services/page', '--logLevel', 'warn')

rmSync(copiesFolder, { recursive: true, force: true })
for (const folder of packageFolders()) copyPackage(folder)
