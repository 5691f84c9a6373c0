// Three nodes of `quorate serve`, with tokens and TLS, and the previous release's client (client-program.ts).

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { connect } from '@quorate/client'
import type { ReplicaStatus } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import type { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import type { Remote } from '../support/remote.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'
import { type Build, currentBuild, productionEnv, startProgram } from './builds.ts'
import type { ClientSetup, Progress } from './client-program.ts'
import type { Group } from './rolling-upgrade.ts'

/** Number of writes and of lock cycles that count as progress. */
const progressMin = 20

export interface Client {
  readonly program: Remote<never>
  readonly setup: ClientSetup
}

export class ServiceGroup implements Group {
  readonly #cluster: CorosyncCluster
  readonly #folder = temporaryFolder('upgrade')

  /** The most recent process of each node, by node id. */
  readonly #services = new Map<number, { child: ChildProcess; build: Build }>()

  #client: Remote<never> | undefined

  constructor(cluster: CorosyncCluster) {
    this.#cluster = cluster
  }

  async start(nodeid: number, build: Build): Promise<void> {
    const node = this.#cluster.node(nodeid)
    const options = ['--storage', this.#storage(nodeid), '--operator', this.#socket(nodeid)]
    const args = [...build.nodeOptions, build.cli, 'serve', ...options, '--log-format', 'text']
    const child = node.spawn(process.execPath, args, { env: productionEnv, stdio: ['ignore', 2, 2] })
    this.#services.set(nodeid, { child, build })

    await waitUntil(async () => {
      is(child.exitCode ?? child.signalCode, null, `The service on node ${nodeid} has exited`)
      const { code } = await node.exec('curl', ['--fail', '--silent', 'http://127.0.0.1:8090/readyz'])
      return code === 0
    })
  }

  /** Stops a service. If it was the previous release, both builds must replay its log to the same state. */
  async stop(nodeid: number): Promise<void> {
    const { child, build } = this.#services.get(nodeid) as { child: ChildProcess; build: Build }
    const exit = once(child, 'exit')
    child.kill('SIGTERM')
    equal(await exit, [0, null])

    if (build === currentBuild) return
    equal(await this.replay(nodeid, currentBuild), await this.replay(nodeid, build))
  }

  async status(nodeid: number): Promise<ReplicaStatus> {
    await using operator = connect(`unix:${this.#socket(nodeid)}`, { deadlineMs: hangLimitMs })
    return (await operator.admin.query.replica()) as unknown as ReplicaStatus
  }

  /** Returns the index of a stopped node's snapshot, before which its log cannot be replayed. */
  async readSnapshotIndex(nodeid: number): Promise<number> {
    const storage = await openStorage({ path: this.#storage(nodeid) })
    const stored = await storage.load().finally(() => storage.close())
    return stored?.snapshot?.index ?? 0
  }

  /** Returns the digest of a stopped node's state, by default after its last committed entry. */
  async replay(nodeid: number, build: Build, to?: number): Promise<{ index: number; digest: number }> {
    const range = to === undefined ? [] : ['--to', `${to}`]
    const args = ['replay', this.#storage(nodeid), '--json', ...range]
    const { index, digest } = JSON.parse(await this.#runCli(build, args))

    ok(index > 0 && Number.isInteger(digest))
    return { index, digest }
  }

  /** Opens the group to the network, and starts a client that knows all nodes. */
  async startClient(build: Build): Promise<Client> {
    const administer = (...args: string[]) =>
      this.#runCli(build, [...args, '--url', `unix:${this.#socket(1)}`])
    await administer('tls', 'enable')
    const setup = {
      urls: this.#cluster.nodes.map(({ address }) => `https://${address}:8090`),
      ca: await administer('tls', 'ca'),
      token: (await administer('token', 'create', 'shop', '--role', 'client')).trim(),
    }

    const program = await startProgram<never>(this.#cluster.node(1), 'client-program', build)
    await program.call('start', setup)
    this.#client = program
    return { program, setup }
  }

  /** Waits until the client has written, watched and locked some more. */
  async waitForProgress(): Promise<void> {
    const before = await this.readProgress()

    await waitUntil(async () => {
      const { written, watched, lockCycles } = await this.readProgress()
      const gains = [
        written.length - before.written.length,
        watched.length - before.watched.length,
        lockCycles - before.lockCycles,
      ]
      return Math.min(...gains) >= progressMin
    })
  }

  /** Throws the client's error if any of its calls or checks has failed. */
  readProgress(): Promise<Progress> {
    const client = this.#client as Remote<never>
    ok(client.running, `The client has exited: ${client.stderr}`)
    return client.call('progress')
  }

  async #runCli(build: Build, args: readonly string[]): Promise<string> {
    const nodeArgs = [...build.nodeOptions, build.cli, ...args]
    const options = { env: productionEnv, timeoutMs: hangLimitMs }
    const { code, stdout, stderr } = await this.#cluster.node(1).exec(process.execPath, nodeArgs, options)

    is(code, 0, `quorate ${args.join(' ')} failed: ${stderr}`)
    return stdout
  }

  #storage(nodeid: number): string {
    return join(this.#folder, `${nodeid}`)
  }

  #socket(nodeid: number): string {
    return join(this.#folder, `operator-${nodeid}`)
  }
}
