// Reads the state of systemd units, and uses it to explain why a service on this host is not responding.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import type { Explanation } from '@quorate/util'
import { plain } from '../command-line/index.ts'
import { corosyncPaths, locateAccessFile } from './corosync-conf.ts'

const toolTimeoutMs = 5_000

/** How far back to search the journal for the reason that a service keeps failing. */
const recentErrorWindowMs = 120_000

/** How to admit the user of the Debian package to Corosync. */
export const attachHint =
  'Run "quorate cluster attach". Unless Corosync runs in a sandbox, the user could become root, so the command then needs --allow-root-access'

const unitProperties =
  'LoadState,ActiveState,SubState,NRestarts,StatusText,Job,MainPID,User,Group,ProtectSystem,Environment,ExecStart,BindPaths,RootDirectory,RootImage'

/** Runs a tool and returns its stdout, whatever its exit code. Returns '' if the tool is missing. */
function runTool(tool: string, ...args: string[]): string {
  const { stdout } = spawnSync(tool, args, { encoding: 'utf8', timeout: toolTimeoutMs })
  return stdout?.trim() ?? ''
}

/** Returns the properties of a service unit, or `null` if this host has no such unit. */
export function readUnit(name: string): Readonly<Record<string, string>> | null {
  const output = runTool('systemctl', 'show', `--property=${unitProperties}`, `${name}.service`)

  // Split each line at its first `=` only, because the value may contain more.
  const properties = Object.fromEntries(output.split('\n').map((line) => line.split(/=(.*)/)))
  return ['loaded', 'masked'].includes(properties.LoadState) ? properties : null
}

/** Returns the paths of a unit's `EnvironmentFile=` settings. A later file overrides an earlier one. */
export function listEnvironmentFiles(name: string): string[] {
  const output = runTool('systemctl', 'show', '--property=EnvironmentFiles', `${name}.service`)
  return output.match(/(?<=^EnvironmentFiles=).*(?= \(ignore_errors=)/gm) ?? []
}

export function hasServiceUnit(name: string): boolean {
  return readUnit(name) !== null
}

export function isCorosyncRunning(): boolean {
  return readUnit('corosync')?.['ActiveState'] === 'active'
}

/**
 * Returns the last error that a service logged, without its trailing period, or '' if there is none.
 *
 * @param sinceMs Unix time before which errors are ignored
 */
export function readLastError(name: string, sinceMs: number): string {
  const message = runTool(
    'journalctl',
    `--unit=${name}`,
    `--identifier=${name}`,
    '--priority=err',
    `--since=@${sinceMs / 1000}`,
    '--lines=1',
    '--output=cat',
    '--quiet',
  )
  return message.replace(/\.$/, '')
}

/** Describes a service that does not respond although systemd sees nothing wrong with it. */
export function unresponsive(name: string): Explanation {
  return {
    message: 'The service runs, but does not respond',
    hint: `See "journalctl --unit=${name}"`,
  }
}

/** Diagnoses a service that is not responding. Returns `null` if its unit is active or does not exist. */
export function findServiceProblem(name: string): Explanation | null {
  const { ActiveState: state, SubState: subState, NRestarts: restarts, User: user } = readUnit(name) ?? {}
  if (state === undefined || state === 'active') return null

  const corosyncProblem = findCorosyncProblem()
  if (corosyncProblem !== null) return corosyncProblem

  if (user === 'quorate' && !existsSync(locateAccessFile(user))) {
    return {
      message: 'The service does not run, because Corosync does not admit the user quorate',
      hint: attachHint,
    }
  }

  if (state === 'inactive' || state === 'deactivating') {
    return { message: 'The service is stopped on this host', hint: `Run "systemctl start ${name}"` }
  }

  const seeJournal = `see "journalctl --unit=${name}"`
  if (subState === 'start' && restarts === '0') {
    return { message: 'The service is still starting on this host', hint: `Wait, or ${seeJournal}` }
  }

  const lastError = readLastError(name, Date.now() - recentErrorWindowMs)
  const detail = lastError === '' ? '' : `: ${lastError}`
  return {
    message: plain(`The service keeps failing on this host${detail}`),
    hint: `For details, ${seeJournal}`,
  }
}

/** Returns why no service can run on this host, or `null` if Corosync is ready for them. */
export function findCorosyncProblem(): Explanation | null {
  if (!existsSync(corosyncPaths.key)) {
    return {
      message: 'The service does not run, because this host is not part of a cluster',
      hint: 'Run "quorate cluster init" on the first host, and "quorate cluster join" on the others',
    }
  }

  if (runTool('systemctl', 'is-active', 'corosync') !== 'active') {
    return {
      message: 'The service does not run, because Corosync is stopped on this host',
      hint: 'Run "systemctl start corosync", or "pcs cluster start". The service starts with it',
    }
  }

  return null
}
