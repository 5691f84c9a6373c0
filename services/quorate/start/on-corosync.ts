// The nodes of `npm start -- --corosync`: three real Corosync daemons, each in a network namespace of its own, and one
// process per replica.
//
// Clients outside a namespace cannot reach the sockets that its processes open. So this program opens the listening
// sockets and passes them to the processes. A socket stays in the network in which it was opened.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { listen } from '@quorate/server'
import { CorosyncCluster } from '@quorate/testkit'
import { nodes, type Stage } from '../../store/tour/tour.ts'

export class CorosyncStage implements Stage {
  readonly network: CorosyncCluster
  readonly #program: string
  readonly #processes = new Map<number, ChildProcess>()
  /** Port of each node. A node keeps its port when it restarts. */
  readonly #ports: Map<number, number>

  private constructor(cluster: CorosyncCluster, program: string, port: number) {
    this.network = cluster
    this.#program = program
    this.#ports = new Map(nodes.map((node, place) => [node, port === 0 ? 0 : port + place]))
  }

  /**
   * @param program path of the program that runs one replica. The program asks for its socket with a message of any
   *   content, and receives the socket with the message `listen`
   * @throws {Error} no cluster can be started here, or a port is in use. Nothing is left running then
   */
  static async open(program: string, port: number): Promise<CorosyncStage> {
    const stage = new CorosyncStage(await CorosyncCluster.start({ nodes: nodes.length }), program, port)
    try {
      await Promise.all(nodes.map((node) => stage.#startReplica(node)))
      return stage
    } catch (error) {
      await stage.close()
      throw error
    }
  }

  url(node: number): string {
    return `http://127.0.0.1:${this.#ports.get(node)}`
  }

  async configure(node: number, key: string, value: number): Promise<void> {
    const { code, stderr } = await this.network
      .node(node)
      .exec('corosync-cmapctl', ['-s', key, 'u32', `${value}`])
    if (code !== 0) throw new Error(`corosync-cmapctl has failed on node ${node}: ${stderr}`)
  }

  async restart(node: number): Promise<void> {
    await this.network.node(node).daemon.start()
    await this.#startReplica(node)
  }

  async #startReplica(node: number): Promise<void> {
    const child = this.network.node(node).spawn(process.execPath, [...process.execArgv, this.#program], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    })
    this.#processes.set(node, child)
    await untilSocketRequested(child, node)
    // Until the process has the socket, clients are disconnected as if it did not run.
    const listener = createServer((socket) => socket.destroy())
    this.#ports.set(node, await listen(listener, this.#ports.get(node) ?? 0))
    child.send('listen', listener, () => listener.close())
  }

  async crash(node: number): Promise<void> {
    await this.network.node(node).daemon.kill()
    const child = this.#processes.get(node)
    if (child === undefined || !child.kill('SIGKILL')) return
    await once(child, 'exit')
  }

  close(): Promise<void> {
    return this.network.close()
  }
}

/**
 * Waits until the process asks for its socket. If the socket were opened earlier, nobody would serve its clients.
 *
 * @throws {Error} the process ends first
 */
async function untilSocketRequested(child: ChildProcess, node: number): Promise<void> {
  const ended = once(child, 'exit').then(([code, signal]) => {
    throw new Error(`The replica of node ${node} ended with ${code ?? signal} before it could serve`)
  })
  await Promise.race([once(child, 'message'), ended])
}
