// The core of the CPG transport: one process's membership in a group, from the join to the leave.
//
// Incoming CPG messages arrive at `#handleMessage`, which splits packs of small messages and reassembles
// fragmented ones (frames.ts), so that the listener receives each message as it was sent. Outgoing messages
// go through sender.ts. Corosync reports changes to the group's processes separately from changes to the ring
// of nodes, and `ViewMerger` combines the two into the views that the listener sees.

import { setTimeout as sleep } from 'node:timers/promises'
import { markAsUntransferable } from 'node:worker_threads'
import type { Member } from '@quorate/core'
import { type Consumer, type DirectEvent, type TransportEvent, ViewMerger } from '@quorate/core/ports'
import { CorosyncError, type HandleOptions, within } from '@quorate/corosync-ffi'
import { ConsumerMonitor } from './consumers.ts'
import { Cpg } from './cpg.ts'
import {
  type CpgConfchg,
  type CpgHandlers,
  type CpgMessage,
  type CpgTotemConfchg,
  toGroupChange,
} from './cpg-events.ts'
import { DirectChannel } from './direct/direct-channel.ts'
import { readLinkAddresses } from './direct/link-addresses.ts'
import { decodeFrame, encodeAnnouncement, type Fragment } from './frames.ts'
import { Quorum, type QuorumHandlers } from './quorum.ts'
import { Reassembly } from './reassembly.ts'
import { Sender, type SenderOptions } from './sender.ts'

/** See `CpgTransportOptions`. */
export interface MembershipOptions extends SenderOptions, HandleOptions {
  readonly messageBytesMax: number

  /** `undefined` unless the application asked for the direct channel. */
  readonly directPort?: number | undefined
}

interface MembershipListener {
  /** Called when this process has joined as `self`, just before the first view is reported. */
  joined(self: Member): void

  event(event: TransportEvent | DirectEvent): void

  /** Called at most once, if the daemon dies or removes this process from the group. */
  ended(error: Error): void
}

interface DaemonConnections {
  readonly cpg: Cpg
  readonly quorum: Quorum
  readonly consumers: ConsumerMonitor
}

/** How long a join may wait for its first view, which several ring changes in a row can delay. */
const firstViewTimeoutMs = 30_000

/** How long `close` keeps sending queued messages. This covers a ring change with Corosync's defaults. */
const flushTimeoutMs = 10_000

const flushPollIntervalMs = 2

/**
 * A membership lasts until `close`, unless the daemon dies or removes this process from the group first, in
 * which case channel.ts creates a new one.
 */
export class Membership {
  readonly #self: Member
  readonly #listener: MembershipListener

  readonly #cpg: Cpg
  readonly #quorum: Quorum
  readonly #consumerMonitor: ConsumerMonitor
  #direct: DirectChannel | undefined

  readonly #views: ViewMerger
  readonly #reassembly: Reassembly
  readonly #sender: Sender

  #phase: 'joining' | 'member' | 'ended' = 'joining'
  #hasWarnedOfForeignMessage = false

  /** Settles the promise that `join` is waiting for. */
  #firstView: { resolve(): void; reject(error: Error): void } | undefined

  private constructor(
    { cpg, quorum, consumers }: DaemonConnections,
    options: MembershipOptions,
    listener: MembershipListener,
  ) {
    this.#self = cpg.self
    this.#listener = listener

    this.#cpg = cpg
    this.#quorum = quorum
    this.#consumerMonitor = consumers

    this.#views = new ViewMerger(this.#self)
    this.#reassembly = new Reassembly(options.messageBytesMax)
    this.#sender = new Sender(cpg, options, () => this.#emit({ type: 'drain' }))
  }

  /** Connects to the daemon, without joining a group yet. */
  static async open(options: MembershipOptions, listener: MembershipListener): Promise<Membership> {
    // The connections need their handlers before the `Membership` exists. Until it is ready, only ring changes
    // are kept, because the daemon reports the current ring only once.
    let ready: Membership | undefined
    const earlyRingChanges: CpgTotemConfchg[] = []
    const handlers: Readonly<CpgHandlers & QuorumHandlers> = {
      totemConfchg: (change) => {
        if (ready) ready.#handleRingChange(change)
        else earlyRingChanges.push(change)
      },
      confchg: (change) => {
        if (ready) ready.#handleGroupChange(change)
      },
      quorum: (notification) => {
        if (ready) ready.#emit(ready.#views.quorumReported(notification))
      },
      deliver: (message) => {
        if (ready) ready.#handleMessage(message)
      },
      down: (error) => {
        if (ready) ready.#fail(error)
      },
    }

    const consumers = await ConsumerMonitor.open()
    const cpg = await Cpg.open(handlers, options).catch((error) => closeAndThrow(error, consumers))
    const quorum = await Quorum.open(handlers, options).catch((error) => closeAndThrow(error, cpg, consumers))
    if (quorum.type === 'free') warnOfMissingQuorumProvider()

    const membership = new Membership({ cpg, quorum, consumers }, options, listener)
    await membership.#openDirectChannel(options)

    ready = membership
    for (const change of earlyRingChanges) membership.#handleRingChange(change)
    return membership
  }

  /** Joins `group`, and resolves after the first view. If this fails, only `close` may be called. */
  async join(group: string): Promise<void> {
    const firstView = new Promise<void>((resolve, reject) => {
      this.#firstView = { resolve, reject }
    })
    const joined = Promise.all([this.#quorum.track(), this.#cpg.join(group), firstView])

    try {
      await within(firstViewTimeoutMs, joined, throwJoinTimeout)
    } catch (error) {
      // A view that arrives while the connections are being closed must not start the membership after all.
      this.#stop()
      throw error
    }
  }

  /** See `Channel.send`. */
  send(bytes: Uint8Array): boolean {
    if (this.#phase !== 'member') return false
    return this.#sender.send(bytes)
  }

  /** See `Channel.sendTo`. */
  sendTo(member: Member, bytes: Uint8Array): void {
    this.#direct?.sendTo(member, bytes)
  }

  /** See `Channel.consumers`. */
  consumers(): Promise<Consumer[]> {
    return this.#consumerMonitor.scan()
  }

  /** Sends any queued messages, leaves the group and disconnects, within 15 s even if the daemon hangs. */
  async close(): Promise<void> {
    const deadlineMs = performance.now() + flushTimeoutMs
    while (this.#phase === 'member' && this.#sender.hasQueuedMessages && performance.now() < deadlineMs) {
      await sleep(flushPollIntervalMs)
    }

    this.#stop()
    this.#direct?.close()
    await Promise.all([this.#cpg.close(), this.#quorum.close(), this.#consumerMonitor.close()])
  }

  async #openDirectChannel({ directPort, messageBytesMax }: MembershipOptions): Promise<void> {
    if (directPort === undefined) return

    this.#direct = new DirectChannel({
      self: this.#self,
      messageBytesMax,
      listener: (event) => this.#emit(event),
      announce: (announcement) => this.#sender.multicast([encodeAnnouncement(announcement)]),
    })
    await this.#direct.listen(readLinkAddresses(this.#self.nodeid), directPort)
  }

  #handleRingChange(change: CpgTotemConfchg): void {
    const view = this.#views.ringChanged(change)
    if (view !== undefined) this.#installView(view)
  }

  #handleGroupChange(change: CpgConfchg): void {
    const isStillMember = change.members.some((member) => this.#isSelf(member))
    if (!isStillMember) {
      const hint = 'The daemon has removed this process from the group.'
      this.#fail(new CorosyncError('CS_ERR_NOT_EXIST', 'cpg_confchg_fn', hint))
      return
    }

    const view = this.#views.groupChanged(toGroupChange(change))
    if (view !== undefined) this.#installView(view)
  }

  /**
   * Reports a view to the listener. A message never spans two views, because at each view all members drop
   * the fragments of incomplete messages, and the senders start those messages over.
   */
  #installView(view: TransportEvent): void {
    if (this.#phase === 'ended') return

    if (this.#phase === 'joining') {
      this.#phase = 'member'
      this.#listener.joined(this.#self)
      this.#firstView?.resolve()
    }

    this.#reassembly.reset()
    if (view.type === 'view') this.#reassembly.forget(view.left)

    this.#emit(view)

    if (view.type === 'view') this.#direct?.handleView(view.members)
    this.#sender.handleView()
  }

  #handleMessage(message: CpgMessage): void {
    this.#sender.recordDelivery()

    const { from } = message
    const frame = decodeFrame(message.bytes)

    switch (frame?.type) {
      case 'whole':
        this.#emit({ type: 'message', from, bytes: frame.bytes })
        break
      case 'pack':
        // The messages share one buffer, so transferring one of them to a worker would empty the others.
        markAsUntransferable(message.bytes.buffer)
        for (const bytes of frame.messages) this.#emit({ type: 'message', from, bytes })
        break
      case 'fragment':
        this.#handleFragment(from, frame)
        break
      case 'announcement':
        if (this.#phase === 'member') this.#direct?.handleAnnouncement(from, frame)
        break
      default:
        this.#warnOfForeignMessage(message)
    }

    this.#sender.scheduleFlush()
  }

  #handleFragment(from: Member, fragment: Fragment): void {
    const bytes = this.#reassembly.add(from, fragment)
    const completesMessage = bytes !== undefined

    if (completesMessage) this.#emit({ type: 'message', from, bytes })
    if (this.#isSelf(from)) this.#sender.handleOwnFragment(fragment, completesMessage)
  }

  /** Warns once that another application, or a later version of this transport, uses the same group name. */
  #warnOfForeignMessage({ group, from, bytes }: CpgMessage): void {
    if (this.#hasWarnedOfForeignMessage) return
    this.#hasWarnedOfForeignMessage = true

    const message =
      `Process ${from.pid} of node ${from.nodeid} has sent a message of ${bytes.length} bytes ` +
      `to group ${group} in an unknown format. Such messages are ignored. ` +
      'Give each application its own group name, and run the same version everywhere.'
    process.emitWarning(message, { code: 'QUORATE_FOREIGN_MESSAGE' })
  }

  #isSelf({ nodeid, pid }: Member): boolean {
    return nodeid === this.#self.nodeid && pid === this.#self.pid
  }

  #emit(event: TransportEvent | DirectEvent | undefined): void {
    if (event !== undefined && this.#phase !== 'ended') this.#listener.event(event)
  }

  #fail(error: Error): void {
    if (this.#phase === 'ended') return

    // The direct channel is closed first, while the listener can still be told about the lost connections.
    this.#direct?.close()
    this.#stop()

    this.#firstView?.reject(error)
    this.#listener.ended(error)
  }

  #stop(): void {
    this.#phase = 'ended'
    this.#sender.stop()
  }
}

function throwJoinTimeout(): never {
  const hint =
    `No view arrived within ${firstViewTimeoutMs / 1000} s after the join. ` +
    'Check that the ring forms (corosync-cfgtool -s).'
  throw new CorosyncError('CS_ERR_TIMEOUT', 'cpg_join', hint)
}

/**
 * Without a quorum provider, `quorate` stays `null` in every view. We cannot fall back on
 * `quorum_getquorate`, because it would then return true on every node, even in a minority.
 */
function warnOfMissingQuorumProvider(): void {
  const message =
    'corosync.conf has no quorum provider, so no view is ever quorate. ' +
    'Set "provider: corosync_votequorum" in its section "quorum", and restart corosync on all nodes.'
  process.emitWarning(message, { code: 'QUORATE_NO_QUORUM_PROVIDER' })
}

async function closeAndThrow(error: unknown, ...connections: { close(): Promise<void> }[]): Promise<never> {
  await Promise.all(connections.map((connection) => connection.close()))
  throw error
}
