// Starts and kills the servers of one system, such as etcd. Each node runs one server, whose output goes to a
// log file so that errors can quote it.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterNode } from '@quorate/testkit'
import type { BenchmarkCluster } from '../bench-cluster.ts'
import { connect } from '../clients/connect.ts'
import {
  type CommandLine,
  highestPriority,
  type LineProgram,
  type Priority,
  withPriority,
} from '../line-program.ts'

/** Describes how to run Quorate, or a system that it is compared with. */
export interface ServerSystem {
  readonly name: string

  /** Writes a server's configuration into `folder`, and returns the command line that runs the server. */
  prepare(node: ClusterNode, nodes: readonly ClusterNode[], folder: string): CommandLine

  /** Starts a client, and waits for the servers. Defaults to the client in ../clients/ for `name`. */
  connect?(cluster: BenchmarkCluster, token: string | undefined): Promise<LineProgram>
}

const logTailLength = 2000

export class Servers {
  readonly #system: ServerSystem
  readonly #priority: Priority
  readonly #folder: string
  readonly #commandLines = new Map<ClusterNode, CommandLine>()
  readonly #running = new Map<ClusterNode, ChildProcess>()

  /**
   * Writes the configuration of every server, but does not start any.
   *
   * @param folder a folder on the disk being measured, in which each server gets a subfolder
   * @param priority applies to both the servers and their clients
   */
  constructor(
    nodes: readonly ClusterNode[],
    system: ServerSystem,
    folder: string,
    priority: Priority = highestPriority,
  ) {
    this.#system = system
    this.#priority = priority
    this.#folder = folder

    for (const node of nodes) {
      const nodeFolder = join(folder, `node-${node.id}`)
      mkdirSync(nodeFolder, { recursive: true })
      this.#commandLines.set(node, system.prepare(node, nodes, nodeFolder))
    }
  }

  /** Starts the servers without waiting for them to become ready. */
  start(nodes: Iterable<ClusterNode> = this.#commandLines.keys()): void {
    for (const node of nodes) {
      const commandLine = this.#commandLines.get(node) as CommandLine
      const [executable, ...args] = withPriority(this.#priority, commandLine)

      const logFd = openSync(this.#logPath(node), 'a')
      this.#running.set(node, node.spawn(executable, args, { stdio: ['ignore', logFd, logFd] }))
      closeSync(logFd)
    }
  }

  /**
   * Waits until the servers respond, and returns a client.
   *
   * @throws {Error} if they never respond. The message includes their output.
   */
  async connect(cluster: BenchmarkCluster, token?: string): Promise<LineProgram> {
    const system = this.#system

    try {
      if (system.connect !== undefined) return await system.connect(cluster, token)
      return await connect(cluster, system.name, { priority: this.#priority, token })
    } catch (cause) {
      const logs = [...this.#commandLines.keys()].map((node) => `node ${node.id}: ${this.#readLogTail(node)}`)
      const message = `The ${system.name} servers are not responding. Their output:\n${logs.join('\n')}`
      throw new Error(message, { cause })
    }
  }

  /** The node's server must be running. */
  pid(node: ClusterNode): number {
    return this.#running.get(node)?.pid as number
  }

  /** Sends SIGKILL, and waits for the server to exit. */
  async kill(node: ClusterNode): Promise<void> {
    const child = this.#running.get(node) as ChildProcess
    this.#running.delete(node)

    const wasRunning = child.kill('SIGKILL')
    if (!wasRunning) {
      throw new Error(`The server on node ${node.id} had already exited: ${this.#readLogTail(node)}`)
    }
    await once(child, 'exit')
  }

  #readLogTail(node: ClusterNode): string {
    return readFileSync(this.#logPath(node), 'utf8').slice(-logTailLength)
  }

  #logPath(node: ClusterNode): string {
    return join(this.#folder, `node-${node.id}.log`)
  }
}
