// Provides Corosync on a host that has none, without root and without installing anything.
//
// apt downloads the packages that an installation would add, and checks their signatures as usual. It keeps
// its lists in a temporary folder, because those of the host may be missing or old. The packages are then
// extracted into the project's cache. None of their scripts runs, so the host gets no user and no unit.
// Processes find the files through their environment.

import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { basename, delimiter, dirname, join } from 'node:path'
import { afterDeath, temporaryFolder } from './temporary-folder.ts'
import { run } from './tools.ts'
import { root } from './workspace.ts'

const cacheFolder = join(root, 'node_modules/.cache/quorate-corosync')

/** An ordinary user's PATH lacks these. */
const systemDirectories = ['/usr/sbin', '/sbin']

/** Debian package of each binary that clusters and their tests need, and that a minimal system lacks. */
const binaryPackages = { corosync: 'corosync', ip: 'iproute2', curl: 'curl' }

/** Debian package of each C header that a test compares with our bindings. */
const headerPackages = {
  'corotypes.h': 'libcorosync-common-dev',
  'cmap.h': 'libcmap-dev',
  'cpg.h': 'libcpg-dev',
  'quorum.h': 'libquorum-dev',
  'votequorum.h': 'libvotequorum-dev',
}

export type Header = keyof typeof headerPackages

interface Packages {
  readonly binaries: readonly string[]

  /** These come without their dependencies, which only a compiler needs. */
  readonly headers: readonly string[]
}

/**
 * Lets this process's future children run Corosync and read its headers. Downloads what the host lacks, once.
 * Without apt it downloads nothing, and the testkit's `clusterUnavailable` says what is missing.
 *
 * @throws {Error} if the packages cannot be downloaded
 */
export async function unpackCorosync(): Promise<void> {
  extendSearchPath('PATH', systemDirectories)

  const missing = {
    binaries: listMissing(binaryPackages, findBinary),
    headers: listMissing(headerPackages, findHeader),
  }
  const hasEverything = missing.binaries.length === 0 && missing.headers.length === 0
  if (hasEverything || findBinary('apt-get') === undefined) return

  // apt leaves out the dependencies that the host already has, so a cached folder is only valid for one set
  // of installed packages.
  const key = JSON.stringify([readdirSync('/var/lib/dpkg/info').sort(), missing])
  const hash = createHash('sha256').update(key).digest('hex').slice(0, 12)
  const folder = join(cacheFolder, hash)

  if (!existsSync(folder)) await extract(await download(missing), folder)
  addToEnvironment(folder)
}

/** Returns the path of one of Corosync's C headers, whether it is installed or unpacked. */
export function findHeader(name: Header): string | undefined {
  return findFile(['/usr/include', ...readSearchPath('C_INCLUDE_PATH')], `corosync/${name}`)
}

/** Returns the line that says why a test of this header is skipped. */
export function explainMissingHeader(name: Header): string {
  return `The comparison with ${name} is skipped. It needs: apt-get install ${headerPackages[name]}.`
}

const findBinary = (name: string): string | undefined => findFile(readSearchPath('PATH'), name)

function findFile(directories: readonly string[], name: string): string | undefined {
  return directories.map((directory) => join(directory, name)).find(existsSync)
}

/** Returns the packages whose file `find` cannot locate. */
function listMissing<File extends string>(
  packages: Readonly<Record<File, string>>,
  find: (file: File) => string | undefined,
): string[] {
  return (Object.keys(packages) as File[])
    .filter((file) => find(file) === undefined)
    .map((file) => packages[file])
}

/** Returns the paths of the downloaded packages. */
async function download({ binaries, headers }: Packages): Promise<string[]> {
  const names = [...binaries, ...headers].join(' ')
  console.error(`Unpacking ${names} into node_modules/.cache. This installs nothing on the host ...`)

  const folder = temporaryFolder('apt')
  mkdirSync(join(folder, 'lists'))
  writeFileSync(join(folder, 'apt.conf'), formatAptConf(folder))
  const aptGet = (...args: string[]) =>
    run('apt-get', ['--config-file=apt.conf', '--yes', '-qq', ...args], folder)

  // The update also fails if a source that we do not need is unreachable, so its error matters only if a
  // download fails.
  const updateOutput = await aptGet('update', '--error-on=any').catch(({ message }: Error) => message)
  try {
    if (binaries.length > 0) {
      await aptGet('install', '--download-only', '--no-install-recommends', ...binaries)
    }
    if (headers.length > 0) await aptGet('download', ...headers)
  } catch (error) {
    const advice = `Check the network and apt's sources, or install the packages: apt-get install ${names}`
    throw new Error(`Corosync could not be downloaded.\n${updateOutput}${(error as Error).message}${advice}`)
  }

  return readdirSync(folder)
    .filter((name) => name.endsWith('.deb'))
    .map((name) => join(folder, name))
}

/**
 * Returns an apt.conf(5) with which apt writes only into `folder`. It clears the host's hooks, which would
 * update the host's caches.
 */
function formatAptConf(folder: string): string {
  return `
Dir::State::Lists "${folder}/lists";
Dir::State::extended_states "${folder}/extended_states";
Dir::Cache "${folder}";
Dir::Cache::Archives "${folder}";
Dir::Log "${folder}";
Debug::NoLocking "true";
Acquire::Languages "none";
#clear APT::Update;
#clear APT::Install;
#clear AptCli::Hooks;
`
}

/** Extracts packages into `folder`, which appears atomically so that no other run sees it half filled. */
async function extract(packages: readonly string[], folder: string): Promise<void> {
  mkdirSync(dirname(folder), { recursive: true })
  const stagingFolder = mkdtempSync(`${folder}-`)
  afterDeath('rm -rf "$1"', stagingFolder)

  for (const path of packages) await run('dpkg-deb', ['--extract', path, stagingFolder])
  for (const directory of listLibraryDirectories(stagingFolder)) relocateKnet(directory)

  try {
    renameSync(stagingFolder, folder)
  } catch (error) {
    // Another run may have been faster.
    if (!existsSync(folder)) throw error
  }
}

function listLibraryDirectories(folder: string): string[] {
  return ['usr/lib', 'lib']
    .map((path) => join(folder, path))
    .filter(existsSync)
    .flatMap((parent) => readdirSync(parent).map((name) => join(parent, name)))
    .filter((path) => /-linux-gnu\w*$/.test(path))
}

/**
 * Lets an unpacked libknet find its plugins, which encrypt and compress. Their directory is compiled into the
 * library, and no setting overrides it, so we overwrite that string with a shorter one, in which dlopen(3)
 * expands `$ORIGIN` to the directory of the library.
 */
function relocateKnet(directory: string): void {
  const library = join(directory, 'libknet.so.1')
  if (!existsSync(library)) return

  const bytes = readFileSync(library)
  const offset = bytes.indexOf(`/usr/lib/${basename(directory)}/kronosnet\0`)
  if (offset === -1) throw new Error('This libknet works only if it is installed: apt-get install corosync')

  bytes.write('$ORIGIN/kronosnet\0', offset)
  writeFileSync(library, bytes)
}

function addToEnvironment(folder: string): void {
  const binaryDirectories = ['usr/bin', 'bin', 'usr/sbin', 'sbin'].map((path) => join(folder, path))

  extendSearchPath('LD_LIBRARY_PATH', listLibraryDirectories(folder))
  extendSearchPath('PATH', binaryDirectories)
  extendSearchPath('C_INCLUDE_PATH', [join(folder, 'usr/include')])
}

const readSearchPath = (name: string): string[] => (process.env[name] ?? '').split(delimiter).filter(Boolean)

/** Appends directories to an environment variable such as PATH, skipping any that do not exist. */
function extendSearchPath(name: string, directories: readonly string[]): void {
  const searchPath = new Set([...readSearchPath(name), ...directories.filter(existsSync)])
  if (searchPath.size > 0) process.env[name] = [...searchPath].join(delimiter)
}
