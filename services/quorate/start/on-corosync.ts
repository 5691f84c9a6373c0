// The nodes of `npm start -- --corosync`: three real Corosync daemons, each in its own network namespace, and
// one process per replica.
//
// Clients outside a namespace cannot reach the sockets that its processes open. So this process opens the
// listening sockets and passes them to the nodes. A socket stays in the network in which it was opened.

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

class NodeProcess {
  readonly child: ChildProcess
  /** True once the node is open; false if the process exits first. */
  readonly opened: Promise<boolean>
  readonly exited: Promise<null>
  readonly #waiting = new Map<number, (result: never) => void>()
  #lastId = 0

  constructor(child: ChildProcess) {
    this.child = child
    this.exited = once(child, 'exit').then(() => null)
    this.opened = this.#receive(0).then((result) => result !== null)
    child.on('message', ([id, result]: [number, never]) => this.#waiting.get(id)?.(result))
    void this.exited.then(() => {
      for (const resolve of this.#waiting.values()) resolve(null as never)
    })
  }

  /** Returns `null` if the process exits first. */
  async call<Name extends keyof Methods>(name: Name, input: Parameters<Methods[Name]>[0], listener?: Server) {
    const id = ++this.#lastId
    const result = this.#receive<ReturnType<Methods[Name]>>(id)
    this.child.send([id, name, input], listener, (error) => error && this.#waiting.get(id)?.(null as never))
    return result
  }

  #receive<T>(id: number): Promise<T | null> {
    return new Promise<T>((resolve) => this.#waiting.set(id, resolve)).finally(() => this.#waiting.delete(id))
  }
}

/**
 * @param port port of the first node; 0 stands for any free ones
 * @throws {Error} no cluster can be started here, or a port is in use. Nothing is left running then
 */
export async function openCorosyncStage(port: number, playgroundUrl = ''): Promise<Stage> {
  const cluster = await CorosyncCluster.start({ nodes: nodeids.length })
  const processes = new Map<number, NodeProcess>()
  const ports = new Map(nodeids.map((node) => [node, port && port + node - 1]))
  const url = (node: number): string => `http://127.0.0.1:${ports.get(node)}`

  async function startReplica(node: number): Promise<void> {
    // Until the process has the socket, clients are disconnected as if it did not run.
    const listener = createServer((socket) => socket.destroy())
    ports.set(node, await listen(listener, ports.get(node) ?? 0))
    try {
      const args = [...process.execArgv, nodeScript, `${node}`, dataDirectory, url(node), playgroundUrl]
      const started = new NodeProcess(
        cluster.node(node).spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] }),
      )
      if (!(await started.opened)) throw new Error(`The replica of node ${node} exited before it could serve`)
      processes.set(node, started)
      await started.call('listen', null, listener)
    } finally {
      listener.close()
    }
  }

  await Promise.all(nodeids.map(startReplica)).catch(async (error) => {
    await cluster.close()
    throw error
  })
  return {
    kind: 'corosync',
    url,
    async addToken(token) {
      await processes.get(1)?.call('addToken', token)
    },
    report: async (node, isSlow) => (await processes.get(node)?.call('report', isSlow)) ?? null,
    async crash(node) {
      const crashed = processes.get(node)
      await cluster.node(node).daemon.kill()
      crashed?.child.kill('SIGKILL')
      await crashed?.exited
    },
    wipe: (node) => rm(cluster.node(node).path(dataDirectory), { recursive: true, force: true }),
    async restart(node) {
      await cluster.node(node).daemon.start()
      await startReplica(node)
    },
    partition: (components) => cluster.partition(components),
    async setKey(node, key, value) {
      const { code, stderr } = await cluster
        .node(node)
        .exec('corosync-cmapctl', ['-s', key, 'u32', `${value}`])
      if (code !== 0) throw new Error(`corosync-cmapctl has failed on node ${node}: ${stderr}`)
    },
    close: () => cluster.close(),
  }
}
