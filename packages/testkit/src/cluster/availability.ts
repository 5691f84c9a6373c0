// Checks whether this host can run real daemons. If it cannot, tests are skipped, and say what to do.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const capabilities = { CAP_NET_ADMIN: 12, CAP_SYS_ADMIN: 21 } as const

/** The Debian package of each binary that a cluster needs. */
const packages = {
  corosync: 'corosync',
  'corosync-cfgtool': 'corosync',
  'corosync-quorumtool': 'corosync',
  env: 'coreutils',
  hostname: 'hostname',
  ip: 'iproute2',
  mount: 'mount',
  nsenter: 'util-linux',
  setpriv: 'util-linux',
  sh: 'dash',
  unshare: 'util-linux',
}

/**
 * Settings of the kernel with which distributions forbid user namespaces. Ubuntu 24.04 uses the first by
 * default.
 */
const restrictions = [
  { name: 'kernel.apparmor_restrict_unprivileged_userns', forbids: '1', allows: '0' },
  { name: 'kernel.unprivileged_userns_clone', forbids: '0', allows: '1' },
  { name: 'user.max_user_namespaces', forbids: '0', allows: '10000' },
]

/** Options of unshare(1) for a user namespace in which the current user is root. */
export const newUserNamespace: readonly string[] = ['--user', '--map-root-user']

/** Returns why no cluster can be started here and what to do, or `null` if nothing prevents it. */
export function clusterUnavailable(): string | null {
  if (process.platform !== 'linux') return `Corosync needs Linux; this is ${process.platform}.`
  return explainMissingBinaries() ?? explainForbiddenNamespaces()
}

/**
 * Returns whether this process lacks the capabilities to create network namespaces, as all users but root do.
 */
export function needsUserNamespace(): boolean {
  const effective = /^CapEff:\s*([0-9a-f]+)$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0'
  const bits = BigInt(`0x${effective}`)
  return Object.values(capabilities).some((bit) => ((bits >> BigInt(bit)) & 1n) === 0n)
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

function explainMissingBinaries(): string | null {
  const absent = Object.entries(packages).filter(([name]) => !isInstalled(name))
  if (absent.length === 0) return null
  const wanted = new Set(absent.map(([, name]) => name))
  return `${absent.map(([name]) => name).join(', ')} not found; on Debian: apt-get install --no-install-recommends ${[...wanted].join(' ')}`
}

/** Tries it, because seccomp, AppArmor and chroots can forbid namespaces without a setting that shows it. */
function explainForbiddenNamespaces(): string | null {
  const isUnprivileged = needsUserNamespace()
  const namespaces = [...(isUnprivileged ? newUserNamespace : []), '--net', '--mount', '--uts']
  const mount = ['mount', '--no-mtab', '-t', 'tmpfs', 'tmpfs', '/run']
  const env = { ...process.env, PATH: searchPath() }
  const { status, stderr, error } = spawnSync('unshare', [...namespaces, ...mount], { env, encoding: 'utf8' })
  if (error !== undefined) throw error
  if (status === 0) return null
  const cause = stderr.split('\n')[0]
  if (!isUnprivileged) return `This system forbids namespaces (${cause}). A container needs --privileged.`
  const restriction = restrictions.find(({ name, forbids }) => readKernelSetting(name) === forbids)
  const fix =
    restriction === undefined
      ? 'Run as root. A container also needs --privileged.'
      : `Run as root, or allow them for all users until the next boot: sudo sysctl ${restriction.name}=${restriction.allows}`
  return `This system forbids user namespaces (${cause}). ${fix}`
}

/** Returns `null` if this kernel has no such setting, or only root may read it. */
function readKernelSetting(name: string): string | null {
  try {
    return readFileSync(`/proc/sys/${name.replace('.', '/')}`, 'utf8').trim()
  } catch (error) {
    if (['ENOENT', 'EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) return null
    throw error
  }
}
