// Checks whether this host can run real daemons. If it cannot, tests are skipped, and say what to install.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const capabilities = { CAP_NET_ADMIN: 12, CAP_SYS_ADMIN: 21 } as const

/** The Debian package of each binary that a cluster needs. */
const packages = {
  corosync: 'corosync',
  'corosync-cfgtool': 'corosync',
  'corosync-quorumtool': 'corosync',
  env: 'coreutils',
  ip: 'iproute2',
  mount: 'mount',
  nsenter: 'util-linux',
  setpriv: 'util-linux',
  sh: 'dash',
  unshare: 'util-linux',
}

/** Returns why no cluster can be started here and what to do, or `null` if nothing prevents it. */
export function clusterUnavailable(): string | null {
  if (process.platform !== 'linux') return `Corosync needs Linux; this is ${process.platform}.`
  const lacking = missingCapabilities()
  if (lacking.length > 0) return `Network namespaces need ${lacking.join(' and ')}; run as root.`
  const absent = Object.entries(packages).filter(([name]) => !isInstalled(name))
  if (absent.length === 0) return null
  const wanted = new Set(absent.map(([, name]) => name))
  return `${absent.map(([name]) => name).join(', ')} not found; on Debian: apt-get install --no-install-recommends ${[...wanted].join(' ')}`
}

/** Returns PATH with the system directories, which are often missing under cron and sudo. */
export function searchPath(): string {
  return [process.env['PATH'] ?? '', '/usr/sbin', '/usr/bin', '/sbin', '/bin'].filter(Boolean).join(':')
}

function isInstalled(name: string): boolean {
  return searchPath()
    .split(':')
    .some((directory) => existsSync(join(directory, name)))
}

function missingCapabilities(): string[] {
  const effective = /^CapEff:\s*([0-9a-f]+)$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0'
  const bits = BigInt(`0x${effective}`)
  return Object.entries(capabilities)
    .filter(([, bit]) => ((bits >> BigInt(bit)) & 1n) === 0n)
    .map(([name]) => name)
}
