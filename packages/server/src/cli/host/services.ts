// Finds the services on this host, so that the tools of a host cover all groups.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { defaultSocket } from '../command-line/nodes.ts'
import { readSettings } from './settings.ts'

export interface HostService {
  /** Name of the CLI and of the unit. */
  readonly name: string
  readonly group: string
  /** URL of the operator's socket. */
  readonly url: string
}

/** A line in each file that `install` generates. A file without it belongs to somebody else. */
export const formatMark = (name: string): string =>
  `# Written by "${name} install", which replaces this file.`

/** Returns the service of the Debian package if it is installed, and then those that `install` has set up. */
export function listServices(): HostService[] {
  const folder = '/etc/systemd/system'
  const files = existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : []
  const installed = files.flatMap((file) => {
    const name = file.name.replace(/\.service$/, '')
    if (!file.isFile() || !existsSync(`/usr/local/lib/${name}`)) return []
    const unit = readFileSync(join(folder, file.name), 'utf8')
    const group = /^RuntimeDirectory=(.*)/m.exec(unit)?.[1]
    return unit.includes(formatMark(name)) && group !== undefined ? [{ name, group }] : []
  })
  const packaged = existsSync('/lib/systemd/system/quorate.service')
    ? [{ name: 'quorate', group: 'quorate' }]
    : []
  return [...packaged, ...installed].map(({ name, group }) => ({
    name,
    group,
    url: `unix:${readSettings(name)['QUORATE_OPERATOR'] || defaultSocket(group)}`,
  }))
}
