// The connection between a process and its Corosync daemon. It queues the daemon's notifications until the
// process reads them, turns them into transport events, and passes the process's messages on to the daemon.
//
// Quorum reports arrive on a separate connection, so they have their own queue, and can overtake the other
// notifications or fall behind them. F2 and F10 refer to the facts about Corosync in
// docs/internals/corosync.md.

import type { Member } from '@quorate/core'
import type { Client, Daemon, Packet } from '@quorate/core/internal/simulation'
import {
  type GroupChange,
  type RingChange,
  type RingId,
  type RingQuorum,
  type TransportEvent,
  ViewMerger,
} from '@quorate/core/ports'
import { type Environment, hashBytes } from './environment.ts'

type Notification =
  | Packet
  | { readonly kind: 'group'; readonly change: GroupChange }
  | { readonly kind: 'ring'; readonly change: RingChange }
  | { readonly kind: 'down' }

/** How often the quorum report is read first when both queues have something to read. */
const quorumFirstOneIn = 4

const group = 'simulated'

export class Channel implements Client {
  readonly self: Member
  readonly group: string = group

  readonly #environment: Environment
  readonly #daemon: Daemon
  readonly #deliver: (event: TransportEvent) => void

  #notifications: Notification[] = []
  #quorumReports: RingQuorum[] = []
  #views: ViewMerger

  /** The latest ring that the process knows about; `null` while the membership is down. */
  #ring: RingId | null = null

  /** True from the first view of a membership until the process reads that the daemon died. */
  isUp = false

  /** Number of `down` notifications in the queue. */
  #unnoticedDeaths = 0

  #hasEverBeenUp = false

  /** True if a `send` was rejected and no `drain` has followed. */
  #isDrainOwed = false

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
    return this.#unnoticedDeaths > 0
  }

  get isEmpty(): boolean {
    return this.#notifications.length === 0 && this.#quorumReports.length === 0 && !this.#isDrainDue
  }

  // Calls from the daemon

  message(message: Packet): void {
    this.#notifications.push(message)
  }

  groupChanged(change: GroupChange): void {
    this.#notifications.push({ kind: 'group', change })
  }

  ringChanged(change: RingChange): void {
    this.#notifications.push({ kind: 'ring', change })
  }

  quorumReported(quorum: RingQuorum): void {
    this.#quorumReports.push(quorum)
  }

  /**
   * When its daemon dies, a process loses the notifications that it has not read (F10). We keep a random
   * prefix of the queue, which stands for those that it read just in time.
   */
  daemonDied(): void {
    const { random, statistics } = this.#environment
    const queuedCount = this.#notifications.length
    const keptCount = random.pick([0, queuedCount, random.below(queuedCount + 1)])
    statistics.count('events lost with the daemon', queuedCount - keptCount)
    statistics.count('events read just before the daemon died', keptCount)

    const lost = this.#notifications.splice(keptCount)
    this.#notifications.push({ kind: 'down' })
    this.#quorumReports = []

    // If the notification of an earlier death is lost, the process sees both deaths as one.
    const lostDeaths = lost.filter(({ kind }) => kind === 'down').length
    this.#unnoticedDeaths += 1 - lostDeaths
  }

  // Calls from the process

  clear(): void {
    this.#notifications = []
    this.#quorumReports = []
  }

  /** Reads one item and delivers the resulting events, if any. Returns false if there was nothing to read. */
  readNext(): boolean {
    if (this.#isDrainDue) {
      this.#isDrainOwed = false
      this.#deliver({ type: 'drain' })
      return true
    }

    const hasNotification = this.#notifications.length > 0
    // The process cannot read a new daemon's quorum reports until it has noticed that the old daemon died.
    const hasQuorumReport = this.#quorumReports.length > 0 && !this.isOrphaned
    if (!hasNotification && !hasQuorumReport) return false

    const isQuorumFirst =
      hasQuorumReport && (!hasNotification || this.#environment.random.oneIn(quorumFirstOneIn))
    if (isQuorumFirst) {
      this.#readQuorumReport()
    } else {
      this.#readNotification()
    }
    return true
  }

  /** Queues a message at the daemon. Returns false if the process must wait for `drain` and try again. */
  send(bytes: Uint8Array): boolean {
    if (!this.isUp) return this.#rejectSend()

    // Until the process notices that its daemon died, its messages are accepted and silently lost.
    if (this.isOrphaned) return true

    const isQueueFull = this.#daemon.outgoing.length >= this.#environment.traits.queueMessagesMax
    if (isQueueFull) return this.#rejectSend()

    this.#recordSend(bytes)
    this.#daemon.outgoing.push({
      kind: 'message',
      group,
      from: this.self,
      bytes: new Uint8Array(bytes),
      acceptedIn: this.#daemon.ring,
      assemblers: this.#drawAssemblers(),
    })
    return true
  }

  #readQuorumReport(): void {
    const quorum = this.#quorumReports.shift() as RingQuorum
    if (this.isUp && quorum.ring !== this.#ring) this.#environment.count('quorum reported before the view')

    const event = this.#views.quorumReported(quorum)
    if (event !== undefined) this.#deliver(event)
  }

  #readNotification(): void {
    const notification = this.#notifications.shift() as Notification

    switch (notification.kind) {
      case 'group':
        this.#deliverView(this.#views.groupChanged(notification.change))
        break
      case 'ring':
        this.#ring = notification.change.ring
        this.#deliverView(this.#views.ringChanged(notification.change))
        break
      case 'down':
        this.#goDown()
        break
      default:
        this.#deliver({ type: 'message', from: notification.from, bytes: new Uint8Array(notification.bytes) })
    }
  }

  #deliverView(view: TransportEvent | undefined): void {
    if (view === undefined) return

    const isRejoining = !this.isUp && this.#hasEverBeenUp
    if (isRejoining) this.#deliver({ type: 'up', self: this.self })

    this.isUp = true
    this.#hasEverBeenUp = true
    this.#deliver(view)
  }

  #goDown(): void {
    // If the daemon dies again before `up`, a second `down` event is optional, so we simulate both cases.
    const shouldReport = this.isUp || (this.#hasEverBeenUp && this.#environment.random.oneIn(2))

    this.#unnoticedDeaths -= 1
    this.isUp = false
    this.#ring = null
    this.#views = new ViewMerger(this.self)

    if (shouldReport) {
      this.#deliver({ type: 'down', error: new Error(`The daemon of node ${this.self.nodeid} died.`) })
    }
  }

  /** True if a `send` was rejected, and the daemon's queue is now at most half full. */
  get #isDrainDue(): boolean {
    if (!this.#isDrainOwed || !this.isUp || this.isOrphaned) return false
    return 2 * this.#daemon.outgoing.length <= this.#environment.traits.queueMessagesMax
  }

  #rejectSend(): false {
    this.#isDrainOwed = true
    this.#environment.count('send rejected')
    return false
  }

  #recordSend(bytes: Uint8Array): void {
    const { nodeid, pid } = this.self
    this.#environment.lastSender = nodeid
    this.#environment.addToDigest(nodeid, hashBytes(bytes))
    this.#environment.log(() => `${nodeid}/${pid} sends ${bytes.length} bytes`)
  }

  /**
   * Decides which nodes will be able to reassemble a new message, where `null` means all nodes. Corosync may
   * pack a small message together with its predecessor, and a node that misses the predecessor in a merge
   * (F2) then misses both.
   */
  #drawAssemblers(): Packet['assemblers'] {
    const predecessor = this.#daemon.outgoing.last
    if (predecessor?.kind !== 'message' || predecessor.assemblers === null) return null

    const isSentSeparately = this.#environment.random.oneIn(2)
    if (isSentSeparately) return null

    this.#environment.count('several messages lost together at a merge')
    return predecessor.assemblers
  }
}
