// Namespaces for the network, mounts and host name of a node. One process, the holder, keeps them alive. When
// the test process ends, the holder's stdin closes. The holder then kills all other processes in the
// namespaces, and exits. After that, the kernel removes the namespaces with their devices and file systems.
//
// Without root, the first holder of a cluster also creates a user namespace, in which the caller's user is
// root. All other processes of the cluster join it, so that the switch may put a device into a node. The
// caller stays outside, and keeps the host's network. Root gets no user namespace, because that would leave
// it with one user and no real-time priority.

import {
  type ChildProcess,
  type ChildProcessWithoutNullStreams,
  type SpawnOptions,
  spawn,
} from 'node:child_process'
import { once } from 'node:events'
import { extname } from 'node:path'
import { needsUserNamespace, newUserNamespace, searchPath } from './availability.ts'
import { detach, ended, isAlive, output, within } from './wait.ts'

// With rp_filter, the kernel would drop packets that arrive on one device if their response leaves through
// another. IPv6 is off, because its neighbour discovery would cause traffic that no test asked for.
const holderScript = `
  hostname "$1"; shift
  for directory do mount --no-mtab -t tmpfs tmpfs "$directory"; done
  for scope in all default; do echo 0 >/proc/sys/net/ipv4/conf/$scope/rp_filter; done
  if [ -e /proc/sys/net/ipv6/conf/default ]; then echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6; fi
  echo ready
  while read -r _; do :; done
  for attempt in 1 2 3 4 5; do
    left=
    for process in /proc/[0-9]*; do
      if [ "$process" != /proc/$$ ] && [ "$process/ns/net" -ef /proc/$$/ns/net ]; then
        left=1
        kill -KILL "\${process#/proc/}" 2>/dev/null || :
      fi
    done
    [ "$left" ] || exit 0
    sleep 0.1
  done`

/**
 * Options of `child_process.spawn`. Processes run as the user of this process, who is root within the
 * cluster.
 */
export interface ProcessOptions extends Omit<SpawnOptions, 'shell' | 'uid' | 'gid' | 'argv0'> {
  /** Working directory; by default that of this process. */
  readonly cwd?: string
  /** Environment; by default that of this process, with the system directories in PATH. */
  readonly env?: NodeJS.ProcessEnv
}

export class Namespace {
  readonly #holder: ChildProcess
  readonly #hasUserNamespace: boolean
  readonly #programs = new Set<ChildProcess>()

  private constructor(holder: ChildProcess, hasUserNamespace: boolean) {
    this.#holder = holder
    this.#hasUserNamespace = hasUserNamespace
  }

  /**
   * Creates the first namespaces of a cluster. Each of `directories` is an empty tmpfs in them.
   *
   * @throws {Error} the kernel or a security policy denies it; the message contains the output of the
   * processes
   */
  static async create(hostname: string, directories: readonly string[]): Promise<Namespace> {
    const hasUserNamespace = needsUserNamespace()
    const unshare = ['unshare', ...(hasUserNamespace ? newUserNamespace : [])]
    return new Namespace(await startHolder(unshare, hostname, directories), hasUserNamespace)
  }

  /**
   * Creates further namespaces, as `create` does. They share this user namespace, and start with a copy of
   * these mounts.
   */
  async derive(hostname: string, directories: readonly string[]): Promise<Namespace> {
    const unshare = this.command(['unshare'], '/')
    return new Namespace(await startHolder(unshare, hostname, directories), this.#hasUserNamespace)
  }

  get pid(): number {
    return this.#holder.pid ?? 0
  }

  /** Returns the path under which this process finds a file of the namespace. */
  path(file: string): string {
    return `/proc/${this.pid}/root${file}`
  }

  /** Returns a command line that enters the namespaces, and then becomes `command` in the same process. */
  command(command: readonly string[], cwd: string): string[] {
    const enter = Object.entries({ net: 'net', mount: 'mnt', uts: 'uts' }).map(
      ([flag, name]) => `--${flag}=/proc/${this.pid}/ns/${name}`,
    )
    if (this.#hasUserNamespace) enter.push(`--user=/proc/${this.pid}/ns/user`, '--preserve-credentials')
    // Entering a mount namespace changes to its root directory, so the working directory has to be set again.
    return ['nsenter', ...enter, 'env', `--chdir=${cwd}`, ...command]
  }

  /** Starts a process, which is killed when this process exits. The child's `pid` is that of the process. */
  spawn(command: string, args: readonly string[], options: ProcessOptions = {}): ChildProcess {
    const { cwd = process.cwd(), env = environment(), ...rest } = options
    const entered = this.command([command, ...args], cwd)
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...entered], { env, ...rest })
    this.#programs.add(child)
    child.once('exit', () => this.#programs.delete(child))
    return child
  }

  /**
   * Runs a command that sets the namespaces up.
   *
   * @throws {Error} it fails; the message contains its output and its input
   */
  async run(command: string, args: readonly string[], input = ''): Promise<void> {
    const child = this.spawn(command, args, { cwd: '/' })
    const result = output(child)
    // If the command exits without reading its input, its exit code tells why.
    child.stdin?.on('error', () => undefined).end(input)
    const { code, stderr } = await result
    if (code !== 0) throw new Error(`${command} failed: ${stderr.trim()}\n${input}`)
  }

  /** Runs `ip` once with many commands. Throws as `run` does. */
  ip(commands: readonly string[]): Promise<void> {
    return this.run('ip', ['-batch', '-'], commands.map((command) => `${command}\n`).join(''))
  }

  /** Kills every process in the namespaces, and then the holder. */
  async close(): Promise<void> {
    for (const child of this.#programs) child.kill('SIGKILL')
    this.#holder.stdin?.end()
    await within(ended(this.#holder), 'the processes of a node to exit')
    await within(Promise.all([...this.#programs].map(ended)), 'the processes of a node to exit')
  }
}

/**
 * Returns the arguments of Node.js for a script. A script in TypeScript needs the same loader as this
 * process.
 */
export function nodeArguments(program: string): string[] {
  return [...(extname(program) === '.ts' ? process.execArgv : []), program]
}

function environment(): NodeJS.ProcessEnv {
  return { ...process.env, PATH: searchPath() }
}

/** @param unshare a command line that runs unshare(1) in the right user namespace */
async function startHolder(
  unshare: readonly string[],
  hostname: string,
  directories: readonly string[],
): Promise<ChildProcess> {
  const [command = '', ...args] = [...unshare, '--net', '--mount', '--uts', '--propagation', 'private']
  const sh = ['sh', '-ec', holderScript, 'holder', hostname, ...directories]
  // The holder has a separate session, so that Ctrl-C reaches only the tests, which then close the cluster.
  const holder = spawn(command, [...args, ...sh], { env: environment(), detached: true })
  try {
    await within(ready(holder), `the namespaces of ${hostname}`)
  } catch (error) {
    holder.kill('SIGKILL')
    throw error
  }
  detach(holder)
  return holder
}

async function ready(holder: ChildProcessWithoutNullStreams): Promise<void> {
  const result = output(holder)
  await Promise.race([once(holder.stdout, 'data'), result])
  if (!isAlive(holder)) {
    throw new Error(`The namespaces of a node could not be made: ${(await result).stderr.trim()}`)
  }
}
