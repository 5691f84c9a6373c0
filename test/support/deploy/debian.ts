// Installs Debian 12 for a test host, on which the test then runs the commands of docs/operate/deploy.md.

import { run } from '../tools.ts'
import { home } from './host.ts'

/** Packages that a host needs to boot, and to run the commands of docs/operate/deploy.md. */
const basePackages = ['ca-certificates', 'curl', 'openssh-server', 'systemd-sysv']

/**
 * Makes apt run without prompts or retries, and lets root use SSH between the hosts. It also denies Corosync
 * real-time priority, because four such daemons, plus those of other tests, can starve a small host for
 * minutes.
 */
const configureScript = `
  echo 'APT::Get::Assume-Yes "true"; Acquire::Retries "0";' >"$1/etc/apt/apt.conf.d/test"
  mkdir "$1/etc/systemd/system/corosync.service.d"
  printf '[Service]\\nRestrictRealtime=yes\\n' >"$1/etc/systemd/system/corosync.service.d/test.conf"
  cd "$1${home}"
  ssh-keygen -q -N "" -t ed25519 -f .ssh/id_ed25519
  cp .ssh/id_ed25519.pub .ssh/authorized_keys
  echo "StrictHostKeyChecking accept-new" >"$1/etc/ssh/ssh_config.d/test.conf"`

/**
 * Downloads the dependencies of Quorate's package, pcs and the qdevice, so that apt can install them without
 * a network.
 */
const downloadScript = `
  APT_CONFIG="$MMDEBSTRAP_APT_CONFIG" apt-get install --yes --quiet --download-only corosync adduser libatomic1 pcs pacemaker \\
    pacemaker-cli-utils corosync-qdevice corosync-qnetd`

/**
 * Installs Debian 12 into the empty folder `path`.
 *
 * @throws {Error} if mmdebstrap is missing, or cannot download the packages
 */
export async function installDebian(path: string): Promise<void> {
  // mmdebstrap passes the new system's root folder to each hook as $1.
  const hooks = [configureScript, downloadScript].map((script) => `--customize-hook=${script}`)
  const options = ['--variant=minbase', '--skip=cleanup/apt', '--dpkgopt=force-unsafe-io', ...hooks]

  await run('mmdebstrap', [...options, `--include=${basePackages}`, 'bookworm', path])
}
