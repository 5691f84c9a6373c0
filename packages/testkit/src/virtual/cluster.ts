import { type Clock, MemoryDisk, MemoryNetwork, type Storage, type Transport } from '@quorate/core'
import { Random } from '../simulate/world/random.ts'
import { VirtualClock } from './clock.ts'
import { type ClusterClock, VirtualProcess } from './process.ts'

/** Virtual time in ms within which services must start or close. */
const waitMsMax = 600_000

/** The ports of a replica. Pass them on to `openReplica`. */
export interface VirtualPorts {
  readonly transport: Transport
  /** Keeps its content when the service is closed or killed. */
  readonly storage: Storage
  /** The clock of the process. Use it for the service's own timers, too. */
  readonly clock: Clock
}

export interface VirtualClusterOptions<Service> {
  readonly nodes: readonly number[]
  /** Starts the service in a process, as its binary does. */
  readonly start: (ports: VirtualPorts, process: VirtualProcess) => Promise<Service>
  /** Determines the faults of `disturb`. Default: 1 */
  readonly seed?: number
  /**
   * A process's clock runs up to this much faster or slower than the cluster's clock: 0.01 means 1 %.
   * Default: 0
   */
  readonly driftMax?: number
}

interface Running<Service> {
  readonly process: VirtualProcess
  /** `null` while the service starts. */
  service: Service | null
  isClosing: boolean
}

interface Node<Service> {
  readonly nodeid: number
  disk: MemoryDisk
  /** `null` while no process runs. */
  running: Running<Service> | null
}

/**
 * Runs a service on several nodes within this process: real replicas with their disks, and your code around
 * them. Time passes only with `clock.advance`, so an hour takes a moment. `disturb` causes random faults.
 *
 * @example
 * const cluster = await VirtualCluster.start({
 *   nodes: [1, 2, 3],
 *   start: (ports) => openReplica({ ...ports, machine, group: 'jobs', voters: [1, 2, 3] }),
 * })
 * for (let round = 0; round < 100; round++) {
 *   cluster.disturb()
 *   for (const replica of cluster.services.values()) replica.submit.add(1).catch(() => {})
 *   await cluster.clock.advance(5000)
 * }
 * await cluster.repair()
 * await cluster.close()
 */
export class VirtualCluster<
  Service extends { close(): Promise<void> },
  Time extends ClusterClock = VirtualClock,
> {
  readonly clock: Time
  readonly network: MemoryNetwork
  readonly #nodes: readonly Node<Service>[]
  readonly #options: Required<VirtualClusterOptions<Service>>
  readonly #random: Random
  /** Errors of services that did not start. `repair` and `close` throw the first one, and clear the list. */
  readonly #errors: unknown[] = []

  static async start<Service extends { close(): Promise<void> }>(
    options: VirtualClusterOptions<Service>,
  ): Promise<VirtualCluster<Service>> {
    const cluster = new VirtualCluster(
      options,
      new VirtualClock(),
      new MemoryNetwork({ nodes: options.nodes }),
    )
    await cluster.repair()
    return cluster
  }

  protected constructor(options: VirtualClusterOptions<Service>, clock: Time, network: MemoryNetwork) {
    this.#options = { seed: 1, driftMax: 0, ...options }
    this.clock = clock
    this.network = network
    this.#nodes = options.nodes.map((nodeid) => ({ nodeid, disk: new MemoryDisk(), running: null }))
    this.#random = new Random(this.#options.seed)
  }

  /** The services that can respond now, by node. Leaves out services that are starting, closing or paused. */
  get services(): ReadonlyMap<number, Service> {
    const services = new Map<number, Service>()
    for (const { nodeid, running } of this.#nodes) {
      if (running?.service && !running.isClosing && running.process.isRunning) {
        services.set(nodeid, running.service)
      }
    }
    return services
  }

  /** @throws {Error} no service on this node can respond now */
  service(nodeid: number): Service {
    const service = this.services.get(nodeid)
    if (service === undefined) throw new Error(`No service runs on node ${nodeid} now.`)
    return service
  }

  /** Closes the service on a node, and then stops its process. This takes virtual time. */
  async closeService(nodeid: number): Promise<void> {
    const service = this.service(nodeid)
    const node = this.#node(nodeid)
    const running = node.running as Running<Service>
    running.isClosing = true
    await service.close()
    if (node.running === running) this.kill(nodeid)
  }

  /** Kills the process of a node, as SIGKILL does. Its disk loses writes that were not complete. */
  kill(nodeid: number): void {
    const node = this.#node(nodeid)
    node.running?.process.kill()
    node.running = null
    node.disk.crash()
  }

  /** Kills the process of a node, and gives the node another disk, which is empty by default. */
  loseDisk(nodeid: number, replacement: MemoryDisk = new MemoryDisk()): void {
    this.kill(nodeid)
    this.#node(nodeid).disk = replacement
  }

  /** Pauses the process of a node until `continue`, as SIGSTOP does. */
  pause(nodeid: number): void {
    this.#node(nodeid).running?.process.pause()
  }

  continue(nodeid: number): void {
    this.#node(nodeid).running?.process.continue(this.#random)
  }

  /** Puts the monotonic clock of a process forward, as can happen when a virtual machine is moved. */
  leapClock(nodeid: number, ms: number): void {
    this.#node(nodeid).running?.process.leap(ms)
  }

  /** Repairs some of the current faults, and then usually causes a random new fault. */
  disturb(): void {
    const random = this.#random
    if (random.oneIn(3)) this.network.heal()
    for (const node of this.#nodes) {
      if (random.oneIn(3)) this.#start(node)
      if (random.oneIn(3)) this.continue(node.nodeid)
    }
    const { nodeid } = random.pick(this.#nodes)
    const others = this.#options.nodes.filter((other) => other !== nodeid)
    const faults = [
      () => {},
      () => this.network.partition([[nodeid], others]),
      () => this.pause(nodeid),
      () => this.kill(nodeid),
      () => {
        if (this.services.has(nodeid)) void this.closeService(nodeid)
      },
    ]
    random.pick(faults)()
  }

  /**
   * Connects all nodes, continues paused processes, and starts the service where it does not run. Time passes
   * until it runs everywhere.
   *
   * @throws {unknown} the error of a service that did not start
   */
  async repair(): Promise<void> {
    this.network.heal()
    for (const { nodeid } of this.#nodes) this.continue(nodeid)
    await this.#until('services do not start', () => {
      this.#throwStartError()
      for (const node of this.#nodes) this.#start(node)
      return this.services.size === this.#nodes.length
    })
  }

  /**
   * Closes all services that can respond, and kills the other processes.
   *
   * @throws {unknown} the error of a service that did not start, unless `repair` has already thrown it
   */
  async close(): Promise<void> {
    for (const nodeid of this.services.keys()) void this.closeService(nodeid)
    await this.#until(
      'services do not close',
      () => !this.#nodes.some(({ running }) => running?.isClosing && running.process.isRunning),
    )
    for (const { nodeid } of this.#nodes) this.kill(nodeid)
    this.#throwStartError()
  }

  #throwStartError(): void {
    if (this.#errors.length > 0) throw this.#errors.splice(0)[0]
  }

  #start(node: Node<Service>): void {
    if (node.running !== null) return
    const { driftMax } = this.#options
    const rate = 1 + driftMax * (this.#random.below(201) / 100 - 1)
    const { nodeid, disk } = node
    const process = new VirtualProcess(nodeid, this.clock, rate, ({ self }) => this.network.killProcess(self))
    const running: Running<Service> = { process, service: null, isClosing: false }
    node.running = running
    const transport = process.transport(this.network.node(nodeid))
    this.#options.start({ transport, storage: disk.open(), clock: process }, process).then(
      (service) => {
        running.service = service
      },
      (error) => {
        // Ignore the error if the process was killed meanwhile.
        if (node.running !== running) return
        this.#errors.push(error)
        // The service's process would exit now. `repair` can then start it again.
        this.kill(nodeid)
      },
    )
  }

  async #until(problem: string, isDone: () => boolean): Promise<void> {
    for (let passedMs = 0; !isDone(); passedMs += 100) {
      if (passedMs >= waitMsMax) throw new Error(`After ten minutes of virtual time, ${problem}.`)
      await this.clock.advance(100)
    }
  }

  #node(nodeid: number): Node<Service> {
    const node = this.#nodes.find((each) => each.nodeid === nodeid)
    if (node === undefined) {
      throw new Error(`This cluster has the nodes ${this.#options.nodes}, not ${nodeid}.`)
    }
    return node
  }
}
