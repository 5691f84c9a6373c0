// Gives a node its own network, mounts and host name by means of Linux namespaces.
//
// A shell process, the holder, keeps the namespaces alive. When the test process exits, the holder's stdin
// closes, whereupon it kills all other processes in the namespaces and exits too. The kernel then removes the
// namespaces along with their devices and file systems.
//
// Without root, a cluster's first holder also creates a user namespace in which the caller is root. All other
// processes in the cluster join it, which allows the switch to move a network device into a node. The test
// process itself stays outside and keeps the host's network. Root does not get a user namespace, because that
// would restrict it to a single user and rule out real-time priority.

import {
  type ChildProcess,
  type ChildProcessWithoutNullStreams,
  type SpawnOptions,
  spawn,
} from 'node:child_process'
import { once } from 'node:events'
import { extname } from 'node:path'
import { needsUserNamespace, searchPath, userNamespaceFlags } from './availability.ts'
import { collectOutput, detach, ended, isAlive, within } from './wait.ts'

/**
 * Takes the host name and the private directories as arguments. The script sets up the namespaces, reports
 * that it is ready, waits for stdin to close, and then kills every process that shares its network.
 *
 * It disables rp_filter, which would drop a packet whose response leaves through a different device, and
 * IPv6, whose neighbour discovery would cause traffic that no test asked for.
 */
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
 * `$TMPDIR` in a user namespace, which must be one of the private directories. Tools such as tsx name their
 * folder in /tmp after the user's id. That is 0 here, so they would collide with the real root and with every
 * other user who runs a cluster.
 */
export const temporaryDirectory = '/run'

/**
 * Options for `child_process.spawn`. The child always runs as the current user, who appears as root inside
 * the cluster.
 */
export interface ProcessOptions extends Omit<SpawnOptions, 'shell' | 'uid' | 'gid' | 'argv0'> {
  /** Working directory; by default that of this process. */
  readonly cwd?: string

  /** Environment; by default that of this process, with the system directories in PATH. */
  readonly env?: NodeJS.ProcessEnv
}

/** The network, mount and UTS namespaces of one node, or of the switch. */
export class Namespace {
  readonly #holder: ChildProcess
  readonly #hasUserNamespace: boolean
  readonly #children = new Set<ChildProcess>()

  private constructor(holder: ChildProcess, hasUserNamespace: boolean) {
    this.#holder = holder
    this.#hasUserNamespace = hasUserNamespace
  }

  /**
   * Creates a cluster's first set of namespaces, and mounts an empty tmpfs on each of `directories`.
   *
   * @throws {Error} if the kernel or a security policy denies it. The message includes the holder's stderr
   */
  static async create(hostname: string, directories: readonly string[]): Promise<Namespace> {
    const hasUserNamespace = needsUserNamespace()
    const unshare = hasUserNamespace ? ['unshare', ...userNamespaceFlags] : ['unshare']

    const holder = await startHolder(unshare, hostname, directories)
    return new Namespace(holder, hasUserNamespace)
  }

  /** Like `create`, but the new set shares this user namespace and starts with a copy of these mounts. */
  async derive(hostname: string, directories: readonly string[]): Promise<Namespace> {
    const unshare = this.wrapCommand(['unshare'], '/')
    const holder = await startHolder(unshare, hostname, directories)
    return new Namespace(holder, this.#hasUserNamespace)
  }

  /** The holder's pid, by which tools such as ip(8) identify the namespaces. */
  get pid(): number {
    return this.#holder.pid ?? 0
  }

  /** Translates a path inside the namespaces into one that the test process can open. */
  path(file: string): string {
    return `/proc/${this.pid}/root${file}`
  }

  /** Returns a command line that enters the namespaces and then executes `command` without forking. */
  wrapCommand(command: readonly string[], cwd: string): string[] {
    const directory = `/proc/${this.pid}/ns`
    const flags = [`--net=${directory}/net`, `--mount=${directory}/mnt`, `--uts=${directory}/uts`]
    if (this.#hasUserNamespace) flags.push(`--user=${directory}/user`, '--preserve-credentials')

    // Entering a mount namespace changes to its root directory, so the working directory has to be set again.
    const settings = [`--chdir=${cwd}`]
    if (this.#hasUserNamespace) settings.push(`TMPDIR=${temporaryDirectory}`)

    return ['nsenter', ...flags, 'env', ...settings, ...command]
  }

  /**
   * Starts a command in the namespaces. It is killed when the test process exits. None of the wrappers fork,
   * so the child's `pid` is that of the command itself.
   */
  spawn(command: string, args: readonly string[], options: ProcessOptions = {}): ChildProcess {
    const { cwd = process.cwd(), env = defaultEnvironment(), ...spawnOptions } = options
    const commandLine = this.wrapCommand([command, ...args], cwd)
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...commandLine], { env, ...spawnOptions })

    this.#children.add(child)
    child.once('exit', () => this.#children.delete(child))
    return child
  }

  /**
   * Runs a setup command to completion.
   *
   * @throws {Error} if the command fails. The message includes its stderr and its input
   */
  async run(command: string, args: readonly string[], input = ''): Promise<void> {
    const child = this.spawn(command, args, { cwd: '/' })
    const result = collectOutput(child)

    // Ignore write errors. If the command exits without reading its input, the exit code tells us more.
    child.stdin?.on('error', () => undefined).end(input)

    const { code, stderr } = await result
    if (code !== 0) throw new Error(`${command} failed: ${stderr.trim()}\n${input}`)
  }

  /** Runs a batch of ip(8) commands. Throws as `run` does. */
  ip(commands: readonly string[]): Promise<void> {
    return this.run('ip', ['-batch', '-'], commands.map((command) => `${command}\n`).join(''))
  }

  /** Kills every process in the namespaces, and then the holder. */
  async close(): Promise<void> {
    for (const child of this.#children) child.kill('SIGKILL')
    this.#holder.stdin?.end()

    await within(ended(this.#holder), 'the processes of a node to exit')
    await within(Promise.all([...this.#children].map(ended)), 'the processes of a node to exit')
  }
}

/** Returns the arguments that make Node.js run `script`. TypeScript needs this process's loader flags. */
export function nodeArguments(script: string): string[] {
  return extname(script) === '.ts' ? [...process.execArgv, script] : [script]
}

function defaultEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, PATH: searchPath() }
}

/** @param unshare a command line that runs unshare(1) in the right user namespace */
async function startHolder(
  unshare: readonly string[],
  hostname: string,
  directories: readonly string[],
): Promise<ChildProcess> {
  const [command = '', ...args] = [...unshare, '--net', '--mount', '--uts', '--propagation', 'private']
  const shellCommand = ['sh', '-ec', holderScript, 'holder', hostname, ...directories]

  // The holder has a separate session, so that Ctrl-C reaches only the tests, which then close the cluster.
  const holder = spawn(command, [...args, ...shellCommand], { env: defaultEnvironment(), detached: true })
  try {
    await within(waitUntilReady(holder), `the namespaces of ${hostname}`)
  } catch (error) {
    holder.kill('SIGKILL')
    throw error
  }

  detach(holder)
  return holder
}

async function waitUntilReady(holder: ChildProcessWithoutNullStreams): Promise<void> {
  const result = collectOutput(holder)
  await Promise.race([once(holder.stdout, 'data'), result])

  if (!isAlive(holder)) {
    const { stderr } = await result
    throw new Error(`Failed to create a node's namespaces: ${stderr.trim()}`)
  }
}
