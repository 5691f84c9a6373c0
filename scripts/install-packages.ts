// Installs Debian's packages on the host. Only the long tests, the benchmarks and the build of our package
// may do that. All other commands use test/support/unpack-corosync.ts.
//
// Debian starts a service when it is installed, but a test run must not turn the host into a cluster node. We
// therefore run apt-get with SYSTEMD_OFFLINE=1, which makes systemctl ignore "start", and with RUNLEVEL=1,
// which does the same for invoke-rc.d under sysvinit. Unlike policy-rc.d or a mask, these variables leave
// nothing behind, and two runs cannot disturb each other.

import { execFileSync, spawnSync } from 'node:child_process'
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promtoolPath } from '@quorate/test-support/alerts'

const clusterPackages = [
  'corosync',
  'libcpg4',
  'libcmap4',
  'libquorum5',
  'libvotequorum8',
  'iproute2',
  'util-linux',
] as const

/** Returns the packages of `names` that are not installed. */
export function missingPackages(names: readonly string[] = clusterPackages): string[] {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg-query fills it in
  const format = '--showformat=${Package} ${db:Status-Status}\n'

  // dpkg-query exits with 1 if it does not know a package, but still lists the others.
  const { stdout } = spawnSync('dpkg-query', ['--show', format, ...names], { encoding: 'utf8' })
  const installed = new Set((stdout ?? '').split('\n').map((line) => line.replace(/ installed$/, '')))
  return names.filter((name) => !installed.has(name))
}

const canInstall = (): boolean => existsSync('/usr/bin/apt-get') && process.getuid?.() === 0

/** Only root may create or read this file, because everybody who can read a file can lock it. */
const aptLock = '/run/quorate-apt.lock'

/** Runs apt-get. Waits for other Quorate runs (flock) and for other users of apt (its lock timeout). */
function aptGet(...args: string[]): boolean {
  const command = ['apt-get', '-o', 'DPkg::Lock::Timeout=300', '-y', '-q', ...args]
  appendFileSync(aptLock, '', { mode: 0o600 })

  const { status } = spawnSync('flock', [aptLock, ...command], {
    stdio: ['ignore', 2, 2], // stdout is for the JSON of `npm run bench -- NAME --json`.
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive', SYSTEMD_OFFLINE: '1', RUNLEVEL: '1' },
  })
  return status === 0
}

/** Service that a package installs, by package name. */
const serviceByPackage: Readonly<Record<string, string>> = {
  corosync: 'corosync',
  'etcd-server': 'etcd',
  'nginx-light': 'nginx',
  pacemaker: 'pacemaker',
}

/**
 * Installs Debian packages.
 *
 * @throws {Error} this process is not root; or apt-get failed, and has printed why on stderr
 */
export function install(names: readonly string[]): void {
  if (process.getuid?.() !== 0) throw new Error(`Install these Debian packages first: ${names.join(', ')}`)

  console.error(`This command changes the host: it installs ${names.join(', ')} with apt-get.`)
  const services = names.flatMap((name) => serviceByPackage[name] ?? []).join(' ')
  if (services !== '' && existsSync('/run/systemd/system')) {
    console.error(
      `Debian then starts ${services} at each boot. To prevent that: systemctl disable ${services}`,
    )
  }

  aptGet('update') // If this fails, the old package lists may suffice.
  if (!aptGet('install', '--no-install-recommends', ...names)) {
    throw new Error(`apt-get could not install ${names.join(', ')}. Install them by hand, then try again.`)
  }
}

/**
 * Installs the packages that clusters of real daemons need, as root on Debian. Elsewhere it does nothing, and
 * `clusterUnavailable` of the testkit says what is missing.
 *
 * @param others further packages
 */
export function installCorosync(...others: readonly string[]): void {
  if (!canInstall()) return

  const missing = missingPackages([...clusterPackages, ...others])
  if (missing.length > 0) install(missing)
}

/** Packages with the tools that build the Debian package. */
export const buildTools: readonly string[] = ['build-essential', 'debhelper']

/** Packages with the tools that install and run the hosts of test/deploy/hosts. */
export const hostTools: readonly string[] = ['mmdebstrap', 'systemd-container']

/**
 * Installs the tools that build the Debian package.
 *
 * @throws {Error} tools are missing and this process is not root, or apt-get failed; the message names the
 * packages
 */
export function installBuildTools(): void {
  const missing = missingPackages(buildTools)
  if (missing.length > 0) install(missing)
}

/**
 * Extracts promtool from Debian's package `prometheus`, as root on Debian. Elsewhere it does nothing.
 * Installing the package would also enable its daemon.
 *
 * @throws {Error} the package cannot be downloaded
 */
export function installPromtool(): void {
  if (existsSync(promtoolPath) || !canInstall()) return

  console.error(`This command changes the host: it installs ${promtoolPath}.`)
  aptGet('update') // If this fails, the old package lists may suffice.

  mkdirSync(dirname(promtoolPath), { recursive: true })
  const cwd = mkdtempSync(`${promtoolPath}-`)
  try {
    execFileSync('apt-get', ['download', 'prometheus'], { cwd, stdio: 'pipe' })
    execFileSync('dpkg', ['--extract', ...readdirSync(cwd), 'files'], { cwd })
    renameSync(join(cwd, 'files/usr/bin/promtool'), promtoolPath)
  } finally {
    rmSync(cwd, { recursive: true })
  }
}
