// Installs the dependencies if they are missing, or older than the lockfile or a manifest. This is the first
// thing to run in a fresh clone, so it may rely on nothing but Node.js and npm.
//
// A *light* installation has what it takes to build and run the packages. A *full* one adds the dependencies of
// scripts/tools, which are more than half of the size. Both come from the same lockfile.

import { spawnSync } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { writePrivateImmer } from './private-immer.mjs'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))

/** The modification time of `marker` is the start of the last successful installation of its kind. */
const installations = {
  light: {
    marker: 'node_modules/.installed-light',
    // pnpm's policy check downloads the metadata of the whole lockfile, so we leave it to full installations,
    // such as CI's. The lockfile's checksums are always verified.
    options: ['--filter=!@quorate/tools', '--trust-lockfile'],
  },
  full: { marker: 'node_modules/.installed-full', options: [] },
}

/** Returns whether npm has filled node_modules, as it does before it packs a git URL. */
export const isInstalledByNpm = () => existsSync(join(root, 'node_modules/.package-lock.json'))

/** Returns the paths, below the root, of all folders that hold a package. */
export function packageFolders() {
  return ['packages', 'services'].flatMap((parent) =>
    readdirSync(join(root, parent), { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => `${parent}/${name}`),
  )
}

/** Returns the modification time of a file in ms, or 0 if the file does not exist. */
function modifiedMs(path) {
  return statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0
}

/** Removes the folders of deleted packages. `git pull` leaves them behind with the files that git ignores. */
function removeDeletedPackages() {
  const ignored = ['node_modules', 'dist']
  for (const folder of packageFolders()) {
    const path = join(root, folder)
    if (readdirSync(path).every((name) => ignored.includes(name))) rmSync(path, { recursive: true })
  }
}

function inputsModifiedMs() {
  const packages = [...packageFolders(), 'scripts/tools'].map((folder) => `${folder}/package.json`)
  const inputs = ['pnpm-lock.yaml', 'pnpm-workspace.yaml', 'package.json', ...packages]
  return Math.max(...inputs.map(modifiedMs))
}

function readManifest() {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
}

/** Returns the command that runs the version of pnpm that package.json names. */
function pnpmCommand(...args) {
  return ['npx', '--yes', readManifest().packageManager, ...args]
}

/** Exits with a message if this Node.js is too old. */
function requireNode() {
  const { node } = readManifest().engines
  const [majorMin, minorMin] = node.replace('>=', '').split('.').map(Number)
  const [major, minor] = process.versions.node.split('.').map(Number)
  const isNewEnough = major > majorMin || (major === majorMin && minor >= minorMin)
  if (isNewEnough) return

  console.error(`Quorate needs Node ${node}; this is ${process.version}.`)
  process.exit(1)
}

/**
 * Wraps a command in flock, if that is available. Concurrent installations would corrupt `node_modules`, or
 * npx's cache, which all clones share. The kernel releases the lock when its holder exits.
 */
function withInstallLock(command) {
  const flock = '/usr/bin/flock'
  if (!existsSync(flock)) return command

  // Anybody who can read a file can lock it, so the lock file is private and in a directory of our own user.
  const cache = process.env.npm_config_cache ?? join(homedir(), '.npm')
  const lock = join(cache, 'quorate-install.lock')
  mkdirSync(cache, { recursive: true })
  appendFileSync(lock, '', { mode: 0o600 })

  return [flock, lock, ...command]
}

function explainFailure(command, { stdout, stderr, status, error, signal }) {
  console.error(`${stdout ?? ''}${stderr ?? ''}`)
  console.error(`The installation failed: ${command.join(' ')} exited with ${status ?? error ?? signal}.`)
  console.error('If npm could not reach its registry, check the network and the proxy, and try again.')
  console.error('If you have changed a package.json, bring the lockfile up to date first:')
  console.error(`  ${pnpmCommand('install', '--no-frozen-lockfile').join(' ')}`)
}

/** Installs the dependencies from the lockfile, unless they are up to date. A full installation stays full. */
export function bootstrap({ light = false } = {}) {
  requireNode()
  removeDeletedPackages()

  // After `npm install` in a clone, node_modules has other versions than the lockfile, in another layout.
  if (isInstalledByNpm()) rmSync(join(root, 'node_modules'), { recursive: true })

  const hasTools = existsSync(join(root, 'node_modules/.bin/biome'))
  const installation = light && !hasTools ? installations.light : installations.full
  if (modifiedMs(installation.marker) <= inputsModifiedMs()) install(installation)

  writePrivateImmer()
}

function install({ marker, options }) {
  console.error('Installing the dependencies with pnpm. The first time, this can take some minutes ...')
  const startedAt = new Date()
  const command = pnpmCommand('install', '--frozen-lockfile', '--reporter=append-only', ...options)
  const [executable, ...args] = withInstallLock(command)
  const result = spawnSync(executable, args, {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
    encoding: 'utf8',
    env: { ...process.env, npm_config_update_notifier: 'false' },
  })
  if (result.status !== 0) {
    explainFailure(command, result)
    process.exit(1)
  }

  // We use the start time, because a manifest that changed during the installation may not have been picked up.
  writeFileSync(join(root, marker), '')
  utimesSync(join(root, marker), startedAt, startedAt)
}
