// Installs the build that this process is running from, and falls back to the old build if it does not start.
//
// The old build is first saved as `replaced` (see `ServicePaths`). The unit renames that file to `previous`
// once the node is ready, so `replaced` exists only while the new build has yet to prove itself.

import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { ownBuild } from '../../build/own-build.ts'
import { exitCodes } from '../../command-line/exit-codes.ts'
import { CliError, plain } from '../../command-line/index.ts'
import type { AccessOptions } from '../../host/corosync-access.ts'
import { readIfExists, replaceFile } from '../../host/files.ts'
import { protectSettings } from '../../host/secrets.ts'
import { type Shell, warnOnInterrupt } from '../shell.ts'
import { executableMode, formatFiles, type InstalledService, locateFiles } from './files.ts'
import { type BuildVersions, checkBuild, checkRemainingVoters } from './group-checks.ts'
import { addUser, checkAccess, checkCluster, checkOwnership, installFiles } from './host.ts'
import { restartService, type StartOutcome } from './restart.ts'

type SuccessfulStart = Extract<StartOutcome, { state: 'ready' | 'bootstrap' }>

/**
 * Installs the build and restarts the service. Nothing on the host changes until all checks have passed.
 *
 * @throws {CliError} if a check fails, or the node does not become ready
 */
export async function installBuild(
  service: InstalledService,
  versions: BuildVersions,
  options: AccessOptions,
  shell: Shell,
): Promise<SuccessfulStart> {
  const paths = locateFiles(service)
  const newBuild = readOwnBuild()

  await checkOwnership(service)
  await checkCluster(service)
  const accessWarning = checkAccess(service, options)
  const status = await checkRemainingVoters('install', shell)
  if (status !== null) checkBuild(versions, status, shell)

  const exposedFiles = protectSettings(paths.settings)
  for (const path of exposedFiles) {
    shell.problem(plain(`Other users had access to ${path}. Now only root has. Replace any secret in it`))
  }

  await addUser(service)
  if (accessWarning !== null) shell.problem(accessWarning)

  // The wrapper script contains the path to Node.js, so mention that path whenever the script changes.
  const generatedFiles = formatFiles(service, process.execPath)
  if (readIfExists(paths.cli)?.toString() !== generatedFiles[paths.cli]) {
    shell.problem(`The service uses Node.js ${process.version} from ${process.execPath}`)
  }

  using _notice = warnOnInterrupt(shell, 'The installation is not complete. Repeat this command')
  saveOldBuild(service, newBuild)
  await installFiles(service, { [paths.build]: newBuild, ...generatedFiles })
  if (process.execPath !== paths.spareNode) rmSync(paths.spareNode, { force: true })

  return await startNewBuild(service, newBuild, shell)
}

function readOwnBuild(): string {
  if (ownBuild === undefined) {
    throw new CliError(
      exitCodes.failure,
      'Only the file that "npm run build" writes can be installed. Run this command with it',
    )
  }
  return readFileSync(ownBuild.path, 'utf8')
}

/**
 * Saves the build to fall back to. This is normally the installed build, but a build saved by an earlier,
 * unsuccessful attempt takes precedence. `newBuild` is never its own fallback.
 */
function saveOldBuild(service: InstalledService, newBuild: string): void {
  const paths = locateFiles(service)
  const candidates = [paths.replaced, paths.build].map(readIfExists)
  const fallback = candidates.find((contents) => contents !== null && contents.toString() !== newBuild)

  if (fallback) {
    replaceFile(paths.replaced, fallback, executableMode)
  } else {
    rmSync(paths.replaced, { force: true })
  }
}

async function startNewBuild(
  service: InstalledService,
  newBuild: string,
  shell: Shell,
): Promise<SuccessfulStart> {
  const { name } = service
  const start = await restartService(shell)

  if (start.state === 'failed') {
    const recovery = await fallBackToOldBuild(service, newBuild, shell)
    const reason = plain(`The new build does not start: ${start.reason}`)
    throw new CliError(exitCodes.failure, `${reason}\n${recovery}. See "journalctl --unit=${name}"`)
  }
  if (start.state === 'blocked') {
    throw new CliError(
      exitCodes.failure,
      plain(`The build runs, but its node is ${start.reason}. See "${name} status"`),
    )
  }

  return start
}

/**
 * Starts the old build, which is the only way to learn whether it can still open the data. If it fails too,
 * the new build is put back in place.
 *
 * @returns a description of the outcome for the operator
 */
async function fallBackToOldBuild(
  service: InstalledService,
  newBuild: string,
  shell: Shell,
): Promise<string> {
  const retryNotice = 'systemd keeps trying to start the new build'
  const paths = locateFiles(service)
  if (!existsSync(paths.replaced)) return retryNotice

  shell.problem('The new build has failed. Trying the old one')
  renameSync(paths.replaced, paths.build)

  const start = await restartService(shell)
  if (start.state === 'blocked') return `The old build runs again, but its node is ${plain(start.reason)}`
  if (start.state !== 'failed') return 'The old build runs again'

  saveOldBuild(service, newBuild)
  replaceFile(paths.build, newBuild, executableMode)
  return `Neither does the old one: ${plain(start.reason)}\n${retryNotice}`
}
