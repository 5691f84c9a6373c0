// Simulated hosts that can stop, lose power and boot. Their quorum mimics Corosync with `two_node` or
// `last_man_standing`: after booting, a host waits for all other hosts once, and is quorate from then on.

import {
  defineMachine,
  MemoryDisk,
  MemoryNetwork,
  openReplica,
  type QuorumPolicy,
  type Replica,
  recover,
  type Transport,
} from '@quorate/core'
import type { TransportEvent } from '@quorate/core/ports'

const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: { count: (state) => ++state.value },
})

export type Counter = Replica<typeof counter>

/** Only a hang exceeds this time, however slow the host is. */
export const hangMs = 60_000

export class Hosts {
  readonly nodeids: readonly number[]
  readonly policy: QuorumPolicy

  /** Number of writes that were confirmed. */
  confirmed = 0

  readonly #network: MemoryNetwork
  readonly #disks = new Map<number, MemoryDisk>()
  readonly #running = new Map<number, Counter>()

  /** Every replica that was ever opened, for the final cleanup. */
  readonly #opened: Counter[] = []

  readonly #poweredOff = new Set<number>()

  /** The hosts on which `wait_for_all` denies the quorum. */
  readonly #waitingForAll = new Set<number>()

  private constructor(policy: QuorumPolicy, nodeids: readonly number[]) {
    this.policy = policy
    this.nodeids = nodeids
    this.#network = new MemoryNetwork({ nodes: nodeids, quorum: 'before' })
  }

  /** Starts a group, and commits a first write. */
  static async start(policy: QuorumPolicy, nodeids: readonly number[]): Promise<Hosts> {
    const hosts = new Hosts(policy, nodeids)
    await Promise.all(nodeids.map((nodeid) => hosts.boot(nodeid)))
    await Promise.all(nodeids.map((nodeid) => hosts.replica(nodeid).ready({ deadlineMs: hangMs })))
    await hosts.write(1)
    return hosts
  }

  replica(nodeid: number): Counter {
    const replica = this.#running.get(nodeid)
    if (replica === undefined) throw new RangeError(`Node ${nodeid} does not run`)
    return replica
  }

  /** The nodes whose service is not running. */
  get absent(): number[] {
    return this.nodeids.filter((nodeid) => !this.#running.has(nodeid))
  }

  async write(nodeid: number): Promise<void> {
    this.confirmed = await this.replica(nodeid).submit.count()
  }

  /** Switches a host on if it is off, and starts its service with this configuration. */
  async boot(nodeid: number, voters = this.nodeids): Promise<void> {
    const wasOff = this.#poweredOff.delete(nodeid)
    if (wasOff) this.#waitingForAll.add(nodeid)
    if (this.#poweredOff.size === 0) this.#waitingForAll.clear()
    this.#network.restartNode(nodeid)

    const disk = this.#disks.get(nodeid) ?? new MemoryDisk()
    this.#disks.set(nodeid, disk)

    const replica = await openReplica({
      machine: counter,
      group: 'counter',
      transport: this.#createTransport(nodeid),
      voters,
      policy: this.policy,
      storage: disk.open(),
      timeouts: { noQuorumMs: hangMs },
    })

    // Without listeners, the replica would emit these events as process warnings.
    for (const name of ['warning', 'no-quorum'] as const) replica.on(name, () => {})

    this.#running.set(nodeid, replica)
    this.#opened.push(replica)
  }

  async stopService(nodeid: number): Promise<void> {
    await this.replica(nodeid).close()
    this.#running.delete(nodeid)
  }

  async shutDown(nodeid: number): Promise<void> {
    await this.stopService(nodeid)
    this.#switchOff(nodeid)
  }

  async losePower(nodeid: number): Promise<void> {
    this.#disks.get(nodeid)?.crash()
    this.#switchOff(nodeid)
    await this.stopService(nodeid)
  }

  /** Does what `quorate recover` does after its checks. */
  async recover(nodeid: number, voters?: readonly number[]): Promise<void> {
    await this.stopService(nodeid)
    await recover((this.#disks.get(nodeid) as MemoryDisk).open(), { voters })
    await this.boot(nodeid, voters)
    await this.replica(nodeid).ready({ deadlineMs: hangMs })
  }

  /** Does what `quorate reset` does. */
  async reset(nodeid: number, voters = this.nodeids): Promise<void> {
    if (this.#running.has(nodeid)) await this.stopService(nodeid)
    this.replaceDisk(nodeid)
    await this.boot(nodeid, voters)
  }

  replaceDisk(nodeid: number): void {
    this.#disks.delete(nodeid)
  }

  isWaiting(nodeid: number): boolean {
    return this.#waitingForAll.has(nodeid)
  }

  /**
   * Simulates `pcs quorum unblock`.
   *
   * @throws {Error} if the host is not waiting, in which case pcs fails too
   */
  async unblock(nodeid: number): Promise<void> {
    if (!this.isWaiting(nodeid)) throw new Error('The cluster is not waiting for any nodes')
    this.#waitingForAll.delete(nodeid)

    const view = this.replica(nodeid).once('view')
    this.#network.reform(this.nodeids.filter((host) => !this.#poweredOff.has(host)))
    await view
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#opened.map((replica) => replica.close()))
  }

  #switchOff(nodeid: number): void {
    this.#poweredOff.add(nodeid)
    this.#network.crashNode(nodeid)
  }

  #createTransport(nodeid: number): Transport {
    const transport = this.#network.node(nodeid)
    return {
      ...transport,
      join: (group, listener, direct) =>
        transport.join(group, (event) => listener(this.#overrideQuorum(nodeid, event)), direct),
    }
  }

  /** Replaces the network's verdict on quorum: a host is quorate unless it is still waiting for all hosts. */
  #overrideQuorum(nodeid: number, event: TransportEvent): TransportEvent {
    if (!('quorate' in event) || event.quorate === null) return event
    return { ...event, quorate: !this.isWaiting(nodeid) }
  }
}
