// Installs the dependencies if they are missing, or older than the lockfile or a manifest. Needs nothing but
// Node.js and npm, because it runs first in a fresh clone.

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
} from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))
const installed = 'node_modules/.modules.yaml'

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
    if (readdirSync(path).every((left) => ignored.includes(left))) rmSync(path, { recursive: true })
  }
}

function inputsModifiedMs() {
  const packages = packageFolders().map((folder) => `${folder}/package.json`)
  const inputs = ['pnpm-lock.yaml', 'pnpm-workspace.yaml', 'package.json', ...packages]
  return Math.max(...inputs.map(modifiedMs))
}

function readManifest() {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
}

/** Returns the command that runs the version of pnpm that package.json names. */
function pnpmCommand(...arguments_) {
  return ['npx', '--yes', readManifest().packageManager, ...arguments_]
}

/** Ends the process with a message if this Node.js is too old. */
function requireNode() {
  const { node } = readManifest().engines
  const wanted = node.replace('>=', '').split('.').map(Number)
  const running = process.versions.node.split('.').map(Number)
  const isNewEnough = running[0] > wanted[0] || (running[0] === wanted[0] && running[1] >= wanted[1])
  if (isNewEnough) return
  console.error(`Quorate needs Node ${node}; this is ${process.version}.`)
  process.exit(1)
}

/**
 * Makes a command wait for other installations, if flock is available. Two installations at once would break
 * `node_modules`, or npx's cache, which all clones share. The kernel releases the lock when its holder ends.
 */
function exclusively(command) {
  const flock = '/usr/bin/flock'
  if (!existsSync(flock)) return command
  // Everybody who can read a file can lock it. So the file is private, and lies where no other user can
  // create it.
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

/** Installs what the lockfile names. Does nothing if the installation is up to date. */
export function bootstrap() {
  requireNode()
  removeDeletedPackages()
  if (modifiedMs(installed) > inputsModifiedMs()) return
  console.error('Installing the dependencies with pnpm. The first time, this can take some minutes ...')
  const startedAt = new Date()
  const command = pnpmCommand('install', '--frozen-lockfile', '--reporter=append-only')
  const [program, ...arguments_] = exclusively(command)
  const result = spawnSync(program, arguments_, {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
    encoding: 'utf8',
    env: { ...process.env, npm_config_update_notifier: 'false' },
  })
  if (result.status !== 0) {
    explainFailure(command, result)
    process.exit(1)
  }
  // If pnpm had nothing to do, it does not update .modules.yaml, and the next run would install again. So set
  // the file's time here: to the start of the installation, because changes made since then may not be
  // installed.
  utimesSync(join(root, installed), startedAt, startedAt)
}
