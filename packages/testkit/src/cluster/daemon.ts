// One node's Corosync daemon. It runs in the foreground as a child process, so signals reach it directly.

import type { ChildProcess } from 'node:child_process'
import { closeSync, openSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { confFile, hostnameOf, logFile } from './corosync-files.ts'
import type { Namespace, ProcessOptions } from './namespace.ts'
import type { ClusterNode } from './node.ts'
import { detach, ended, isAlive, waitFor, within } from './wait.ts'

const readyPattern = /Completed service synchronization, ready to provide service/

/** Matches the names of libqb's shared memory files, and captures the daemon's pid. */
const sharedMemoryPattern = /^qb-(?:corosync-)?(\d+)-/

/** Starts, stops and signals a node's Corosync daemon. */
export class Daemon {
  readonly #node: ClusterNode
  readonly #name: string
  readonly #namespace: Namespace

  /** The most recently started process, which may have exited since. */
  #process: ChildProcess | undefined

  constructor(node: ClusterNode, namespace: Namespace) {
    this.#node = node
    this.#name = `daemon of ${hostnameOf(node.id)}`
    this.#namespace = namespace
  }

  /** True from `start` until the process has exited. A paused daemon (SIGSTOP) counts as running. */
  get running(): boolean {
    return this.#process !== undefined && isAlive(this.#process)
  }

  /** `undefined` if the daemon is not running. */
  get pid(): number | undefined {
    return this.running ? this.#process?.pid : undefined
  }

  /**
   * Starts Corosync. Resolves once it serves clients, even if it has not found the other nodes yet.
   *
   * @throws {Error} if the daemon is already running or does not become ready, for example because its
   *   configuration is invalid
   */
  async start(): Promise<void> {
    if (this.running) throw new Error(`The ${this.#name} is running already.`)

    // The log is kept across restarts, so skip what earlier daemons wrote.
    const logOffset = this.#node.log().length
    const child = this.#spawn()
    this.#process = child

    await waitFor({
      what: `the ${this.#name} to be ready`,
      look: () => this.#checkStartup(child, logOffset),
      seen: () => `The last lines of its log:\n${this.#node.logTail()}`,
    })
  }

  /**
   * Stops Corosync with SIGTERM, as a service manager does. The other nodes are notified that this node
   * is leaving. Does nothing if the daemon is not running.
   *
   * @throws {Error} if the daemon does not exit, for example after SIGSTOP
   */
  async stop(): Promise<void> {
    await this.#terminate('SIGTERM')
  }

  async restart(): Promise<void> {
    await this.stop()
    await this.start()
  }

  /**
   * Sends a signal. SIGKILL simulates a crash, and SIGSTOP a hang that lasts until SIGCONT. After SIGKILL,
   * waits until the process has exited.
   *
   * @throws {Error} if the daemon is not running
   */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (!this.running) throw new Error(`The ${this.#name} is not running, so it cannot receive ${signal}.`)

    if (signal === 'SIGKILL') {
      await this.#terminate(signal)
    } else {
      this.#process?.kill(signal)
    }
  }

  /**
   * Deletes the shared memory that killed daemons left behind: 8 MiB per daemon, plus 3 MiB for each client
   * that also died.
   */
  removeLeftovers(): void {
    const directory = this.#node.path('/dev/shm')

    for (const name of readdirSync(directory)) {
      const ownerPid = sharedMemoryPattern.exec(name)?.[1]
      const isLeftover = ownerPid !== undefined && Number(ownerPid) !== this.pid
      if (isLeftover) rmSync(join(directory, name), { recursive: true, force: true })
    }
  }

  async #terminate(signal: NodeJS.Signals): Promise<void> {
    if (this.#process === undefined) return

    this.#process.kill(signal)
    await within(ended(this.#process), `the ${this.#name} to exit after ${signal}`)
  }

  #spawn(): ChildProcess {
    // The daemon logs to a file, because it would block on a pipe that nobody reads.
    const logFd = openSync(this.#node.path(logFile), 'a')
    try {
      const options: ProcessOptions = { cwd: '/', stdio: ['ignore', logFd, logFd], detached: true }
      const child = this.#namespace.spawn('corosync', ['-f', '-c', confFile], options)
      detach(child)
      return child
    } finally {
      closeSync(logFd)
    }
  }

  /** Returns true once the daemon is ready, and `undefined` while it is starting. Throws if it has exited. */
  #checkStartup(child: ChildProcess, logOffset: number): true | undefined {
    if (readyPattern.test(this.#node.log().slice(logOffset))) return true
    if (isAlive(child)) return undefined

    const exitReason = child.signalCode ?? `exit code ${child.exitCode}`
    throw new Error(`The ${this.#name} exited while starting (${exitReason}):\n${this.#node.logTail()}`)
  }
}
