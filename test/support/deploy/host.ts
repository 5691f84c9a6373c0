// A host as docs/operations/deploy.md describes it: Debian with its own systemd. It uses the network
// namespace of a `ClusterNode`.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { ClusterNode } from '@quorate/testkit'
import { afterDeath } from '../temporary-folder.ts'
import { waitUntil } from '../wait-until.ts'

/** Home directory of root on each host. */
export const home = '/root'

/** Command that starts a login shell of root. */
const shell = ['env', '-i', `--chdir=${home}`, `HOME=${home}`, 'LANG=C.UTF-8', 'bash', '-lec']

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
  readonly #container: ChildProcess

  private constructor(node: ClusterNode, container: ChildProcess) {
    this.#node = node
    this.#container = container
  }

  /**
   * Switches a host on, and waits until its services run.
   *
   * @param system folder with an installed Debian. The host does not change it
   * @throws {Error} a unit has failed; the message lists all failed units
   */
  static async boot(node: ClusterNode, system: string): Promise<Host> {
    const name = 'abcd'.charAt(node.id - 1)
    const groups = controlGroups(`quorate-${process.pid}-${name}`)
    const args = ['--mount', 'sh', '-euc', bootScript, 'boot', system, name, ...groups]
    const stdio = ['ignore', 'ignore', 'inherit'] as const
    const host = new Host(node, node.spawn('unshare', args, { cwd: '/', stdio: [...stdio] }))
    await host.#untilRunning()
    return host
  }

  /** Shuts the host down cleanly, boots it with the same files, and waits until its services run. */
  async reboot(): Promise<void> {
    const before = this.#init
    // The shutdown may kill this shell, so its exit code says nothing.
    await this.exec('systemctl reboot')
    await waitUntil(async () => this.#init !== before)
    await this.#untilRunning()
  }

  /** Kills all processes of the host, and boots it with the same files. Does not wait for its services. */
  async losePower(): Promise<void> {
    await this.cutPower()
    await this.restorePower()
  }

  /** Kills all processes of the host. It keeps its files, and stays off until `restorePower`. */
  async cutPower(): Promise<void> {
    // While the boot script is stopped, it cannot boot the host again.
    this.#container.kill('SIGSTOP')
    await this.exec('systemctl reboot --force --force')
    await waitUntil(() => Number.isNaN(this.#init))
  }

  /** Boots the host after `cutPower`. Does not wait for its services. */
  async restorePower(): Promise<void> {
    this.#container.kill('SIGCONT')
    await waitUntil(async () => (await this.exec('systemctl show-environment')).code === 0)
  }

  async #untilRunning(): Promise<void> {
    await waitUntil(async () => {
      const { stdout: state } = await this.exec('systemctl is-system-running --wait')
      if (state === 'degraded\n') {
        throw new Error(`Host ${this.#node.id} has failed units:\n${await this.run('systemctl --failed')}`)
      }
      return state === 'running\n'
    })
  }

  /** Runs commands in a shell of root. Never rejects because of an exit code. */
  exec(commands: string): ReturnType<ClusterNode['exec']> {
    const args = ['--target', `${this.#init}`, '--all', ...shell, commands]
    return this.#node.exec('nsenter', args, { cwd: '/' })
  }

  /** @throws {Error} a command fails; the message contains its output, and the end of the journal */
  async run(commands: string): Promise<string> {
    const { code, stdout, stderr } = await this.exec(commands)
    if (code === 0) return stdout
    const journal = await this.exec('journalctl -n 40 -o short-precise -u corosync -u "quorate*"')
    const output = `${stdout}${stderr}${journal.stdout}`
    throw new Error(`Host ${this.#node.id}: ${commands.trimEnd()}\nended with ${code}: ${output}`)
  }

  /** Writes a file. Creates its folder if necessary. */
  write(file: string, content: string | Uint8Array): void {
    const path = `/proc/${this.#init}/root${file}`
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content)
  }

  /** Switches the host off without a shutdown. Everything on it is lost. Does nothing if it is off. */
  async powerOff(): Promise<void> {
    if (this.#container.exitCode !== null || this.#container.signalCode !== null) return
    const ended = once(this.#container, 'exit')
    // After `cutPower`, only the boot script is left.
    process.kill(this.#init || (this.#container.pid as number), 'SIGKILL')
    await ended
  }

  /** Process id of the container's systemd, or `NaN` between two boots. */
  get #init(): number {
    return firstChild(firstChild(this.#container.pid as number))
  }
}

function firstChild(pid: number): number {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10)
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes(`${(error as NodeJS.ErrnoException).code}`)) return Number.NaN
    throw error
  }
}

/**
 * Ends all processes of a control group, and removes it. If the test dies, the boot script dies with it, but
 * the container continues.
 */
const endGroup = `while [ -e "$1" ]; do
  find "$1" -name cgroup.procs -exec cat {} + | xargs -r kill -KILL
  find "$1" -depth -type d -exec rmdir {} +
  sleep 0.1
done`

/**
 * Creates a control group in each hierarchy that systemd uses. They are removed after the end of this
 * process.
 */
function controlGroups(name: string): string[] {
  const hierarchies = ['', 'systemd', 'unified'].map((each) => join('/sys/fs/cgroup', each))
  const groups = hierarchies
    .filter((hierarchy) => existsSync(join(hierarchy, 'cgroup.procs')))
    .map((hierarchy) => join(hierarchy, name))
  for (const group of groups) {
    mkdirSync(group, { recursive: true })
    afterDeath(endGroup, group)
  }
  return groups
}
