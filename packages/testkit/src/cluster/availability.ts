// Checks whether this host can run real Corosync daemons in Linux namespaces. If it cannot, the explanation
// includes a fix, so that a skipped test can tell the user what to do.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The capabilities needed to set up network namespaces, with their bit numbers. */
const requiredCapabilities = { CAP_NET_ADMIN: 12n, CAP_SYS_ADMIN: 21n } as const

const systemDirectories = ['/usr/sbin', '/usr/bin', '/sbin', '/bin']

/** Maps each binary that a cluster needs to the Debian package that provides it. */
const packagesByBinary = {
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

/** Kernel settings by which distributions forbid user namespaces. Ubuntu 24.04 sets the first by default. */
const restrictions = [
  { name: 'kernel.apparmor_restrict_unprivileged_userns', forbids: '1', allows: '0' },
  { name: 'kernel.unprivileged_userns_clone', forbids: '0', allows: '1' },
  { name: 'user.max_user_namespaces', forbids: '0', allows: '10000' },
]

/** The unshare(1) flags that create a user namespace in which the current user is root. */
export const userNamespaceFlags: readonly string[] = ['--user', '--map-root-user']

/** Explains why this host cannot run a cluster and how to fix that. Returns `null` if it can run one. */
export function clusterUnavailable(): string | null {
  if (process.platform !== 'linux') return `Corosync needs Linux; this is ${process.platform}.`
  return explainMissingBinaries() ?? explainForbiddenNamespaces()
}

/** Returns true if this process lacks the capabilities to create network namespaces, which only root has. */
export function needsUserNamespace(): boolean {
  const status = readFileSync('/proc/self/status', 'utf8')
  const hexMask = /^CapEff:\s*([0-9a-f]+)$/m.exec(status)?.[1] ?? '0'
  const effectiveMask = BigInt(`0x${hexMask}`)

  return Object.values(requiredCapabilities).some((bit) => (effectiveMask & (1n << bit)) === 0n)
}

/** Returns PATH plus the system directories, which it often lacks under cron and sudo. */
export function searchPath(): string {
  return [process.env['PATH'], ...systemDirectories].filter(Boolean).join(':')
}

function isInstalled(binary: string): boolean {
  const directories = searchPath().split(':')
  return directories.some((directory) => existsSync(join(directory, binary)))
}

function explainMissingBinaries(): string | null {
  const missing = Object.entries(packagesByBinary).filter(([binary]) => !isInstalled(binary))
  if (missing.length === 0) return null

  const binaries = missing.map(([binary]) => binary)
  const packages = new Set(missing.map(([, packageName]) => packageName))
  const installCommand = `apt-get install --no-install-recommends ${[...packages].join(' ')}`
  return `${binaries.join(', ')} not found; on Debian: ${installCommand}`
}

/**
 * Finds out by actually creating namespaces, because seccomp, AppArmor or a chroot can forbid them without
 * any setting that we could read.
 */
function explainForbiddenNamespaces(): string | null {
  const isUnprivileged = needsUserNamespace()
  const userFlags = isUnprivileged ? userNamespaceFlags : []
  const mountCommand = ['mount', '--no-mtab', '-t', 'tmpfs', 'tmpfs', '/run']
  const args = [...userFlags, '--net', '--mount', '--uts', ...mountCommand]
  const env = { ...process.env, PATH: searchPath() }

  const { status, stderr, error } = spawnSync('unshare', args, { env, encoding: 'utf8' })
  if (error !== undefined) throw error
  if (status === 0) return null

  const cause = stderr.split('\n')[0]
  if (isUnprivileged) return `This system forbids user namespaces (${cause}). ${suggestUserNamespaceFix()}`
  return `This system forbids namespaces (${cause}). A container needs --privileged.`
}

function suggestUserNamespaceFix(): string {
  const restriction = restrictions.find(({ name, forbids }) => readKernelSetting(name) === forbids)
  if (restriction === undefined) return 'Run as root. A container also needs --privileged.'

  const command = `sudo sysctl ${restriction.name}=${restriction.allows}`
  return `Run as root, or allow them for all users until the next boot: ${command}`
}

/** Returns `null` if this kernel has no such setting, or if only root may read it. */
function readKernelSetting(name: string): string | null {
  try {
    return readFileSync(`/proc/sys/${name.replace('.', '/')}`, 'utf8').trim()
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EACCES' || code === 'EPERM') return null
    throw error
  }
}
