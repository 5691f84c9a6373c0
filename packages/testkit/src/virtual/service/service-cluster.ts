// A `VirtualCluster` whose nodes are complete servers, with proxies in front of them and clients in separate
// processes. Servers and clients run unmodified code. The nodes communicate through the ring, which is a
// simulated Corosync, and each runs a build, which is one version of the service.

import { get } from 'node:http'
import type { Machine } from '@quorate/core'
import { type NodeOptions, type OpenNode, openNode, type Service } from '@quorate/server'
import { pino } from 'pino'
import { formatMoment } from '../../report/report.ts'
import { mixSeeds, Random } from '../../simulate/world/random.ts'
import { VirtualCluster, type VirtualPorts } from '../cluster.ts'
import type { VirtualProcess } from '../process.ts'
import { EventLoop } from './event-loop.ts'
import { replaceGlobals, type World } from './globals.ts'
import { ReverseProxy } from './proxy.ts'
import { Ring } from './ring.ts'
import { delayWrites } from './slow-storage.ts'
import { ephemeralPortBase, Tcp, type VirtualSocket } from './tcp.ts'

export interface ServiceClusterOptions<M extends Machine = Machine> {
  /** Determines everything that is random. Default: 1. */
  readonly seed?: number

  /** How long the ring stalls when a host dies. Lease TTLs are derived from it. Default: 2,500. */
  readonly failureDetectionMs?: number

  /**
   * A node that receives the ring's messages a little late, so that its state often lags behind commands that
   * were already confirmed. Default: none.
   */
  readonly laggingNode?: number | undefined

  /** Options for every node. Unless `insecure` is set, clients need a token. */
  readonly node?: Pick<NodeOptions, 'insecure' | 'limits' | 'bounds' | 'history'>

  /** Called in a node's process each time the node has started. */
  readonly onStart?: (node: OpenNode<M>, nodeid: number, build: Service) => void

  /** Called for each error that a node logs, with the stack of its root cause. */
  readonly onError?: (message: string, stack: string) => void
}

/** How a client reaches the nodes: directly, through a proxy in front of each, or through one balancer. */
export const ways = ['direct', 'proxies', 'balancer'] as const
export type Way = (typeof ways)[number]

const nodes: readonly number[] = [1, 2, 3]
const host = '127.0.0.1'
const balancerPort = 9080

const portOf = (nodeid: number): number => 8080 + nodeid
const proxyPortOf = (nodeid: number): number => balancerPort + nodeid
const urlOf = (nodeid: number): string => `http://${host}:${portOf(nodeid)}`

/** Mixed into the seed, so that each consumer gets an independent stream of random numbers. */
const seedSalts = { tcp: 1, globals: 2, test: 3 }

const laggingNodeDelayMs = 60
const healthCheckIntervalMs = 2_000
const pollIntervalMs = 20
const pinoErrorLevel = 50

/** Fixed because the default depends on the heap size, and a seed must behave the same on every host. */
const callMemoryBytesMax = 512 * 2 ** 20

/**
 * Three nodes of a service on virtual time. While the cluster runs, the simulation takes over `setTimeout`,
 * `Date`, `Math.random` and TCP in this process. Time passes whenever all simulated processes are waiting.
 */
export class ServiceCluster<M extends Machine = Machine> extends VirtualCluster<OpenNode<M>, EventLoop> {
  readonly nodes: readonly number[] = nodes

  /** The only source of randomness that a test should use for its decisions. */
  readonly random: Random

  readonly failureDetectionMs: number

  /** A load balancer in front of all nodes. It checks their health every two seconds. */
  readonly balancer: ReverseProxy

  /** A dedicated proxy for each node. */
  readonly proxies: readonly ReverseProxy[]

  /** The run's events and the nodes' warnings. Each line starts with its time in seconds. */
  readonly trace: string[] = []

  /** Additional latency of each disk write, by nodeid. `repair` clears it. */
  readonly diskDelaysMs: Map<number, number> = new Map()

  readonly #tcp: Tcp
  readonly #ring: Ring
  readonly #options: ServiceClusterOptions<M>

  /** The build with which each node starts. */
  readonly #builds: Map<number, Service>

  /** Each node's most recent process, which may be dead. */
  readonly #processes = new Map<number, VirtualProcess>()

  /**
   * Starts the nodes and runs `script`. The whole cluster stops as soon as the script finishes.
   *
   * @throws the error from `script`, or the first uncaught error in any simulated process
   */
  static async run<M extends Machine, Result>(
    service: Service<M>,
    options: ServiceClusterOptions<M>,
    script: (cluster: ServiceCluster<M>) => Promise<Result>,
  ): Promise<Result> {
    const { seed = 1 } = options
    const loop = new EventLoop()
    using tcp = new Tcp(loop, new Random(mixSeeds(seed, seedSalts.tcp)))
    const world = { loop, tcp, random: new Random(mixSeeds(seed, seedSalts.globals)) }

    using _ = replaceGlobals(world)
    return await loop.run(async () => {
      const cluster = new ServiceCluster(service, options, world, new Ring(loop, nodes))
      await cluster.repair()
      return script(cluster)
    })
  }

  private constructor(
    service: Service<M>,
    options: ServiceClusterOptions<M>,
    { loop, tcp }: World,
    ring: Ring,
  ) {
    const { seed = 1, failureDetectionMs = 2_500 } = options
    const start = (ports: VirtualPorts, process: VirtualProcess): Promise<OpenNode<M>> =>
      loop.call(process, () => this.#startNode(ports, process))
    super({ nodes, seed, start }, loop, ring.network)

    this.random = new Random(mixSeeds(seed, seedSalts.test))
    this.failureDetectionMs = failureDetectionMs
    this.#tcp = tcp
    this.#ring = ring
    this.#options = options
    this.#builds = new Map(nodes.map((nodeid) => [nodeid, service]))
    for (const nodeid of nodes) ring.network.setFailureDetection(nodeid, failureDetectionMs)

    this.proxies = nodes.map((nodeid) => new ReverseProxy(tcp, proxyPortOf(nodeid), [portOf(nodeid)]))
    this.balancer = new ReverseProxy(tcp, balancerPort, nodes.map(portOf))
    setInterval(() => this.#updateBalancerHealth(), healthCheckIntervalMs)
  }

  /**
   * Returns the `urls` for a client.
   *
   * @param first the node that the client tries first, unless it uses the balancer
   */
  urls(way: Way = 'direct', first: number = 1): string[] {
    if (way === 'balancer') return [this.balancer.url]

    const urls = way === 'proxies' ? this.proxies.map(({ url }) => url) : nodes.map(urlOf)
    const firstIndex = first - 1
    return [...urls.slice(firstIndex), ...urls.slice(0, firstIndex)]
  }

  /** Adds a line to the trace. */
  note(line: string): void {
    this.trace.push(formatMoment({ atMs: this.clock.monotonicMs(), text: line }))
  }

  /** Runs `work` in a node's process. The node must be running. */
  callNode<T>(nodeid: number, work: (node: OpenNode<M>) => T | Promise<T>): Promise<T> {
    const node = this.service(nodeid)
    return this.clock.call(this.#processes.get(nodeid) as VirtualProcess, () => work(node))
  }

  /**
   * Starts an additional load balancer, which has no health checks and is not affected by faults.
   *
   * @param port an unused port, 9090 or higher
   */
  addBalancer(port: number): ReverseProxy {
    return new ReverseProxy(this.#tcp, port, nodes.map(portOf))
  }

  /**
   * Creates a process for a client.
   *
   * @param distanceMs additional latency in each direction
   */
  spawnClient(distanceMs: number): VirtualProcess {
    const process = this.clock.spawn()
    this.#tcp.distancesMs.set(process, distanceMs)
    return process
  }

  /**
   * Returns the connections that a process has opened. `clock.spawn` creates a process, and `clock.call` runs
   * code in it.
   */
  listConnections(process: VirtualProcess = this.clock.root): VirtualSocket[] {
    return this.#tcp.listSockets(process).filter(({ localPort }) => localPort > ephemeralPortBase)
  }

  /** Stops all delivery on the ring for `ms`, as Corosync does until it has excluded a silent host. */
  stall(ms: number = this.failureDetectionMs): Promise<void> {
    return this.#ring.stall(ms)
  }

  /** Delays the ring's messages to every node by `ms`, until `repair` is called. */
  delayRing(ms: number): void {
    for (const [nodeid, process] of this.#processes) {
      process.lagMs = ms + this.#baseLagMs(nodeid)
    }
  }

  /** Cuts a node off from the others, but not from its clients. Resolves when Corosync has noticed it. */
  async isolate(nodeid: number): Promise<void> {
    await this.stall()
    this.network.partition([[nodeid], nodes.filter((other) => other !== nodeid)])
  }

  /**
   * Makes a node's Corosync daemon hang. The node keeps serving clients but receives nothing from the ring.
   * Resolves when the other nodes carry on without it.
   */
  pauseDaemon(nodeid: number): Promise<void> {
    this.#processes.get(nodeid)?.pauseTransport()
    return this.isolate(nodeid)
  }

  /** Returns whether a node's `/readyz` endpoint reports success. The node must be running. */
  isReady(nodeid: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const request = get(`${urlOf(nodeid)}/readyz`, { agent: false }, (response) => {
        response.resume()
        resolve(response.statusCode === 200)
      })
      request.on('error', reject)
    })
  }

  /** Drops all further data on a process's current connections, like a firewall that has forgotten them. */
  loseConnections(process: VirtualProcess): void {
    for (const socket of this.listConnections(process)) {
      socket.isMuted = true
      if (socket.peer !== null) socket.peer.isMuted = true
    }
  }

  /** Suspends a client's host for `ms`. Its monotonic clock stops, and its connections are lost. */
  async suspend(process: VirtualProcess, ms: number): Promise<void> {
    process.pause()
    await this.clock.advance(ms)

    this.loseConnections(process)
    process.recordSuspend(ms)
    process.continue(this.random)
  }

  /** Cuts the power to a node's host. Its connections fall silent. Resolves when Corosync has noticed. */
  async powerOff(nodeid: number): Promise<void> {
    const port = portOf(nodeid)
    this.#tcp.deadPorts.add(port)

    // Mute the sockets first, or killing the process would send resets to the clients.
    for (const socket of this.#tcp.sockets) {
      if (socket.localPort === port) socket.isMuted = true
    }

    this.kill(nodeid)
    await this.stall()
  }

  /** Stops a node cleanly, and makes it use `build` from its next start on. */
  async install(nodeid: number, build: Service): Promise<void> {
    this.#builds.set(nodeid, build)
    await this.closeService(nodeid)
  }

  override closeService(nodeid: number): Promise<void> {
    const process = this.#processes.get(nodeid) as VirtualProcess

    // The service closes in its own process, which then dies, so the caller continues in the root process.
    return new Promise((resolve, reject) => {
      process.onKill(() => this.clock.root.deliver(resolve))
      process.deliver(() => void super.closeService(nodeid).catch(reject))
    })
  }

  /** Repairs the nodes as well as their hosts and proxies, and waits until all services have started. */
  async startAll(): Promise<void> {
    this.#tcp.deadPorts.clear()
    for (const process of this.#processes.values()) process.continueTransport()
    for (const proxy of [this.balancer, ...this.proxies]) proxy.failure = null
    this.diskDelaysMs.clear()
    this.delayRing(0)
    await super.repair()
  }

  /** Like `startAll`, but also waits until all nodes are up to date. */
  override async repair(): Promise<void> {
    await this.startAll()

    const isUpToDate = ({ replica: { status } }: OpenNode<M>): boolean =>
      status.primary && status.catchingUp === null
    await this.until('all nodes are up to date', () => [...this.services.values()].every(isUpToDate))
  }

  /**
   * Advances the clock until a condition holds.
   *
   * @param what describes the condition for the error message
   * @throws {Error} if that takes more than `msMax` of virtual time
   */
  async until(what: string, holds: () => boolean, msMax: number = 120_000): Promise<void> {
    const deadlineMs = this.clock.monotonicMs() + msMax

    while (!holds()) {
      if (this.clock.monotonicMs() > deadlineMs) throw new Error(`Not within ${msMax / 1000} s: ${what}`)
      await this.clock.advance(pollIntervalMs)
    }
  }

  async #startNode(ports: VirtualPorts, process: VirtualProcess): Promise<OpenNode<M>> {
    const { nodeid } = process
    this.#processes.set(nodeid, process)
    process.lagMs = this.#baseLagMs(nodeid)

    const build = this.#builds.get(nodeid) as Service
    const node = await openNode(build as Service<M>, {
      callMemoryBytesMax,
      ...this.#options.node,
      ...ports,
      storage: delayWrites(ports.storage, () => this.diskDelaysMs.get(nodeid) ?? 0),
      group: 'simulated',
      voters: nodes,
      name: `node${nodeid}`,
      log: pino({ level: 'warn' }, { write: (line: string) => this.#handleLogLine(nodeid, line) }),
    })

    await node.listen(portOf(nodeid), host)
    this.#options.onStart?.(node, nodeid, build)
    return node
  }

  #baseLagMs(nodeid: number): number {
    return nodeid === this.#options.laggingNode ? laggingNodeDelayMs : 0
  }

  #handleLogLine(nodeid: number, line: string): void {
    const { level, msg, err } = JSON.parse(line)
    this.note(`node ${nodeid}: ${err?.stack ?? msg}`)

    if (level >= pinoErrorLevel) {
      const rootCauseStack = err?.stack?.split('[cause]: ').at(-1) ?? ''
      this.#options.onError?.(msg, rootCauseStack)
    }
  }

  #updateBalancerHealth(): void {
    const healthyNodes = [...this.services].filter(([, node]) => node.service.hasMajority)
    this.balancer.healthy = healthyNodes.map(([nodeid]) => portOf(nodeid))
  }
}
