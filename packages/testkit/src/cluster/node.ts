// One node of a test cluster. It has its own network, host name, shared memory and Corosync daemon, and
// shares everything else with this host.

import type { ChildProcess, ChildProcessWithoutNullStreams, StdioOptions } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import type { WaitOptions } from './cluster.ts'
import { type CorosyncConf, formatCorosyncConf, parseCorosyncConf } from './corosync-conf.ts'
import { addressOf, confFile, hostnameOf, logFile } from './corosync-files.ts'
import { Daemon } from './daemon.ts'
import type { Namespace, ProcessOptions } from './namespace.ts'
import { collectOutput, hangLimitMs, type Output, waitFor } from './wait.ts'

/** How long to wait for the status of a daemon, which may be hung. */
const statusTimeoutMs = 10_000

const logTailLines = 8

export interface ExecOptions extends Pick<ProcessOptions, 'cwd' | 'env'> {
  /** Data to write to the process's stdin. */
  readonly input?: string | Uint8Array

  /** Time in ms after which the process is killed; 300,000 by default. */
  readonly timeoutMs?: number
}

export interface ExecOutput extends Output {
  /** True if the process was killed after `timeoutMs`. The output is what it wrote until then. */
  readonly timedOut: boolean
}

/** Runs commands on one node, and gives access to its daemon, configuration and log. */
export class ClusterNode {
  readonly id: number

  /** The IPv4 address of its only network device, `eth0`. */
  readonly address: string

  readonly daemon: Daemon
  readonly #namespace: Namespace

  /** Use `CorosyncCluster.start` instead. */
  constructor(id: number, namespace: Namespace) {
    this.id = id
    this.address = addressOf(id)
    this.#namespace = namespace
    this.daemon = new Daemon(this, namespace)

    writeFileSync(this.path(logFile), '')
  }

  /**
   * Starts a command on the node. It behaves like any child process: `pid` is the command's own, and signals
   * reach it directly. It is killed when the cluster closes or the test process exits. If the command does
   * not exist, the exit code is 127.
   */
  spawn(
    command: string,
    args?: readonly string[],
    options?: ProcessOptions & { stdio?: 'pipe' | undefined },
  ): ChildProcessWithoutNullStreams
  spawn(
    command: string,
    args: readonly string[],
    options: ProcessOptions & { stdio: StdioOptions },
  ): ChildProcess
  spawn(command: string, args: readonly string[] = [], options: ProcessOptions = {}): ChildProcess {
    return this.#namespace.spawn(command, args, options)
  }

  /** Runs a command on the node until it exits or times out. A non-zero exit code is not an error. */
  async exec(command: string, args: readonly string[] = [], options: ExecOptions = {}): Promise<ExecOutput> {
    const { input = '', timeoutMs = hangLimitMs, ...processOptions } = options
    const child = this.spawn(command, args, processOptions)

    let timedOut = false
    const timer = setTimeout(() => {
      timedOut = true
      child.kill('SIGKILL')
      // The process's own children may still be running, and would keep these streams open.
      child.stdout.destroy()
      child.stderr.destroy()
    }, timeoutMs)
    const result = collectOutput(child).finally(() => clearTimeout(timer))

    // Ignore write errors, because a process may exit without reading its input.
    child.stdin.on('error', () => undefined)
    child.stdin.end(input)

    const output = await result
    return { ...output, timedOut }
  }

  /** A command line that opens a shell on the node. Run it as the user who started the cluster. */
  get enterCommand(): string {
    return this.#namespace.wrapCommand(['sh'], '/').join(' ')
  }

  /** Converts a path on the node, such as `/etc/corosync/corosync.conf`, into one that the test can open. */
  path(file: string): string {
    return this.#namespace.path(file)
  }

  /** Returns everything that the daemon has logged since its first start. */
  log(): string {
    return readFileSync(this.path(logFile), 'utf8')
  }

  /**
   * Waits for a match of `pattern` in the log, and returns it. To ignore what was already logged, pass the
   * length of an earlier `log()` as `from`.
   *
   * @throws {Error} if there is no match within `timeoutMs` (300,000 by default)
   */
  waitForLog(
    pattern: RegExp,
    { from = 0, ...options }: WaitOptions & { readonly from?: number } = {},
  ): Promise<RegExpExecArray> {
    // A global or sticky pattern would continue where its last search ended.
    const statelessPattern = new RegExp(pattern.source, pattern.flags.replace(/[gy]/g, ''))
    const name = hostnameOf(this.id)

    return waitFor({
      ...options,
      what: `${pattern} in the log of ${name}`,
      look: () => statelessPattern.exec(this.log().slice(from)) ?? undefined,
      seen: () => `The last lines of the log of ${name}:\n${this.logTail()}`,
    })
  }

  /** Returns the last few lines of the daemon's log, for use in error messages. */
  logTail(): string {
    return this.log().trimEnd().split('\n').slice(-logTailLines).join('\n')
  }

  /**
   * Edits corosync.conf without incrementing `totem.config_version`. The daemon reads it at its next start or
   * `reload`.
   */
  configure(edit: (conf: CorosyncConf) => void): void {
    const conf = parseCorosyncConf(readFileSync(this.path(confFile), 'utf8'))
    edit(conf)
    writeFileSync(this.path(confFile), formatCorosyncConf(conf))
  }

  /**
   * Reloads the configuration. Corosync reloads it on **all** nodes of the ring.
   *
   * @throws {Error} if a daemon rejects it. The message contains the output of corosync-cfgtool
   */
  async reload(): Promise<void> {
    const { code, stdout, stderr } = await this.exec('corosync-cfgtool', ['-R'])
    if (code !== 0) {
      throw new Error(`Reload through node${this.id} failed: ${stdout}${stderr}\n${this.logTail()}`)
    }
  }

  /** Returns the daemon's view of ring and quorum, or `undefined` if it does not respond within 10 s. */
  async status(): Promise<RingStatus | undefined> {
    if (!this.daemon.running) return undefined

    // `-i` prints addresses instead of names, because a node cannot reach a name server.
    const { stdout } = await this.exec('corosync-quorumtool', ['-s', '-i'], { timeoutMs: statusTimeoutMs })
    return parseRingStatus(stdout)
  }
}

/** One daemon's view of its ring, which is the set of nodes that it currently shares a membership with. */
export interface RingStatus {
  /**
   * Identifies the membership, for example `1.2c`. It consists of the nodeid of the ring's representative
   * and a hexadecimal sequence number.
   */
  readonly ringId: string

  /** Nodeids in ascending order. */
  readonly members: readonly number[]

  readonly quorate: boolean
}

/** Parses the output of corosync-quorumtool. Returns `undefined` if the daemon did not respond. */
export function parseRingStatus(stdout: string): RingStatus | undefined {
  const ringId = /^Ring ID:\s+(\S+)$/m.exec(stdout)?.[1]
  const quorate = /^Quorate:\s+(Yes|No)$/m.exec(stdout)?.[1]
  const table = stdout.split('Membership information')[1]
  if (ringId === undefined || quorate === undefined || table === undefined) return undefined

  // Each row of the table starts with a nodeid and that node's votes.
  const rows = [...table.matchAll(/^ *(\d+) +\d+ /gm)]
  const members = rows.map(([, nodeid]) => Number(nodeid)).sort((a, b) => a - b)
  return { ringId, members, quorate: quorate === 'Yes' }
}
