// A host as described in docs/operate/deploy.md: Debian with its own systemd. It runs as a systemd-nspawn
// container in the network namespace of a `ClusterNode`.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { ClusterNode } from '@quorate/testkit'
import { afterDeath } from '../temporary-folder.ts'
import { waitUntil } from '../wait-until.ts'

/** Home directory of root on each host. */
export const home = '/root'

/** Command that starts a login shell as root. */
const loginShell = ['env', '-i', `--chdir=${home}`, `HOME=${home}`, 'LANG=C.UTF-8', 'bash', '-lec']

/**
 * Boots a copy of an installed system. The arguments are its folder, the host name and the control groups.
 * All changes are in memory, and are lost when the host is switched off.
 */
const bootScript = `
  system=$1 name=$2; shift 2
  mount -t tmpfs tmpfs /run
  mkdir /run/changes /run/work /run/system
  mount -t overlay -o "lowerdir=$system,upperdir=/run/changes,workdir=/run/work" overlay /run/system
  echo "$name" >/run/system/etc/hostname
  mount -t tmpfs tmpfs /tmp
  for group do echo $$ >"$group/cgroup.procs"; done
  # systemd-nspawn exits with 133 if the host reboots.
  until systemd-nspawn --directory=/run/system --boot --register=no --keep-unit --capability=all --console=pipe \\
    --resolv-conf=delete
  do [ $? = 133 ]; done`

export class Host {
  readonly #node: ClusterNode

  /** The shell that runs `bootScript`. Its child is systemd-nspawn, whose child is the host's systemd. */
  readonly #bootProcess: ChildProcess

  private constructor(node: ClusterNode, bootProcess: ChildProcess) {
    this.#node = node
    this.#bootProcess = bootProcess
  }

  /**
   * Switches a host on, and waits until its services run.
   *
   * @param system folder with an installed Debian. The host does not change it
   * @throws {Error} if a unit has failed; the message lists all failed units
   */
  static async boot(node: ClusterNode, system: string): Promise<Host> {
    const name = 'abcd'.charAt(node.id - 1)
    const groups = createControlGroups(`quorate-${process.pid}-${name}`)
    const args = ['--mount', 'sh', '-euc', bootScript, 'boot', system, name, ...groups]
    const bootProcess = node.spawn('unshare', args, { cwd: '/', stdio: ['ignore', 'ignore', 'inherit'] })

    const host = new Host(node, bootProcess)
    await host.#waitUntilRunning()
    return host
  }

  /** Shuts the host down cleanly, boots it with the same files, and waits until its services run. */
  async reboot(): Promise<void> {
    const oldInitPid = this.#findInitPid()
    // The shutdown may kill this shell, so its exit code is meaningless.
    await this.exec('systemctl reboot')
    await waitUntil(async () => this.#findInitPid() !== oldInitPid)
    await this.#waitUntilRunning()
  }

  /** Kills all processes of the host, and boots it with the same files. Does not wait for its services. */
  async losePower(): Promise<void> {
    await this.cutPower()
    await this.restorePower()
  }

  /** Kills all processes of the host. It keeps its files, and stays off until `restorePower`. */
  async cutPower(): Promise<void> {
    // While the boot script is stopped, it cannot boot the host again.
    this.#bootProcess.kill('SIGSTOP')
    await this.exec('systemctl reboot --force --force')
    await waitUntil(() => Number.isNaN(this.#findInitPid()))
  }

  /** Boots the host after `cutPower`. Does not wait for its services. */
  async restorePower(): Promise<void> {
    this.#bootProcess.kill('SIGCONT')
    await waitUntil(async () => (await this.exec('systemctl show-environment')).code === 0)
  }

  async #waitUntilRunning(): Promise<void> {
    await waitUntil(async () => {
      const { stdout: state } = await this.exec('systemctl is-system-running --wait')
      if (state === 'degraded\n') {
        throw new Error(`Host ${this.#node.id} has failed units:\n${await this.run('systemctl --failed')}`)
      }
      return state === 'running\n'
    })
  }

  /** Runs commands in a root shell. Never rejects because of an exit code. */
  exec(commands: string): ReturnType<ClusterNode['exec']> {
    const args = ['--target', `${this.#findInitPid()}`, '--all', ...loginShell, commands]
    return this.#node.exec('nsenter', args, { cwd: '/' })
  }

  /**
   * Runs commands in a root shell and returns their stdout.
   *
   * @throws {Error} if a command fails. The message contains its output and the tail of the journal.
   */
  async run(commands: string): Promise<string> {
    const { code, stdout, stderr } = await this.exec(commands)
    if (code === 0) return stdout

    const journal = await this.exec('journalctl -n 40 -o short-precise -u corosync -u "quorate*"')
    const output = `${stdout}${stderr}${journal.stdout}`
    throw new Error(`Host ${this.#node.id}: ${commands.trimEnd()}\nexited with ${code}: ${output}`)
  }

  /** Writes a file on the host, creating its folder if necessary. */
  write(file: string, content: string | Uint8Array): void {
    const path = `/proc/${this.#findInitPid()}/root${file}`
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content)
  }

  /** Switches the host off without a shutdown. Everything on it is lost. Does nothing if it is off. */
  async powerOff(): Promise<void> {
    if (this.#bootProcess.exitCode !== null || this.#bootProcess.signalCode !== null) return

    const exited = once(this.#bootProcess, 'exit')
    // After `cutPower`, only the boot script is left.
    const pid = this.#findInitPid() || (this.#bootProcess.pid as number)
    process.kill(pid, 'SIGKILL')
    await exited
  }

  /** Returns the pid of the container's systemd, or `NaN` between two boots. */
  #findInitPid(): number {
    return findFirstChild(findFirstChild(this.#bootProcess.pid as number))
  }
}

/** Returns `NaN` if the process has no children or does not exist. */
function findFirstChild(pid: number): number {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return Number.NaN
    throw error
  }
}

/**
 * Kills all processes in a control group and removes it. If the test dies, the boot script dies with it, but
 * the container would keep running.
 */
const removeGroupScript = `while [ -e "$1" ]; do
  find "$1" -name cgroup.procs -exec cat {} + | xargs -r kill -KILL
  find "$1" -depth -type d -exec rmdir {} +
  sleep 0.1
done`

/** Creates a control group in each hierarchy that systemd uses. They are removed once this process exits. */
function createControlGroups(name: string): string[] {
  const hierarchies = ['', 'systemd', 'unified'].map((folder) => join('/sys/fs/cgroup', folder))
  const groups = hierarchies
    .filter((hierarchy) => existsSync(join(hierarchy, 'cgroup.procs')))
    .map((hierarchy) => join(hierarchy, name))

  for (const group of groups) {
    mkdirSync(group, { recursive: true })
    afterDeath(removeGroupScript, group)
  }
  return groups
}
