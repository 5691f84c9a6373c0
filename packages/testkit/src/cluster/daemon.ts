// The Corosync daemon of one node. It runs in the foreground as a child process, so signals reach it
// directly.

import type { ChildProcess } from 'node:child_process'
import { closeSync, openSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { confFile, hostnameOf, logFile } from './corosync-files.ts'
import type { Namespace, ProcessOptions } from './namespace.ts'
import type { ClusterNode } from './node.ts'
import { detach, ended, isAlive, waitFor, within } from './wait.ts'

const readyPattern = /Completed service synchronization, ready to provide service/

export class Daemon {
  readonly #node: ClusterNode
  readonly #name: string
  readonly #namespace: Namespace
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
   * Starts Corosync. Resolves when Corosync serves its clients, even if it has not found the other nodes yet.
   *
   * @throws {Error} the daemon is already running, or does not become ready, for example because of its
   * configuration
   */
  async start(): Promise<void> {
    if (this.running) throw new Error(`The ${this.#name} is running already.`)
    const before = this.#node.log().length
    const child = this.#spawn()
    this.#process = child
    await waitFor({
      what: `the ${this.#name} to be ready`,
      look: () => this.#isReady(child, before),
      seen: () => `The last lines of its log:\n${this.#node.logTail()}`,
    })
  }

  /**
   * Stops Corosync with SIGTERM, as a service manager does. The other nodes are notified that this one
   * leaves. Does nothing if the daemon is not running.
   *
   * @throws {Error} the daemon does not exit, for example after SIGSTOP
   */
  async stop(): Promise<void> {
    await this.#end('SIGTERM')
  }

  async restart(): Promise<void> {
    await this.stop()
    await this.start()
  }

  /**
   * Sends a signal. SIGKILL simulates a crash, SIGSTOP a hang, and SIGCONT ends the hang. After SIGKILL,
   * waits until the process has exited.
   *
   * @throws {Error} the daemon is not running
   */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (!this.running) throw new Error(`The ${this.#name} is not running, so it cannot receive ${signal}.`)
    if (signal === 'SIGKILL') await this.#end(signal)
    else this.#process?.kill(signal)
  }

  /**
   * Deletes the shared memory that killed daemons have left: 8 MiB of each, and 3 MiB of each client that
   * died, too.
   */
  removeLeftovers(): void {
    const folder = this.#node.path('/dev/shm')
    for (const name of readdirSync(folder)) {
      const pid = /^qb-(?:corosync-)?(\d+)-/.exec(name)?.[1]
      if (pid !== undefined && Number(pid) !== this.pid) {
        rmSync(join(folder, name), { recursive: true, force: true })
      }
    }
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    if (this.#process === undefined) return
    this.#process.kill(signal)
    await within(ended(this.#process), `the ${this.#name} to exit after ${signal}`)
  }

  #spawn(): ChildProcess {
    // The daemon logs to a file, because it would block on a pipe that nobody reads.
    const log = openSync(this.#node.path(logFile), 'a')
    try {
      const options: ProcessOptions = { cwd: '/', stdio: ['ignore', log, log], detached: true }
      const child = this.#namespace.spawn('corosync', ['-f', '-c', confFile], options)
      detach(child)
      return child
    } finally {
      closeSync(log)
    }
  }

  #isReady(child: ChildProcess, from: number): true | undefined {
    if (readyPattern.test(this.#node.log().slice(from))) return true
    if (isAlive(child)) return undefined
    const how = child.signalCode ?? `exit code ${child.exitCode}`
    throw new Error(`The ${this.#name} exited while starting (${how}):\n${this.#node.logTail()}`)
  }
}
