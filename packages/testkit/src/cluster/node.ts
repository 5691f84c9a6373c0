// A node of the cluster. It has its own network, host name, shared memory and Corosync, and shares everything
// else with this host.

import type { ChildProcess, ChildProcessWithoutNullStreams, StdioOptions } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import type { WaitOptions } from './cluster.ts'
import { type CorosyncConf, formatCorosyncConf, parseCorosyncConf } from './corosync-conf.ts'
import { addressOf, confFile, hostnameOf, logFile } from './corosync-files.ts'
import { Daemon } from './daemon.ts'
import type { Namespace, ProcessOptions } from './namespace.ts'
import { hangLimitMs, type Output, output, waitFor } from './wait.ts'

/** Timeout in ms for asking a daemon, which may hang. */
const statusTimeoutMs = 10_000

export interface ExecOptions extends Pick<ProcessOptions, 'cwd' | 'env'> {
  readonly input?: string | Uint8Array
  /** Time in ms after which the process is killed; 300,000 by default. */
  readonly timeoutMs?: number
}

export interface ExecOutput extends Output {
  /** True if the process was killed after `timeoutMs`. The output is what it wrote until then. */
  readonly timedOut: boolean
}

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
   * Starts a process in the node, as a normal child process: `pid` is the process's, and signals reach it.
   * The cluster's `close` kills the process, and so does the end of this process. If the command does not
   * exist, the exit code is 127.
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

  /**
   * Runs a process in the node, and waits for its end or its timeout. Never rejects because of an exit code.
   */
  async exec(command: string, args: readonly string[] = [], options: ExecOptions = {}): Promise<ExecOutput> {
    const { input = '', timeoutMs = hangLimitMs, ...rest } = options
    const child = this.spawn(command, args, rest)
    let timedOut = false
    const limit = setTimeout(() => {
      timedOut = true
      child.kill('SIGKILL')
      // Children of the process may still run, and would keep these streams open.
      for (const stream of [child.stdout, child.stderr]) stream.destroy()
    }, timeoutMs)
    const result = output(child).finally(() => clearTimeout(limit))
    // A process may exit without reading its input.
    child.stdin.on('error', () => undefined)
    child.stdin.end(input)
    return { ...(await result), timedOut }
  }

  /** Command that opens a shell in the node. Run it as the user who has started the cluster. */
  get enterCommand(): string {
    return this.#namespace.command(['sh'], '/').join(' ')
  }

  /**
   * Returns the path under which this process finds a file of the node, such as
   * `/etc/corosync/corosync.conf`.
   */
  path(file: string): string {
    return this.#namespace.path(file)
  }

  /** Returns everything that the daemon has logged since its first start. */
  log(): string {
    return readFileSync(this.path(logFile), 'utf8')
  }

  /**
   * Waits for a match of `pattern` in the log, and returns it. To ignore what was already logged, give the
   * length of an earlier `log()` as `from`.
   *
   * @throws {Error} there is no match within `timeoutMs` (300,000 by default)
   */
  waitForLog(
    pattern: RegExp,
    { from = 0, ...options }: WaitOptions & { readonly from?: number } = {},
  ): Promise<RegExpExecArray> {
    // A global or sticky pattern would continue where its last search ended.
    const search = new RegExp(pattern.source, pattern.flags.replace(/[gy]/g, ''))
    const name = hostnameOf(this.id)
    return waitFor({
      ...options,
      what: `${pattern} in the log of ${name}`,
      look: () => search.exec(this.log().slice(from)) ?? undefined,
      seen: () => `The last lines of the log of ${name}:\n${this.logTail()}`,
    })
  }

  logTail(): string {
    return this.log().trimEnd().split('\n').slice(-8).join('\n')
  }

  /**
   * Edits corosync.conf, without raising `totem.config_version`. The daemon reads it at its next start or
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
   * @throws {Error} a daemon rejects it; the message contains the output of corosync-cfgtool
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
    // `-i` prints addresses instead of names, because no name server responds in a node.
    const { stdout } = await this.exec('corosync-quorumtool', ['-s', '-i'], { timeoutMs: statusTimeoutMs })
    return parseRingStatus(stdout)
  }
}

export interface RingStatus {
  /**
   * Identifies the membership, such as `1.2c`: nodeid of the representative, and a sequence number in
   * hexadecimal.
   */
  readonly ringId: string
  /** Nodeids in ascending order. */
  readonly members: readonly number[]
  readonly quorate: boolean
}

/** Parses the output of corosync-quorumtool. Returns `undefined` if it contains no response. */
export function parseRingStatus(stdout: string): RingStatus | undefined {
  const ringId = /^Ring ID:\s+(\S+)$/m.exec(stdout)?.[1]
  const quorate = /^Quorate:\s+(Yes|No)$/m.exec(stdout)?.[1]
  const table = stdout.split('Membership information')[1]
  if (ringId === undefined || quorate === undefined || table === undefined) return undefined
  const rows = [...table.matchAll(/^ *(\d+) +\d+ /gm)].map((row) => Number(row[1]))
  return { ringId, members: rows.sort((a, b) => a - b), quorate: quorate === 'Yes' }
}
