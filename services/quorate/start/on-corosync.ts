// The stage for `npm start -- --corosync`, that is, the environment in which the playground runs and crashes
// its nodes. It consists of three real Corosync daemons, each in its own network namespace, and one child
// process per node.
//
// Clients outside a namespace cannot reach the sockets that are opened inside it. A socket stays in the
// namespace in which it was opened, however, so this process opens the listening sockets and passes them to
// the nodes.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { createServer, type Server } from 'node:net'
import { fileURLToPath } from 'node:url'
import { listen } from '@quorate/server/internal'
import { nodeids, type Stage } from '@quorate/server/internal/playground'
import { CorosyncCluster } from '@quorate/testkit'
import type { Methods } from './corosync-node.ts'

const nodeScript = fileURLToPath(new URL('./corosync-node.ts', import.meta.url))

/** Each namespace has its own /run, which disappears with the cluster. */
const dataDirectory = '/run/playground'

/** The id of the unsolicited response with which a child announces that its node is open. */
const readyId = 0

/**
 * Starts the daemons and their nodes.
 *
 * @param firstPort the port of node 1, which those of the other nodes follow, or 0 for any free ports
 * @throws {Error} if no cluster can be started here, or a port is in use. Nothing is then left running
 */
export async function openCorosyncStage(firstPort: number, playgroundUrl = ''): Promise<Stage> {
  const cluster = await CorosyncCluster.start({ nodes: nodeids.length })
  const stage = new CorosyncStage(cluster, firstPort, playgroundUrl)

  try {
    await Promise.all(nodeids.map((node) => stage.startNode(node)))
    return stage
  } catch (error) {
    await cluster.close()
    throw error
  }
}

class CorosyncStage implements Stage {
  readonly kind = 'corosync'

  readonly #cluster: CorosyncCluster
  readonly #playgroundUrl: string
  readonly #processes = new Map<number, NodeProcess>()

  /** Each node's port. A 0 is replaced at the node's first start, so that its URL survives restarts. */
  readonly #ports = new Map<number, number>()

  constructor(cluster: CorosyncCluster, firstPort: number, playgroundUrl: string) {
    this.#cluster = cluster
    this.#playgroundUrl = playgroundUrl

    for (const node of nodeids) {
      this.#ports.set(node, firstPort === 0 ? 0 : firstPort + node - 1)
    }
  }

  url(node: number): string {
    return `http://127.0.0.1:${this.#ports.get(node)}`
  }

  async startNode(node: number): Promise<void> {
    // Until the child has taken over the socket, clients are disconnected as if the node were down.
    const listener = createServer((socket) => socket.destroy())
    const port = await listen(listener, this.#ports.get(node) ?? 0)
    this.#ports.set(node, port)

    try {
      const nodeProcess = this.#spawn(node)
      const isOpen = await nodeProcess.opened
      if (!isOpen) throw new Error(`The replica of node ${node} exited before it could serve`)

      this.#processes.set(node, nodeProcess)
      await nodeProcess.call('listen', null, listener)
    } finally {
      // This closes only our copy of the socket.
      listener.close()
    }
  }

  #spawn(node: number): NodeProcess {
    const args = [
      ...process.execArgv,
      nodeScript,
      `${node}`,
      dataDirectory,
      this.url(node),
      this.#playgroundUrl,
    ]
    const host = this.#cluster.node(node)

    const child = host.spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
    return new NodeProcess(child)
  }

  async addToken(token: string): Promise<void> {
    await this.#processes.get(1)?.call('addToken', token)
  }

  async report(node: number, isSlowMotion: boolean) {
    const report = await this.#processes.get(node)?.call('report', isSlowMotion)
    return report ?? null
  }

  async crash(node: number): Promise<void> {
    const nodeProcess = this.#processes.get(node)
    await this.#cluster.node(node).daemon.kill()
    await nodeProcess?.kill()
  }

  wipe(node: number): Promise<void> {
    return rm(this.#cluster.node(node).path(dataDirectory), { recursive: true, force: true })
  }

  async restart(node: number): Promise<void> {
    await this.#cluster.node(node).daemon.start()
    await this.startNode(node)
  }

  partition(components: readonly (readonly number[])[]): Promise<void> {
    return this.#cluster.partition(components)
  }

  async setKey(node: number, key: string, value: number): Promise<void> {
    const host = this.#cluster.node(node)
    const { code, stderr } = await host.exec('corosync-cmapctl', ['-s', key, 'u32', `${value}`])
    if (code !== 0) throw new Error(`corosync-cmapctl has failed on node ${node}: ${stderr}`)
  }

  close(): Promise<void> {
    return this.#cluster.close()
  }
}

/** A child process that runs corosync-node.ts, whose header describes the messages. */
class NodeProcess {
  /** Resolves to true once the node is open, or to false if the process exits first. */
  readonly opened: Promise<boolean>

  readonly #child: ChildProcess
  readonly #exited: Promise<unknown>

  /** The functions that resolve the pending calls, by call id. */
  readonly #pendingCalls = new Map<number, (result: unknown) => void>()

  #lastId = readyId

  constructor(child: ChildProcess) {
    this.#child = child
    this.#exited = once(child, 'exit')
    this.opened = this.#waitForResponse(readyId).then((result) => result !== null)

    child.on('message', ([id, result]: [number, unknown]) => this.#resolveCall(id, result))
    void this.#exited.then(() => {
      for (const id of this.#pendingCalls.keys()) this.#resolveCall(id, null)
    })
  }

  /** Calls a method in the child. Returns `null` if the process exits before it responds. */
  async call<Name extends keyof Methods>(name: Name, input: Parameters<Methods[Name]>[0], listener?: Server) {
    this.#lastId += 1
    const id = this.#lastId
    const response = this.#waitForResponse(id)

    this.#child.send([id, name, input], listener, (error) => {
      if (error) this.#resolveCall(id, null)
    })
    return response as Promise<ReturnType<Methods[Name]> | null>
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#exited
  }

  #waitForResponse(id: number): Promise<unknown> {
    return new Promise((resolve) => this.#pendingCalls.set(id, resolve))
  }

  #resolveCall(id: number, result: unknown): void {
    this.#pendingCalls.get(id)?.(result)
    this.#pendingCalls.delete(id)
  }
}
