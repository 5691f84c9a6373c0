// Changes the data directory of an installed service: stops the unit, runs a command of the installed CLI as
// the unit's user, and starts the unit again.
//
// Root never touches anything in that directory, because the service's user can plant symbolic links there,
// and could not read root's files.

import { isAbsolute } from 'node:path'
import { formatExplanation } from '@quorate/util'
import { exitCodes } from '../../command-line/exit-codes.ts'
import { CliError, plain } from '../../command-line/index.ts'
import { runAsUser } from '../../host/run-as-user.ts'
import { type HostService, listServices } from '../../host/services.ts'
import { readEnvironmentFile, readSettings } from '../../host/settings.ts'
import { findCorosyncProblem, listEnvironmentFiles, readUnit } from '../../host/unit-state.ts'
import { requestStart, type StartOutcome, startService, stopService } from '../install/restart.ts'
import { announceWait, type Shell, warnOnInterrupt } from '../shell.ts'

const rootUid = 0

/** Matches the assignments in `Environment=`, as `systemctl show` prints it. It quotes those with spaces. */
const storageAssignment = /(?:^| )(?:QUORATE_STORAGE=(\S*)|"QUORATE_STORAGE=([^"]*)")/g

export interface Unit extends HostService {
  /** The unit's `User=`. */
  readonly user: string

  /** The data directory. */
  readonly storage: string
}

/**
 * Finds this CLI's installed service.
 *
 * @throws {CliError} if there is none, this process may not manage it, or the operator means another node
 */
export function findUnit({ name }: Shell): Unit {
  const manualSteps = 'stop the node, run this command with --storage, and start the node again'

  const service = listServices().find((candidate) => candidate.name === name)
  if (service && process.getuid?.() !== rootUid) fail('Run this command as root')

  const properties = service && readUnit(name)
  if (!service || !properties) {
    fail(`${name} is not installed as a systemd unit on this host. So ${manualSteps}`)
  }

  // This variable makes the other commands talk to a node that is embedded in an application.
  const socket = process.env['QUORATE_OPERATOR']
  if (socket && `unix:${socket}` !== service.url) {
    fail(
      `$QUORATE_OPERATOR names another node than the installed service. Either unset it, or ${manualSteps}`,
    )
  }

  const settings = Object.assign({}, ...listEnvironmentFiles(name).map(readEnvironmentFile))
  const storage = findStorage(properties, settings)
  if (storage === null) {
    fail(`The unit ${name} does not take its data directory from QUORATE_STORAGE alone. So ${manualSteps}`)
  }

  return { ...service, user: properties['User'] || 'root', storage }
}

/**
 * Returns a unit's data directory, or `null` if it has none, sets it on its command line, or may see another
 * directory at that path than this process does.
 *
 * @param settings the variables in the unit's environment files
 */
export function findStorage(
  { Environment = '', ExecStart = '', BindPaths, RootDirectory, RootImage }: Readonly<Record<string, string>>,
  settings: Readonly<Record<string, string>>,
): string | null {
  if (ExecStart.includes(' --storage') || BindPaths || RootDirectory || RootImage) return null

  // The files override the unit, in which the last assignment counts.
  const [, unquoted, quoted] = [...Environment.matchAll(storageAssignment)].at(-1) ?? []
  const storage = settings['QUORATE_STORAGE'] ?? unquoted ?? quoted ?? ''
  return isAbsolute(storage) ? storage : null
}

/**
 * Stops the unit, and runs the installed CLI with `args` on its data directory. If that fails, the unit is
 * started again.
 *
 * @returns the fields of the command's JSON output, which the service's user may have forged
 * @throws {CliError} if the command fails
 */
export async function changeDirectory(
  unit: Unit,
  args: readonly string[],
  shell: Shell,
): Promise<Readonly<Record<string, unknown>>> {
  const { cli, user, storage, name } = unit
  using _notice = warnOnInterrupt(shell, `The data may or may not have been changed. See "${name} status"`)

  try {
    await stopService(shell)

    using _wait = announceWait(shell, () => `the change to ${storage}`)
    const output = await runAsUser(cli, [...args, `--storage=${storage}`, '--yes', '--json'], {
      user,
      env: listApplicationSettings(name),
      signal: shell.signal,
    })
    return parseLastLine(output)
  } catch (error) {
    if (findCorosyncProblem() === null) await requestStart(shell)

    shell.signal.throwIfAborted()
    throw error
  }
}

/** A service may need its own variables to load at all. The unit gives them to the same user. */
function listApplicationSettings(name: string): Record<string, string> {
  const settings = Object.entries(readSettings(name))
  return Object.fromEntries(settings.filter(([variable]) => !variable.startsWith('QUORATE_')))
}

/** Skips the earlier lines, which an application may have printed while it loaded. */
function parseLastLine(output: string): Record<string, unknown> {
  const line = output.trimEnd().split('\n').at(-1) ?? ''

  try {
    return { ...JSON.parse(line) }
  } catch {
    fail(plain(`The installed command has printed an unexpected result: ${line}`))
  }
}

/**
 * Starts the unit after a change, unless Corosync does not run, in which case the unit starts with Corosync.
 *
 * @param change what the command has done, for the error message
 * @param blockedAfterMs see `startService`
 * @returns the node's state, or why it is not running
 * @throws {CliError} if the node fails to start
 */
export async function startUnit(
  change: string,
  shell: Shell,
  blockedAfterMs?: number,
): Promise<
  Exclude<StartOutcome, { state: 'failed' }> | { readonly state: 'stopped'; readonly reason: string }
> {
  const problem = findCorosyncProblem()
  if (problem !== null) return { state: 'stopped', reason: formatExplanation(problem) }

  using _notice = warnOnInterrupt(shell, `${change}. The node continues to start`)
  const start = await startService(shell, blockedAfterMs)
  if (start.state !== 'failed') return start

  fail(
    plain(`${change}, but the node does not start: ${start.reason}. See "journalctl --unit=${shell.name}"`),
  )
}

function fail(message: string): never {
  throw new CliError(exitCodes.failure, message)
}
