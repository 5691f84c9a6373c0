// Runs a server of one system on each of several nodes.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterNode } from '@quorate/testkit'
import type { BenchCluster } from '../bench-cluster.ts'
import { connect } from '../clients/connect.ts'
import { type Command, type LineProgram, realTime } from '../line-program.ts'

/** Quorate, or a system with which it is compared. */
export interface ServerSystem {
  readonly name: string
  /** Debian packages that it needs. */
  readonly packages: readonly string[]
  /** Writes the configuration of a node's server into `folder`. Returns the command that runs the server. */
  prepare(node: ClusterNode, nodes: readonly ClusterNode[], folder: string): Command
  /**
   * Starts a client, and resolves when the servers respond. Default: the client in `clients/` that has this
   * `name`.
   */
  connect?(cluster: BenchCluster, token: string | undefined): Promise<LineProgram>
}

const lastCharacters = 2000

export class Servers {
  readonly #system: ServerSystem
  readonly #scheduling: readonly string[]
  readonly #commands: ReadonlyMap<ClusterNode, Command>
  readonly #folder: string
  readonly #running: Map<ClusterNode, ChildProcess> = new Map()

  /**
   * @param folder folder on the disk that the bench measures; each server gets a subfolder
   * @param scheduling command that sets the priority of the servers and their clients; empty for the normal
   * one
   */
  constructor(
    nodes: readonly ClusterNode[],
    system: ServerSystem,
    folder: string,
    scheduling: readonly string[] = realTime,
  ) {
    this.#scheduling = scheduling
    this.#system = system
    this.#folder = folder
    this.#commands = new Map(
      nodes.map((node) => {
        const own = join(folder, `node-${node.id}`)
        mkdirSync(own, { recursive: true })
        return [node, system.prepare(node, nodes, own)]
      }),
    )
  }

  /** Starts the servers, and does not wait until they serve. */
  start(nodes: Iterable<ClusterNode> = this.#commands.keys()): this {
    for (const node of nodes) {
      const [program, ...args] = [
        ...this.#scheduling,
        ...(this.#commands.get(node) as Command),
      ] as unknown as Command
      const log = openSync(this.#log(node), 'a')
      this.#running.set(node, node.spawn(program, args, { stdio: ['ignore', log, log] }))
      closeSync(log)
    }
    return this
  }

  /**
   * Waits until the servers serve. Returns a client.
   *
   * @throws {Error} they do not serve; the message contains their output
   */
  async connect(cluster: BenchCluster, token?: string): Promise<LineProgram> {
    try {
      return await (this.#system.connect?.(cluster, token) ??
        connect(cluster, this.#system.name, { scheduling: this.#scheduling, token }))
    } catch (cause) {
      const outputs = [...this.#commands.keys()].map((node) => `node ${node.id}: ${this.#lastOutput(node)}`)
      const message = `The servers of ${this.#system.name} do not serve. They have written:\n${outputs.join('\n')}`
      throw new Error(message, { cause })
    }
  }

  /** @param node a node whose server runs */
  pid(node: ClusterNode): number {
    return this.#running.get(node)?.pid as number
  }

  /** Sends SIGKILL, and waits for the end. */
  async kill(node: ClusterNode): Promise<void> {
    const child = this.#running.get(node) as ChildProcess
    this.#running.delete(node)
    if (!child.kill('SIGKILL')) {
      throw new Error(`The server of node ${node.id} had already ended: ${this.#lastOutput(node)}`)
    }
    await once(child, 'exit')
  }

  #lastOutput(node: ClusterNode): string {
    return readFileSync(this.#log(node), 'utf8').slice(-lastCharacters)
  }

  #log(node: ClusterNode): string {
    return join(this.#folder, `node-${node.id}.log`)
  }
}
