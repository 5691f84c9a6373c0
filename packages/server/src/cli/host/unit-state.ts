// Asks systemd why an installed service does not respond on this host.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { plain } from '../command-line/index.ts'
import { corosyncPaths } from './corosync-conf.ts'

/** Returns the output of a tool; empty if it is missing or fails. */
const ask = (tool: string, ...args: string[]): string =>
  spawnSync(tool, args, { encoding: 'utf8', timeout: 5_000 }).stdout?.trim() ?? ''

/** Returns the state of the unit; `null` if this host does not have it. */
export function readUnit(name: string): Readonly<Record<string, string>> | null {
  const lines = ask(
    'systemctl',
    'show',
    '--property=LoadState,ActiveState,SubState,NRestarts,StatusText,Job,MainPID',
    `${name}.service`,
  ).split('\n')
  const state = Object.fromEntries(lines.map((line) => line.split(/=(.*)/)))
  return ['loaded', 'masked'].includes(state.LoadState) ? state : null
}

export const hasServiceUnit = (name: string): boolean => readUnit(name) !== null

/**
 * Returns the last error that the service has logged since a time in milliseconds since 1970; empty if there
 * is none.
 */
export const readLastError = (name: string, sinceMs: number): string =>
  ask(
    'journalctl',
    `--unit=${name}`,
    `--identifier=${name}`,
    '--priority=err',
    `--since=@${sinceMs / 1000}`,
    '--lines=1',
    '--output=cat',
    '--quiet',
  ).replace(/\.$/, '')

interface ServiceProblem {
  readonly message: string
  readonly hint: string
}

export const unresponsive = (name: string): ServiceProblem => ({
  message: 'The service runs, but does not respond',
  hint: `See "journalctl --unit=${name}"`,
})

/**
 * Call this if the service does not respond. Returns `null` if the host has no unit, or systemd sees no
 * problem.
 */
export function findServiceProblem(name: string): ServiceProblem | null {
  const { ActiveState: state = 'active', SubState: step, NRestarts: restarts } = readUnit(name) ?? {}
  const log = `see "journalctl --unit=${name}"`
  if (state === 'active') return null
  if (!existsSync(corosyncPaths.key)) {
    return {
      message: 'The service does not run, because this host is not part of a cluster',
      hint: 'Run "quorate cluster init" on the first host, and "quorate cluster join" on the others',
    }
  }
  if (ask('systemctl', 'is-active', 'corosync') !== 'active') {
    return {
      message: 'The service does not run, because Corosync is stopped on this host',
      hint: 'Run "systemctl start corosync", or "pcs cluster start". The service starts with it',
    }
  }
  if (state === 'inactive' || state === 'deactivating') {
    return { message: 'The service is stopped on this host', hint: `Run "systemctl start ${name}"` }
  }
  if (step === 'start' && restarts === '0') {
    return { message: 'The service is still starting on this host', hint: `Wait, or ${log}` }
  }
  const error = readLastError(name, Date.now() - 120_000)
  return {
    message: plain(`The service keeps failing on this host${error && `: ${error}`}`),
    hint: `For details, ${log}`,
  }
}
