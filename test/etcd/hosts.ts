// A production-like cluster for testing real etcd clients. Three hosts run `quorate serve` with disks, TLS
// and Corosync's default timeouts, and a fourth host runs the clients.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ClusterNode, CorosyncCluster, type ExecOutput } from '@quorate/testkit'
import { is } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

/** The arguments that make Node.js run the CLI from source. */
const cliArgs = [...process.execArgv, 'services/quorate/src/main.ts']

/** The hosts that run the service. */
export const nodeids = [1, 2, 3]

const clientHostId = 4
const allHostIds = [...nodeids, clientHostId]
const servicePort = 8090
const corosyncDefaults = { tokenMs: 3_000, tokenCoefficientMs: 650 }

/** Matches log lines with the level `error` or `fatal`. */
const errorLogPattern = /"level":[56]0/

export class Hosts implements AsyncDisposable {
  /** A world-readable folder that contains the CA certificate as `ca.pem`. */
  readonly folder = temporaryFolder('peers')

  readonly #cluster: CorosyncCluster
  readonly #services = new Map<number, ChildProcess>()

  private constructor(cluster: CorosyncCluster) {
    this.#cluster = cluster
    chmodSync(this.folder, 0o755)
  }

  static async start(): Promise<Hosts> {
    const cluster = await CorosyncCluster.start({
      nodes: allHostIds.length,
      daemons: nodeids,
      tokenMs: corosyncDefaults.tokenMs,
      configure(conf) {
        conf.set('totem.token_coefficient', corosyncDefaults.tokenCoefficientMs)
        // The client host shares the network, but is not a member of the cluster.
        conf.sections('nodelist')[0]?.entries.pop()
      },
    })

    const hosts = new Hosts(cluster)
    for (const nodeid of nodeids) hosts.#startService(nodeid)
    await hosts.#waitUntilReady()
    await hosts.#enableTls()
    return hosts
  }

  get clientHost(): ClusterNode {
    return this.#cluster.node(clientHostId)
  }

  get urls(): string[] {
    return nodeids.map((nodeid) => `https://${this.#cluster.node(nodeid).address}:${servicePort}`)
  }

  file(name: string): string {
    return join(this.folder, name)
  }

  /** Runs `quorate` as root through node 1's socket, asserts that it succeeds, and returns its output. */
  async quorate(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#tryQuorate(args)
    is(code, 0, stderr)
    return stdout
  }

  /** Simulates a power loss. The host stops responding entirely, without even resetting its connections. */
  async kill(nodeid: number): Promise<void> {
    const otherIds = allHostIds.filter((id) => id !== nodeid)
    await this.#cluster.partition([[nodeid], otherIds])

    await Promise.all([this.#killService(nodeid), this.#cluster.node(nodeid).daemon.kill('SIGKILL')])
  }

  /** Kills and restarts the service on a host, and waits until the group can commit again. */
  async restart(nodeid: number): Promise<void> {
    await this.#killService(nodeid)
    this.#startService(nodeid)

    await this.#retryQuorate(['kv', 'put', 'a', 'b'], 'the group commits')
  }

  /** Brings a host back after `kill`. */
  async revive(nodeid: number): Promise<void> {
    await this.#cluster.heal()
    await this.#cluster.node(nodeid).daemon.start()
    this.#startService(nodeid)
    await this.#waitUntilReady()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.close()
  }

  async #enableTls(): Promise<void> {
    await this.quorate('tls', 'enable')
    writeFileSync(this.file('ca.pem'), await this.quorate('tls', 'ca'))

    await waitUntil(async () => {
      const members = await this.quorate('members')
      return this.urls.every((url) => members.includes(url))
    }, 'all nodes advertise TLS')
  }

  #startService(nodeid: number): void {
    const options = ['--storage', this.file(`node${nodeid}`), '--operator', this.file(`node${nodeid}.socket`)]
    const child = this.#cluster.node(nodeid).spawn(process.execPath, [...cliArgs, 'serve', ...options], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, NODE_ENV: 'production' },
    })

    child.stdout?.on('data', (chunk: Buffer) => {
      const lines = chunk.toString()
      if (errorLogPattern.test(lines)) console.error(lines)
    })
    this.#services.set(nodeid, child)
  }

  #killService(nodeid: number): Promise<unknown> {
    const service = this.#services.get(nodeid) as ChildProcess
    const exited = once(service, 'exit')

    service.kill('SIGKILL')
    return exited
  }

  #tryQuorate(args: readonly string[]): Promise<ExecOutput> {
    const node = this.#cluster.node(1)
    const env = { ...process.env, QUORATE_OPERATOR: this.file('node1.socket') }
    return node.exec(process.execPath, [...cliArgs, ...args], { env, timeoutMs: hangLimitMs })
  }

  /** Repeats a command until it succeeds. */
  #retryQuorate(args: readonly string[], description: string): Promise<void> {
    return waitUntil(async () => (await this.#tryQuorate(args)).code === 0, description)
  }

  #waitUntilReady(): Promise<void> {
    return this.#retryQuorate(['status'], 'all nodes are ready')
  }
}
