// An in-memory cluster on virtual time. Each node has a disk, which survives restarts, and at most one
// instance of the service under test, which runs in a simulated process that can be paused or killed.

import { type Clock, MemoryDisk, MemoryNetwork, type Storage, type Transport } from '@quorate/core'
import { Random } from '../simulate/world/random.ts'
import { VirtualClock } from './clock.ts'
import { type ClusterClock, VirtualProcess } from './process.ts'

/** How much virtual time the services may take to start or to close. */
const waitMsMax = 600_000

const pollIntervalMs = 100

/** Each call of `disturb` repairs an existing fault with a chance of one in this number. */
const repairOneIn = 3

/** A clock's drift is drawn from this many evenly spaced steps on either side of zero. */
const driftSteps = 100

/** A replica's simulated network, disk and clock. Pass them to `openReplica`. */
export interface VirtualPorts {
  readonly transport: Transport

  /** Keeps its content when the service is closed or killed. */
  readonly storage: Storage

  /** The process's clock. Use it for the service's own timers, too. */
  readonly clock: Clock

  /** Turns the determinism guard on. */
  readonly guard: true
}

export interface VirtualClusterOptions<Service> {
  readonly nodes: readonly number[]

  /** Starts the service in a simulated process. Called again on every restart. */
  readonly start: (ports: VirtualPorts, process: VirtualProcess) => Promise<Service>

  /** Determines which faults `disturb` injects. Default: 1 */
  readonly seed?: number

  /**
   * A process's clock runs up to this much faster or slower than the cluster's clock: 0.01 means 1 %.
   * Default: 0
   */
  readonly driftMax?: number
}

/** One run of the service on a node, from the start of its process until that process is killed. */
interface Instance<Service> {
  readonly process: VirtualProcess

  /** `null` while the service is starting. */
  service: Service | null

  isClosing: boolean
}

interface Node<Service> {
  readonly nodeid: number
  disk: MemoryDisk

  /** `null` while the node is down. */
  instance: Instance<Service> | null
}

/**
 * Runs a service on several simulated nodes, using real replicas and your own code around them. Time passes
 * only when you call `clock.advance`, so an hour takes a moment. Use `disturb` to inject random faults.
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

  /** Errors from services that failed to start. `repair` and `close` throw the first and clear the list. */
  readonly #startErrors: unknown[] = []

  /** Creates a cluster, and resolves once the service has started on every node. */
  static async start<Service extends { close(): Promise<void> }>(
    options: VirtualClusterOptions<Service>,
  ): Promise<VirtualCluster<Service>> {
    const network = new MemoryNetwork({ nodes: options.nodes })
    const cluster = new VirtualCluster(options, new VirtualClock(), network)

    await cluster.repair()
    return cluster
  }

  protected constructor(options: VirtualClusterOptions<Service>, clock: Time, network: MemoryNetwork) {
    this.#options = { seed: 1, driftMax: 0, ...options }
    this.clock = clock
    this.network = network
    this.#nodes = options.nodes.map((nodeid) => ({ nodeid, disk: new MemoryDisk(), instance: null }))
    this.#random = new Random(this.#options.seed)
  }

  /** Services that can currently respond, by nodeid. Excludes any that are starting, closing or paused. */
  get services(): ReadonlyMap<number, Service> {
    const services = new Map<number, Service>()
    for (const { nodeid, instance } of this.#nodes) {
      if (instance?.service && !instance.isClosing && instance.process.isRunning) {
        services.set(nodeid, instance.service)
      }
    }
    return services
  }

  /** @throws {Error} if the node has no service that can currently respond */
  service(nodeid: number): Service {
    const service = this.services.get(nodeid)
    if (service === undefined) throw new Error(`No service runs on node ${nodeid} now.`)
    return service
  }

  /** Closes the service on a node, and then stops its process. This takes virtual time. */
  async closeService(nodeid: number): Promise<void> {
    const service = this.service(nodeid)
    const node = this.#node(nodeid)
    const instance = node.instance as Instance<Service>

    instance.isClosing = true
    await service.close()

    // The process may have been killed, and even replaced, while the service was closing.
    if (node.instance === instance) this.kill(nodeid)
  }

  /** Kills a node's process, as SIGKILL does. Its disk loses any unfinished writes. */
  kill(nodeid: number): void {
    const node = this.#node(nodeid)
    node.instance?.process.kill()
    node.instance = null
    node.disk.crash()
  }

  /** Kills a node's process and replaces its disk, by default with an empty one. */
  loseDisk(nodeid: number, replacement: MemoryDisk = new MemoryDisk()): void {
    this.kill(nodeid)
    this.#node(nodeid).disk = replacement
  }

  /** Pauses a node's process until `continue`, as SIGSTOP does. */
  pause(nodeid: number): void {
    this.#node(nodeid).instance?.process.pause()
  }

  /** Resumes a paused process, as SIGCONT does. */
  continue(nodeid: number): void {
    this.#node(nodeid).instance?.process.continue(this.#random)
  }

  /** Makes a process's monotonic clock jump forward, as can happen when a virtual machine is migrated. */
  leapClock(nodeid: number, ms: number): void {
    this.#node(nodeid).instance?.process.leap(ms)
  }

  /** Repairs some of the current faults, and then usually injects a new one at random. */
  disturb(): void {
    this.#repairAtRandom()
    this.#injectRandomFault()
  }

  /**
   * Heals the network, resumes paused processes and restarts dead ones. Advances the clock until the service
   * is running on every node.
   *
   * @throws {unknown} the error from a service that failed to start
   */
  async repair(): Promise<void> {
    this.network.heal()
    for (const { nodeid } of this.#nodes) this.continue(nodeid)

    await this.#retryUntilDone('the services have still not started', () => this.#tryStartAll())
  }

  /**
   * Closes all services that can respond, and kills the other processes.
   *
   * @throws {unknown} the error from a service that failed to start, unless `repair` already threw it
   */
  async close(): Promise<void> {
    for (const nodeid of this.services.keys()) void this.closeService(nodeid)
    await this.#retryUntilDone('the services have still not closed', () => !this.#isAnyServiceClosing())

    for (const { nodeid } of this.#nodes) this.kill(nodeid)
    this.#throwIfStartFailed()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #repairAtRandom(): void {
    const random = this.#random
    if (random.oneIn(repairOneIn)) this.network.heal()

    for (const node of this.#nodes) {
      if (random.oneIn(repairOneIn)) this.#startIfDown(node)
      if (random.oneIn(repairOneIn)) this.continue(node.nodeid)
    }
  }

  #injectRandomFault(): void {
    const { nodeid } = this.#random.pick(this.#nodes)
    const otherIds = this.#options.nodes.filter((other) => other !== nodeid)
    const fault = this.#random.pick(['none', 'isolate', 'pause', 'kill', 'close'] as const)

    switch (fault) {
      case 'none':
        break
      case 'isolate':
        this.network.partition([[nodeid], otherIds])
        break
      case 'pause':
        this.pause(nodeid)
        break
      case 'kill':
        this.kill(nodeid)
        break
      case 'close':
        if (this.services.has(nodeid)) void this.closeService(nodeid)
        break
    }
  }

  #isAnyServiceClosing(): boolean {
    return this.#nodes.some(({ instance }) => instance?.isClosing && instance.process.isRunning)
  }

  #throwIfStartFailed(): void {
    const errors = this.#startErrors.splice(0)
    if (errors.length > 0) throw errors[0]
  }

  /** Starts every node that is down. Returns whether all services can respond by now. */
  #tryStartAll(): boolean {
    this.#throwIfStartFailed()

    for (const node of this.#nodes) this.#startIfDown(node)
    return this.services.size === this.#nodes.length
  }

  #startIfDown(node: Node<Service>): void {
    if (node.instance !== null) return

    const { nodeid, disk } = node
    const rate = this.#drawClockRate()
    const process = new VirtualProcess(nodeid, this.clock, rate, ({ self }) => this.network.killProcess(self))
    const instance: Instance<Service> = { process, service: null, isClosing: false }
    node.instance = instance

    const transport = process.transport(this.network.node(nodeid))
    this.#options.start({ transport, storage: disk.open(), clock: process, guard: true }, process).then(
      (service) => {
        instance.service = service
      },
      (error) => {
        const wasKilled = node.instance !== instance
        if (wasKilled) return

        // A real process would exit at this point. Killing ours allows `repair` to start it again.
        this.#startErrors.push(error)
        this.kill(nodeid)
      },
    )
  }

  #drawClockRate(): number {
    const signedFraction = this.#random.below(2 * driftSteps + 1) / driftSteps - 1
    return 1 + this.#options.driftMax * signedFraction
  }

  /** Calls `attempt` until it returns true, advancing the clock between calls. */
  async #retryUntilDone(timeoutMessage: string, attempt: () => boolean): Promise<void> {
    for (let elapsedMs = 0; ; elapsedMs += pollIntervalMs) {
      const isDone = attempt()
      if (isDone) return
      if (elapsedMs >= waitMsMax) throw new Error(`After ten minutes of virtual time, ${timeoutMessage}.`)

      await this.clock.advance(pollIntervalMs)
    }
  }

  #node(nodeid: number): Node<Service> {
    const node = this.#nodes.find((candidate) => candidate.nodeid === nodeid)
    if (node === undefined) {
      throw new Error(`This cluster has the nodes ${this.#options.nodes}, not ${nodeid}.`)
    }
    return node
  }
}
