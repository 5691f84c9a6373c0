// `quorate serve` on three hosts with Corosync's default timeouts, disks and TLS. A fourth host runs the
// clients.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { is } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const quorate = [...process.execArgv, 'services/quorate/src/main.ts']

export const nodeids = [1, 2, 3]

export class Hosts implements AsyncDisposable {
  /** Everybody may read this folder. It has the authority's certificate as `ca.pem`. */
  readonly folder = temporaryFolder('peers')
  readonly #cluster: CorosyncCluster
  readonly #services = new Map<number, ChildProcess>()

  private constructor(cluster: CorosyncCluster) {
    this.#cluster = cluster
    chmodSync(this.folder, 0o755)
  }

  static async start(): Promise<Hosts> {
    const cluster = await CorosyncCluster.start({
      nodes: 4,
      daemons: nodeids,
      tokenMs: 3_000,
      configure(conf) {
        conf.set('totem.token_coefficient', 650)
        conf.sections('nodelist')[0]?.entries.pop()
      },
    })
    const hosts = new Hosts(cluster)
    for (const nodeid of nodeids) hosts.#serve(nodeid)
    await hosts.#untilReady()
    await hosts.quorate('tls', 'enable')
    writeFileSync(hosts.file('ca.pem'), await hosts.quorate('tls', 'ca'))
    await waitUntil(async () => {
      const members = await hosts.quorate('members')
      return hosts.urls.every((url) => members.includes(url))
    }, 'all nodes advertise TLS')
    return hosts
  }

  get clientHost(): ClusterNode {
    return this.#cluster.node(4)
  }

  get urls(): string[] {
    return nodeids.map((nodeid) => `https://${this.#cluster.node(nodeid).address}:8090`)
  }

  file(name: string): string {
    return join(this.folder, name)
  }

  /** Runs `quorate` as root, with the socket of node 1. Returns its output. */
  async quorate(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#tryQuorate(args)
    is(code, 0, stderr)
    return stdout
  }

  /** Lets a host lose its power: it answers nothing, not even with a reset. */
  async kill(nodeid: number): Promise<void> {
    await this.#cluster.partition([[nodeid], [...nodeids, 4].filter((each) => each !== nodeid)])
    const service = this.#services.get(nodeid) as ChildProcess
    const exit = once(service, 'exit')
    service.kill('SIGKILL')
    await Promise.all([exit, this.#cluster.node(nodeid).daemon.kill('SIGKILL')])
  }

  /** Restarts the service, and waits until it has a majority again. */
  async restart(nodeid: number): Promise<void> {
    const service = this.#services.get(nodeid) as ChildProcess
    const exit = once(service, 'exit')
    service.kill('SIGKILL')
    await exit
    this.#serve(nodeid)
    await waitUntil(
      async () => (await this.#tryQuorate(['kv', 'put', 'a', 'b'])).code === 0,
      'the group commits',
    )
  }

  async revive(nodeid: number): Promise<void> {
    await this.#cluster.heal()
    await this.#cluster.node(nodeid).daemon.start()
    this.#serve(nodeid)
    await this.#untilReady()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.close()
  }

  #serve(nodeid: number): void {
    const options = ['--storage', this.file(`node${nodeid}`), '--operator', this.file(`node${nodeid}.socket`)]
    const child = this.#cluster.node(nodeid).spawn(process.execPath, [...quorate, 'serve', ...options], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, NODE_ENV: 'production' },
    })
    child.stdout?.on('data', (line) => /"level":[56]0/.test(line) && console.error(`${line}`))
    this.#services.set(nodeid, child)
  }

  #tryQuorate(args: readonly string[]) {
    const env = { ...process.env, QUORATE_OPERATOR: this.file('node1.socket') }
    return this.#cluster
      .node(1)
      .exec(process.execPath, [...quorate, ...args], { env, timeoutMs: hangLimitMs })
  }

  #untilReady(): Promise<void> {
    return waitUntil(async () => (await this.#tryQuorate(['status'])).code === 0, 'all nodes are ready')
  }
}
