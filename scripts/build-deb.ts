// Builds the Debian package of `quorate`. This file assembles a source tree with the bundled CLI and its
// documentation, and Debian's tools then build the package that debian/ describes.

import {
  copyFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { programForThisHost } from '@quorate/privileged'
import { lockFile } from '@quorate/test-support/lock-file'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run, tool } from '@quorate/test-support/tools'
import { pathsBelow, root } from '@quorate/test-support/workspace'
import { bundleCli } from './deb/bundle.ts'
import { createManPages } from './docs/man-pages.ts'

const cliFolder = join(root, 'services/quorate')

/** Matches koffi's sources, documentation and musl binaries, which the package does not need. */
const unneededKoffiFiles =
  /\/(abi|doc|lib|vendor|musl_.*|(CMakeLists|cnoke|trampolines)\..*|.*\.(cc|def|hh|inc|md|d\.ts))$/

/**
 * Builds the package for this host's architecture, and writes it into `folder`. Returns its path.
 *
 * @throws {Error} a tool is missing or has failed; the message contains its output
 */
export async function buildDeb(folder: string): Promise<string> {
  // dpkg-buildpackage writes the package beside its source.
  const parent = temporaryFolder('deb')
  const source = join(parent, 'quorate')

  await buildProgram(source)
  writeFileSync(join(source, 'debian/changelog'), await formatChangelog())
  writeFileSync(join(source, 'build/quorate/privileged.pl'), programForThisHost())
  copyFileSync(join(root, 'services/privileged/src/node-list.pl'), join(source, 'build/quorate/nodelist.pl'))
  copyFileSync(join(root, 'packages/monitor/alerts.yml'), join(source, 'build/alerts.yml'))
  await writeManPages(join(source, 'build/man'))
  copyPages(join(source, 'build/doc'))

  await run('dpkg-buildpackage', ['--build=binary', '--no-sign'], source)

  const name = readdirSync(parent).find((file) => file.endsWith('.deb')) as string
  mkdirSync(folder, { recursive: true })
  copyFileSync(join(parent, name), join(folder, name))
  return join(folder, name)
}

/**
 * Fills a folder with debian/, the package's Node.js in debian/node, and the CLI bundle in build/quorate.
 * Returns the path of that Node.js.
 */
export async function buildProgram(source: string): Promise<string> {
  const node = await installNode(source)

  // Other builds in this clone write and read the same web page.
  await using _ = await lockFile(join(root, 'node_modules/.page.lock'))
  await bundle(join(source, 'build/quorate'), node)
  return node
}

/** Copies debian/ into a folder, installs the package's Node.js there, and returns the binary's path. */
async function installNode(source: string): Promise<string> {
  cpSync(join(root, 'debian'), join(source, 'debian'), { recursive: true })
  await run('npm', ['ci', '--no-audit', '--no-fund', '--prefix', 'debian/node'], source)
  return join(source, `debian/node/node_modules/node-linux-${process.arch}/bin/node`)
}

/**
 * Writes the CLI and its dependencies into `folder`. koffi stays a package, so that its native code needs no
 * temporary file.
 */
async function bundle(folder: string, node: string): Promise<void> {
  await run(tool('vite'), ['build', 'services/page'])
  await bundleCli(join(folder, 'dist'), node)

  // The bundler sees the web page only as a string, and so misses the licences of its libraries.
  copyFileSync(join(root, 'services/page/dist/licenses.md'), join(folder, 'dist/licenses-of-page.md'))
  copyFileSync(join(cliFolder, 'package.json'), join(folder, 'package.json'))

  const koffi = realpathSync(join(root, 'packages/corosync-ffi/node_modules/koffi'))
  cpSync(dirname(koffi), join(folder, 'node_modules'), {
    recursive: true,
    dereference: true,
    filter: (path) => !unneededKoffiFiles.test(path),
  })
}

/** Copies the docs with its paths, because messages name pages by path, and pages link to each other. */
function copyPages(folder: string): void {
  const pages = ['docs', 'packages', 'services'].flatMap((parent) => pathsBelow(parent, '.md'))
  for (const page of ['README.md', 'SECURITY.md', ...pages]) {
    cpSync(join(root, page), join(folder, page))
  }
}

async function writeManPages(folder: string): Promise<void> {
  mkdirSync(folder)

  const commitDate = new Date((await run('git', ['log', '-1', '--format=%cI'])).trim())
  for (const [name, page] of await createManPages(commitDate)) writeFileSync(join(folder, name), page)
}

/** Returns the changelog from which Debian's tools take the package's version and the time of its files. */
async function formatChangelog(): Promise<string> {
  const { version } = JSON.parse(readFileSync(join(cliFolder, 'package.json'), 'utf8'))
  const [, maintainer] = /^Maintainer: (.*)$/m.exec(readFileSync(join(root, 'debian/control'), 'utf8')) ?? []
  const commitDate = await run('git', ['log', '-1', '--format=%cD'])

  return `quorate (${version}) stable; urgency=medium\n\n  * See CHANGELOG.md.\n\n -- ${maintainer}  ${commitDate}`
}
