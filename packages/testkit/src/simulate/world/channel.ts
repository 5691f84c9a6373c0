// The connection of one process to its daemon. It queues what the process has not read yet, and delivers this
// as events of the transport port. It also takes the messages that the process sends.

import type { Member } from '@quorate/core'
import type { Client, Daemon, Packet, Ring } from '@quorate/core/internal/simulation'
import { type GroupChange, type TransportEvent, ViewMerger } from '@quorate/core/ports'
import { type Environment, hashBytes } from './environment.ts'

/** An item that the process has not read yet. Quorum notifications come through their own connection. */
type Waiting =
  | Packet
  | { readonly kind: 'group'; readonly change: GroupChange }
  | { readonly kind: 'ring'; readonly ring: Ring }
  | { readonly kind: 'down' }

/**
 * If both connections have something to read, the quorum notification is first with probability 1 / this
 * number.
 */
const quorumFirstOneIn = 4

const group = 'simulated'

export class Channel implements Client {
  readonly self: Member
  readonly group: string = group
  readonly #environment: Environment
  readonly #daemon: Daemon
  readonly #deliver: (event: TransportEvent) => void
  #waiting: Waiting[] = []
  #quorum: Ring[] = []
  #views: ViewMerger
  /** The ring that the process read about last; `null` while the membership is down. */
  #ring: Ring | null = null
  /** True from the first view of a membership until the process reads that the daemon died. */
  isUp = false
  /** Number of deaths of the daemon that the process has not noticed yet. */
  #deaths = 0
  #hasEverBegun = false
  /** True if a `send` was rejected and no `drain` has followed. */
  #drainOwed = false

  constructor(
    self: Member,
    environment: Environment,
    daemon: Daemon,
    deliver: (event: TransportEvent) => void,
  ) {
    this.self = self
    this.#environment = environment
    this.#daemon = daemon
    this.#deliver = deliver
    this.#views = new ViewMerger(self)
  }

  /** True if the daemon has died and the process has not noticed it yet. */
  get isOrphaned(): boolean {
    return this.#deaths > 0
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#quorum.length === 0 && !this.#drains
  }

  message(message: Packet): void {
    this.#waiting.push(message)
  }

  groupChanged(change: GroupChange): void {
    this.#waiting.push({ kind: 'group', change })
  }

  ringChanged(ring: Ring): void {
    this.#waiting.push({ kind: 'ring', ring })
  }

  quorumReported(ring: Ring): void {
    this.#quorum.push(ring)
  }

  /**
   * The daemon dies, and the process loses the events that it has not read (F10). Chance decides how many of
   * the waiting events it has read just before.
   */
  daemonDied(): void {
    const { random, statistics } = this.#environment
    const { length } = this.#waiting
    const kept = random.pick([0, length, random.below(length + 1)])
    statistics.count('events lost with the daemon', length - kept)
    statistics.count('events read just before the daemon died', kept)
    const lost = this.#waiting.splice(kept)
    this.#waiting.push({ kind: 'down' })
    this.#quorum = []
    // If the event of an earlier death is lost, the process notices both deaths at the same time.
    this.#deaths += 1 - lost.filter(({ kind }) => kind === 'down').length
  }

  clear(): void {
    this.#waiting = []
    this.#quorum = []
  }

  /** Reads one event. Returns whether there was any. */
  take(): boolean {
    if (this.#drains) {
      this.#drainOwed = false
      this.#deliver({ type: 'drain' })
      return true
    }
    const hasWaiting = this.#waiting.length > 0
    // The process cannot read the new daemon's quorum notifications before it has noticed that the old daemon
    // died.
    const hearsQuorum = this.#quorum.length > 0 && this.#deaths === 0
    if (hearsQuorum && (!hasWaiting || this.#environment.random.oneIn(quorumFirstOneIn))) this.#takeQuorum()
    else if (hasWaiting) this.#takeWaiting()
    return hasWaiting || hearsQuorum
  }

  #takeQuorum(): void {
    const ring = this.#quorum.shift() as Ring
    if (this.isUp && ring !== this.#ring) this.#environment.count('quorum reported before the view')
    const event = this.#views.quorumReported({ ring: ring.id, quorate: ring.isQuorate })
    if (event !== undefined) this.#deliver(event)
  }

  #takeWaiting(): void {
    const item = this.#waiting.shift() as Waiting
    if (item.kind === 'group') this.#deliverView(this.#views.groupChanged(item.change))
    else if (item.kind === 'ring') {
      this.#ring = item.ring
      this.#deliverView(this.#views.ringChanged({ ring: item.ring.id, nodeids: [...item.ring.nodes] }))
    } else if (item.kind === 'down') this.#down()
    else this.#deliver({ type: 'message', from: item.from, bytes: new Uint8Array(item.bytes) })
  }

  /** Delivers a view. The first view after a `down` is preceded by `up`. */
  #deliverView(view: TransportEvent | undefined): void {
    if (view === undefined) return
    if (!this.isUp && this.#hasEverBegun) this.#deliver({ type: 'up', self: this.self })
    this.isUp = true
    this.#hasEverBegun = true
    this.#deliver(view)
  }

  /**
   * Delivers `down`. If the daemon dies again before `up`, a second `down` is optional, so chance decides.
   */
  #down(): void {
    const isDelivered = this.isUp || (this.#hasEverBegun && this.#environment.random.oneIn(2))
    this.#deaths -= 1
    this.isUp = false
    this.#ring = null
    this.#views = new ViewMerger(this.self)
    const error = new Error(`The daemon of node ${this.self.nodeid} died.`)
    if (isDelivered) this.#deliver({ type: 'down', error })
  }

  /** True if `drain` is due: a `send` was rejected, and the daemon's queue is now at most half full. */
  get #drains(): boolean {
    if (!this.#drainOwed || !this.isUp || this.isOrphaned) return false
    return 2 * this.#daemon.outgoing.length <= this.#environment.traits.queueMessagesMax
  }

  /** Sends a message. Until the process notices that its daemon died, messages are accepted and lost. */
  send(bytes: Uint8Array): boolean {
    if (!this.isUp) return this.#reject()
    if (this.isOrphaned) return true
    if (this.#daemon.outgoing.length >= this.#environment.traits.queueMessagesMax) return this.#reject()
    this.#daemon.outgoing.push(this.#packet(bytes))
    return true
  }

  #reject(): false {
    this.#drainOwed = true
    this.#environment.count('send rejected')
    return false
  }

  #packet(bytes: Uint8Array): Packet {
    const { nodeid, pid } = this.self
    const hash = hashBytes(bytes)
    this.#environment.lastSender = nodeid
    this.#environment.mix(nodeid, hash)
    this.#environment.note(() => `${nodeid}/${pid} sends ${bytes.length} bytes`)
    return {
      kind: 'message',
      group,
      from: this.self,
      bytes: new Uint8Array(bytes),
      acceptedIn: this.#daemon.ring,
      assemblers: this.#assemblers(),
    }
  }

  /**
   * Returns the nodes that can receive a new message, or `null` for all nodes. Corosync can pack a small
   * message together with the previous one. A node that misses the previous one because of a merge (F2) then
   * misses both.
   */
  #assemblers(): Packet['assemblers'] {
    const { last } = this.#daemon.outgoing
    if (last?.kind !== 'message' || last.assemblers === null) return null
    if (this.#environment.random.oneIn(2)) return null
    this.#environment.count('several messages lost together at a merge')
    return last.assemblers
  }
}
