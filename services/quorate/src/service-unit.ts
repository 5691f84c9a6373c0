// Asks systemd why the service of the Debian package does not respond on this host.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { plain } from '@quorate/server/command-line'
import { hostPaths } from './cluster/conf.ts'

const unit = 'quorate.service'

/** Returns the output of a tool; empty if it is missing or fails. */
const ask = (tool: string, ...args: string[]): string =>
  spawnSync(tool, args, { encoding: 'utf8', timeout: 5_000 }).stdout?.trim() ?? ''

/** Returns the state of the unit; `null` if this host does not have it. */
function readUnit(): Readonly<Record<string, string>> | null {
  const lines = ask('systemctl', 'show', '--property=LoadState,ActiveState,SubState,NRestarts', unit).split(
    '\n',
  )
  const state = Object.fromEntries(lines.map((line) => line.split('=')))
  return ['loaded', 'masked'].includes(state.LoadState) ? state : null
}

export const hasServiceUnit = (): boolean => readUnit() !== null

export const unresponsive = {
  message: 'The service runs, but does not respond',
  hint: 'See "journalctl --unit=quorate"',
}

/** Call this if the service does not respond. Returns `null` if the host has no unit, or systemd sees no problem. */
export function findServiceProblem(): { readonly message: string; readonly hint: string } | null {
  const { ActiveState: state = 'active', SubState: step, NRestarts: restarts } = readUnit() ?? {}
  const log = 'see "journalctl --unit=quorate"'
  if (state === 'active') return null
  if (!existsSync(hostPaths.key))
    return {
      message: 'The service does not run, because this host is not part of a cluster',
      hint: 'Run "quorate cluster init" on the first host, and "quorate cluster join" on the others',
    }
  if (ask('systemctl', 'is-active', 'corosync') !== 'active')
    return {
      message: 'The service does not run, because Corosync is stopped on this host',
      hint: 'Run "systemctl start corosync", or "pcs cluster start". The service starts with it',
    }
  if (state === 'inactive' || state === 'deactivating')
    return { message: 'The service is stopped on this host', hint: 'Run "systemctl start quorate"' }
  if (step === 'start' && restarts === '0')
    return { message: 'The service is still starting on this host', hint: `Wait, or ${log}` }
  const error = ask(
    'journalctl',
    `--unit=${unit}`,
    '--identifier=quorate',
    '--priority=err',
    '--since=-2min',
    '--lines=1',
    '--output=cat',
    '--quiet',
  )
  return {
    message: plain(`The service keeps failing on this host${error && `: ${error.replace(/\.$/, '')}`}`),
    hint: `For details, ${log}`,
  }
}
