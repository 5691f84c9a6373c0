// A `VirtualCluster` whose nodes are whole servers, with clients in their own processes. All run unchanged
// code.

import { get } from 'node:http'
import { type Machine, MemoryNetwork } from '@quorate/core'
import { type NodeOptions, type OpenNode, openNode, type Service } from '@quorate/server'
import { pino } from 'pino'
import { formatMoment } from '../../report/report.ts'
import { mixSeeds, Random } from '../../simulate/world/random.ts'
import { VirtualCluster, type VirtualPorts } from '../cluster.ts'
import type { VirtualProcess } from '../process.ts'
import { EventLoop } from './event-loop.ts'
import { replaceGlobals, type World } from './globals.ts'
import { ReverseProxy } from './proxy.ts'
import { delayWrites } from './slow-storage.ts'
import { Tcp, type VirtualSocket } from './tcp.ts'

export interface ServiceClusterOptions<M extends Machine = Machine> {
  /** Determines everything that is random. Default: 1. */
  readonly seed?: number
  /**
   * How long the ring stalls when a host dies, in milliseconds. The TTL of leases follows it. Default: 2,500.
   */
  readonly failureDetectionMs?: number
  /**
   * This node hears the ring a little late, so its state is often behind confirmed commands. Default: none.
   */
  readonly laggingNode?: number | undefined
  /** Options of each node. Unless `insecure` is set, clients need a token. */
  readonly node?: Pick<NodeOptions, 'insecure' | 'limits' | 'bounds' | 'history'>
  /** Called in a node's process after each of its starts. */
  readonly onStart?: (node: OpenNode<M>, nodeid: number, build: Service) => void
  /** Called for each error that a node logs, with the stack of its first cause. */
  readonly onError?: (message: string, stack: string) => void
}

/** How a client reaches the nodes: directly, through a proxy in front of each, or through one balancer. */
export const ways = ['direct', 'proxies', 'balancer'] as const
export type Way = (typeof ways)[number]

const nodes: readonly number[] = [1, 2, 3]
const portOf = (nodeid: number): number => 8080 + nodeid

/** Time of one rotation of Corosync's token, in milliseconds. */
const rotationMs = 1

/** Delay of the `laggingNode`, in milliseconds. */
const lagMs = 60

/** Interval of the balancer's health checks, in milliseconds. */
const healthCheckMs = 2_000

/** pino's number for the level `error`. */
const errorLevel = 50

/** The ring of the cluster. While it stalls, nothing is delivered, and nobody is told. */
class Ring {
  readonly network: MemoryNetwork
  #stalledUntilMs = 0
  readonly #loop: EventLoop

  constructor(loop: EventLoop) {
    this.#loop = loop
    const schedule = (rotate: () => void): void => {
      const leftMs = this.#stalledUntilMs - loop.monotonicMs()
      loop.setTimer(Math.max(rotationMs, leftMs), () =>
        loop.monotonicMs() < this.#stalledUntilMs ? schedule(rotate) : rotate(),
      )
    }
    this.network = new MemoryNetwork({ nodes, schedule })
  }

  stall(ms: number): Promise<void> {
    // The caller changes the membership before the next rotation.
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, this.#loop.monotonicMs() + ms + rotationMs)
    return this.#loop.advance(ms)
  }
}

/**
 * Three nodes of a service on virtual time. While it runs, `setTimeout`, `Date`, `Math.random` and TCP of
 * this process are those of the simulation. Time passes whenever all simulated processes wait.
 */
export class ServiceCluster<M extends Machine = Machine> extends VirtualCluster<OpenNode<M>, EventLoop> {
  readonly nodes: readonly number[] = nodes
  /** Use no other randomness to decide what a test does. */
  readonly random: Random
  readonly failureDetectionMs: number
  /** Has one address for all nodes. It asks each for its health every two seconds. */
  readonly balancer: ReverseProxy
  /** One for each node. */
  readonly proxies: readonly ReverseProxy[]
  /** The events of the run, and the warnings of the nodes. Each line starts with its time in seconds. */
  readonly trace: string[] = []
  /** Additional time that each write to a node's disk takes, in milliseconds. `repair` clears it. */
  readonly diskDelaysMs: Map<number, number> = new Map()
  readonly #tcp: Tcp
  readonly #ring: Ring
  readonly #options: ServiceClusterOptions<M>
  /** The build with which each node starts. */
  readonly #builds: Map<number, Service>
  readonly #processes = new Map<number, VirtualProcess>()

  /**
   * Starts the nodes, and runs `script`. Nothing of the cluster runs afterwards.
   *
   * @throws the error of `script`, or the first that would have ended a simulated process
   */
  static async run<M extends Machine, Result>(
    service: Service<M>,
    options: ServiceClusterOptions<M>,
    script: (cluster: ServiceCluster<M>) => Promise<Result>,
  ): Promise<Result> {
    const { seed = 1 } = options
    const loop = new EventLoop()
    using tcp = new Tcp(loop, new Random(mixSeeds(seed, 1)))
    const world = { loop, tcp, random: new Random(mixSeeds(seed, 2)) }
    using _ = replaceGlobals(world)
    return await loop.run(async () => {
      const cluster = new ServiceCluster(service, options, world, new Ring(loop))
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
      loop.call(process, () => this.#open(ports, process))
    super({ nodes, seed, start }, loop, ring.network)
    this.random = new Random(mixSeeds(seed, 3))
    this.failureDetectionMs = failureDetectionMs
    this.#tcp = tcp
    this.#ring = ring
    this.#options = options
    this.#builds = new Map(nodes.map((nodeid) => [nodeid, service]))
    for (const nodeid of nodes) ring.network.setFailureDetection(nodeid, failureDetectionMs)
    this.proxies = nodes.map((nodeid) => new ReverseProxy(tcp, 9080 + nodeid, [portOf(nodeid)]))
    this.balancer = new ReverseProxy(tcp, 9080, nodes.map(portOf))
    setInterval(() => {
      const ready = [...this.services].filter(([, { service }]) => service.hasMajority)
      this.balancer.healthy = ready.map(([nodeid]) => portOf(nodeid))
    }, healthCheckMs)
  }

  /**
   * Returns the `urls` for a client.
   *
   * @param first the node that it asks first, unless it uses the balancer
   */
  urls(way: Way = 'direct', first: number = 1): string[] {
    if (way === 'balancer') return [this.balancer.url]
    const all =
      way === 'proxies'
        ? this.proxies.map(({ url }) => url)
        : nodes.map((each) => `http://127.0.0.1:${portOf(each)}`)
    return [...all.slice(first - 1), ...all.slice(0, first - 1)]
  }

  /** Adds a line to the trace. */
  note(line: string): void {
    this.trace.push(formatMoment({ atMs: this.clock.monotonicMs(), text: line }))
  }

  /** Runs `work` in the process of a node, which must run. */
  callNode<T>(nodeid: number, work: (node: OpenNode<M>) => T | Promise<T>): Promise<T> {
    const node = this.service(nodeid)
    return this.clock.call(this.#processes.get(nodeid) as VirtualProcess, () => work(node))
  }

  /**
   * Opens a further balancer without health checks, which no fault hits.
   *
   * @param port a free one, from 9090 on
   */
  addBalancer(port: number): ReverseProxy {
    return new ReverseProxy(this.#tcp, port, nodes.map(portOf))
  }

  /**
   * Creates the process of a client.
   *
   * @param distanceMs additional time that its data takes in each direction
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
    return this.#tcp.listSockets(process).filter(({ localPort }) => localPort > 32_768)
  }

  /** Delivers nothing on the ring for this long, as Corosync does until it has excluded a silent host. */
  stall(ms: number = this.failureDetectionMs): Promise<void> {
    return this.#ring.stall(ms)
  }

  /** Lets all nodes hear the ring this late, until `repair`. */
  delayRing(ms: number): void {
    for (const [nodeid, process] of this.#processes) {
      process.lagMs = ms + (nodeid === this.#options.laggingNode ? lagMs : 0)
    }
  }

  /** Cuts a node off from the others, but not from its clients. Resolves when Corosync has noticed it. */
  async isolate(nodeid: number): Promise<void> {
    await this.stall()
    this.network.partition([[nodeid], nodes.filter((other) => other !== nodeid)])
  }

  /**
   * Lets the Corosync daemon of a node hang. The node serves clients, but hears nothing. Resolves when the
   * others continue.
   */
  pauseDaemon(nodeid: number): Promise<void> {
    this.#processes.get(nodeid)?.pauseTransport()
    return this.isolate(nodeid)
  }

  /** Returns whether `/readyz` of a node succeeds. The node must run. */
  isReady(nodeid: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      get(`http://127.0.0.1:${portOf(nodeid)}/readyz`, { agent: false }, (response) =>
        resolve(response.resume().statusCode === 200),
      ).on('error', reject)
    })
  }

  /**
   * Loses all that is sent on the current connections of a process, as a firewall that has forgotten them.
   */
  loseConnections(process: VirtualProcess): void {
    for (const socket of this.listConnections(process)) {
      for (const end of [socket, socket.peer]) if (end) end.isMuted = true
    }
  }

  /** Suspends the host of a client. Its monotonic clock stops, and its connections are lost. */
  async suspend(process: VirtualProcess, ms: number): Promise<void> {
    process.pause()
    await this.clock.advance(ms)
    this.loseConnections(process)
    process.leap(-ms)
    process.continue(this.random)
  }

  /** Switches the host of a node off. Its connections fall silent. Resolves when Corosync has noticed it. */
  async powerOff(nodeid: number): Promise<void> {
    this.#tcp.deadPorts.add(portOf(nodeid))
    for (const socket of this.#tcp.sockets) if (socket.localPort === portOf(nodeid)) socket.isMuted = true
    this.kill(nodeid)
    await this.stall()
  }

  /** Stops a node cleanly. From now on, it starts with this build. */
  async install(nodeid: number, build: Service): Promise<void> {
    this.#builds.set(nodeid, build)
    await this.closeService(nodeid)
  }

  override closeService(nodeid: number): Promise<void> {
    const process = this.#processes.get(nodeid) as VirtualProcess
    return new Promise((resolve, reject) => {
      process.onKill(() => this.clock.root.deliver(resolve))
      process.deliver(() => void super.closeService(nodeid).catch(reject))
    })
  }

  /** Also repairs the hosts and the proxies, and waits until all nodes are up to date. */
  override async repair(): Promise<void> {
    this.#tcp.deadPorts.clear()
    for (const process of this.#processes.values()) process.continueTransport()
    for (const proxy of [this.balancer, ...this.proxies]) proxy.failure = null
    this.diskDelaysMs.clear()
    this.delayRing(0)
    await super.repair()
    const isReady = ({ replica: { status } }: OpenNode<M>): boolean =>
      status.primary && status.catchingUp === null
    await this.until('all nodes are up to date', () => [...this.services.values()].every(isReady))
  }

  /** Lets time pass until a condition holds. @throws {Error} it does not within `msMax` of virtual time */
  async until(what: string, holds: () => boolean, msMax: number = 120_000): Promise<void> {
    for (const endMs = this.clock.monotonicMs() + msMax; !holds(); await this.clock.advance(20)) {
      if (this.clock.monotonicMs() > endMs) throw new Error(`Not within ${msMax / 1000} s: ${what}`)
    }
  }

  async #open(ports: VirtualPorts, process: VirtualProcess): Promise<OpenNode<M>> {
    const { nodeid } = process
    this.#processes.set(nodeid, process)
    if (nodeid === this.#options.laggingNode) process.lagMs = lagMs
    const write = (line: string): void => {
      const { level, msg, err } = JSON.parse(line)
      this.note(`node ${nodeid}: ${err?.stack ?? msg}`)
      if (level >= errorLevel) this.#options.onError?.(msg, err?.stack?.split('[cause]: ').at(-1) ?? '')
    }
    const build = this.#builds.get(nodeid) as Service
    const node = await openNode(build as Service<M>, {
      // The default follows from the heap, but a seed must play alike on every host.
      callMemoryBytesMax: 512 * 2 ** 20,
      ...this.#options.node,
      ...ports,
      storage: delayWrites(ports.storage, () => this.diskDelaysMs.get(nodeid) ?? 0),
      group: 'simulated',
      voters: nodes,
      name: `node${nodeid}`,
      log: pino({ level: 'warn' }, { write }),
    })
    await node.listen(portOf(nodeid), '127.0.0.1')
    this.#options.onStart?.(node, nodeid, build)
    return node
  }
}
