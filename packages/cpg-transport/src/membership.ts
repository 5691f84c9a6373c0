// The core of the CPG transport: one process's membership in a group, from the join to the leave. Incoming
// CPG messages arrive at `#deliver`, which splits packs of small messages and reassembles fragmented ones
// (frames.ts), so that the listener receives each message as it was sent. Changes of the group and of the
// ring go through `ViewMerger` and reach the listener as views. Outgoing messages pass through a queue
// (send-queue.ts), and are retried if Corosync cannot take them yet. A membership does not survive the death
// of the daemon, so channel.ts creates a new one when the daemon is back.

import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { markAsUntransferable } from 'node:worker_threads'
import type { Member } from '@quorate/core'
import { type Consumer, type DirectEvent, type TransportEvent, ViewMerger } from '@quorate/core/ports'
import { CorosyncError, type HandleOptions, within } from '@quorate/corosync-ffi'
import { Consumers } from './consumers.ts'
import {
  Cpg,
  type CpgConfchg,
  type CpgHandlers,
  type CpgMessage,
  type CpgTotemConfchg,
  groupChange,
} from './cpg.ts'
import { DirectChannel, readLinkAddresses } from './direct/direct-channel.ts'
import { decodeFrame, encodeAnnouncement, type Fragment, Reassembly } from './frames.ts'
import { Quorum, type QuorumHandlers } from './quorum.ts'
import { SendQueue, type SendQueueLimits } from './send-queue.ts'

/** See `CpgTransportOptions`. */
export interface MembershipOptions extends Omit<SendQueueLimits, 'atomicBytesMax'>, HandleOptions {
  readonly messageBytesMax: number
  /** `undefined` unless the user asked for the direct channel. */
  readonly directPort?: number | undefined
}

interface MembershipListener {
  /** Called when this process has joined as `self`, just before the first view is reported. */
  joined(self: Member): void
  event(event: TransportEvent | DirectEvent): void
  /** Called at most once, if the daemon dies or removes this process from the group. */
  ended(error: Error): void
}

/** How long a join may wait for its first view. Several ring changes in a row can delay it. */
const firstViewTimeoutMs = 30_000
/**
 * How long `close` keeps sending queued messages. A ring change takes less with Corosync's default timeouts.
 */
const flushTimeoutMs = 10_000
const flushPauseMs = 2
/** How long sending may block the event loop in one turn. */
const turnMs = 5
/** Number of CPG messages that may be sent before the `turnMs` timeout starts (see `#isTurnOver`). */
const untimedMax = 32

/**
 * A single membership in a group. It lasts until `close`, unless the daemon dies or removes this process from
 * the group first, in which case the channel creates a new one.
 */
export class Membership {
  readonly #self: Member
  readonly #cpg: Cpg
  readonly #quorum: Quorum
  readonly #queue: SendQueue
  readonly #reassembly: Reassembly
  readonly #listener: MembershipListener
  readonly #views: ViewMerger
  readonly #consumers: Consumers
  #direct: DirectChannel | undefined
  readonly #retry = new RetryTimer(() => this.#flush())
  #phase: 'joining' | 'member' | 'over' = 'joining'
  /** Settles the promise of `join`. */
  #firstView: { resolve(): void; reject(error: Error): void } | undefined
  #flushPending = false
  /** Number of CPG messages sent without reading the clock, at most `untimedMax`. Each delivery resets it. */
  #untimed = 0
  #turnEndMs: number | undefined
  /** Size of the largest message that was rejected since the last `drain`. */
  #rejectedBytes: number | undefined
  #warned = false

  private constructor(
    { cpg, quorum, consumers }: { cpg: Cpg; quorum: Quorum; consumers: Consumers },
    options: MembershipOptions,
    listener: MembershipListener,
  ) {
    this.#cpg = cpg
    this.#quorum = quorum
    this.#listener = listener
    this.#self = cpg.self
    this.#views = new ViewMerger(this.#self)
    this.#consumers = consumers
    this.#reassembly = new Reassembly(options.messageBytesMax)
    const { atomicBytesMax } = cpg
    const packBytesMax = Math.min(options.packBytesMax, atomicBytesMax)
    const limits = { ...options, atomicBytesMax, packBytesMax }

    // Receivers may remember a message number from an earlier membership with the same pid.
    const firstNumber = randomInt(2 ** 32)
    this.#queue = new SendQueue((buffers) => this.#multicast(buffers), limits, firstNumber)
  }

  static async open(options: MembershipOptions, listener: MembershipListener): Promise<Membership> {
    // The daemon reports the current ring only once, possibly before the `Membership` is constructed, so ring
    // changes are buffered until the real handler is in place.
    const rings: CpgTotemConfchg[] = []
    const handlers: CpgHandlers & QuorumHandlers = { totemConfchg: (change) => rings.push(change) }
    const consumers = await Consumers.open()
    const cpg = await Cpg.open(handlers, options).catch((error) => closeAndThrow(error, consumers))
    const quorum = await Quorum.open(handlers, options).catch((error) => closeAndThrow(error, cpg, consumers))
    if (quorum.type === 'free') warnOfNoQuorum()
    const membership = new Membership({ cpg, quorum, consumers }, options, listener)
    await membership.#openDirect(options)
    handlers.totemConfchg = (change) => membership.#view(membership.#views.ringChanged(change))
    rings.forEach(handlers.totemConfchg)
    handlers.confchg = (change) => membership.#confchg(change)
    handlers.quorum = (notification) => membership.#emit(membership.#views.quorumReported(notification))
    handlers.deliver = (message) => membership.#deliver(message)
    handlers.down = (error) => membership.#end(error)
    return membership
  }

  /**
   * Joins `group`, and resolves once the first view has been reported. After a failure, only `close` may be
   * called.
   */
  async join(group: string): Promise<void> {
    const firstView = new Promise<void>((resolve, reject) => {
      this.#firstView = { resolve, reject }
    })
    const joined = Promise.all([this.#quorum.track(), this.#cpg.join(group), firstView])
    try {
      await within(firstViewTimeoutMs, joined, throwNoView)
    } catch (error) {
      // A view that arrives while the handles are being closed must not start a membership.
      this.#phase = 'over'
      throw error
    }
  }

  /** See `Channel.send`. */
  send(bytes: Uint8Array): boolean {
    if (this.#phase !== 'member') return false
    const accepted = this.#queue.send(bytes)
    if (!accepted) this.#rejectedBytes = Math.max(this.#rejectedBytes ?? 0, bytes.length)
    if (this.#queue.needsFlush) this.#flushSoon()
    return accepted
  }

  /** See `Channel.sendTo`. */
  sendTo(member: Member, bytes: Uint8Array): void {
    this.#direct?.sendTo(member, bytes)
  }

  /** See `Channel.consumers`. */
  consumers(): Promise<Consumer[]> {
    return this.#consumers.look()
  }

  /**
   * Sends the queued messages, leaves the group and frees the handles, all within 15 s, even if the daemon
   * hangs.
   */
  async close(): Promise<void> {
    const endMs = performance.now() + flushTimeoutMs
    while (this.#phase === 'member' && !this.#queue.empty && performance.now() < endMs) {
      await sleep(flushPauseMs)
    }
    this.#phase = 'over'
    this.#retry.stop()
    this.#direct?.close()
    await Promise.all([this.#cpg.close(), this.#quorum.close(), this.#consumers.close()])
  }

  async #openDirect({ directPort, messageBytesMax }: MembershipOptions): Promise<void> {
    if (directPort === undefined) return
    this.#direct = new DirectChannel({
      self: this.#self,
      messageBytesMax,
      listener: (event) => this.#emit(event),
      announce: (announcement) => this.#multicast([encodeAnnouncement(announcement)]),
    })
    await this.#direct.listen(readLinkAddresses(this.#self.nodeid), directPort)
  }

  #confchg(change: CpgConfchg): void {
    if (change.members.some((member) => this.#isSelf(member))) {
      this.#view(this.#views.groupChanged(groupChange(change)))
      return
    }
    const hint = 'The daemon has removed this process from the group.'
    this.#end(new CorosyncError('CS_ERR_NOT_EXIST', 'cpg_confchg_fn', hint))
  }

  #isSelf({ nodeid, pid }: Member): boolean {
    return nodeid === this.#self.nodeid && pid === this.#self.pid
  }

  /**
   * Reports a view to the listener. A message never spans two views, because at each view all members drop
   * the fragments of incomplete messages, and the senders start those messages over.
   */
  #view(view: TransportEvent | undefined): void {
    if (view === undefined || this.#phase === 'over') return
    if (this.#phase === 'joining') {
      this.#phase = 'member'
      this.#listener.joined(this.#self)
      this.#firstView?.resolve()
    }
    this.#reassembly.reset()
    if (view.type === 'view') this.#reassembly.forget(view.left)
    this.#emit(view)
    if (view.type === 'view') this.#direct?.viewChanged(view.members)
    this.#queue.viewChanged()
    if (this.#queue.needsFlush) this.#retry.start()
  }

  #deliver(message: CpgMessage): void {
    this.#untimed = 0
    const frame = decodeFrame(message.bytes)
    if (frame === undefined) this.#warnOfForeign(message)
    if (frame?.type === 'whole') this.#emit({ type: 'message', from: message.from, bytes: frame.bytes })
    if (frame?.type === 'pack') {
      // The messages in a pack share one buffer, so transferring one to another thread would empty the
      // others.
      markAsUntransferable(message.bytes.buffer)
      for (const bytes of frame.messages) this.#emit({ type: 'message', from: message.from, bytes })
    }
    if (frame?.type === 'fragment') this.#deliverFragment(message.from, frame)
    if (frame?.type === 'announcement' && this.#phase === 'member') {
      this.#direct?.announced(message.from, frame)
    }
    if (this.#queue.needsFlush) this.#flushSoon()
  }

  /**
   * Warns, only once, that another application or a later version of this transport is using the same group
   * name.
   */
  #warnOfForeign({ group, from, bytes }: CpgMessage): void {
    if (this.#warned) return
    this.#warned = true
    const message =
      `Process ${from.pid} of node ${from.nodeid} has sent a message of ${bytes.length} bytes to group ${group} in an ` +
      'unknown format. Such messages are ignored. Give each application its own group name, and run the same version everywhere.'
    process.emitWarning(message, { code: 'QUORATE_FOREIGN_MESSAGE' })
  }

  #deliverFragment(from: Member, fragment: Fragment): void {
    const bytes = this.#reassembly.add(from, fragment)
    if (bytes !== undefined) this.#emit({ type: 'message', from, bytes })
    if (!this.#isSelf(from)) return
    this.#queue.delivered(fragment, bytes !== undefined)
    this.#flush()
  }

  /**
   * Flushes in a microtask, so that all messages that the running code queues until then are sent together.
   */
  #flushSoon(): void {
    if (this.#flushPending) return
    this.#flushPending = true
    queueMicrotask(() => {
      this.#flushPending = false
      this.#flush()
    })
  }

  #flush(): void {
    if (this.#phase === 'over') return
    this.#queue.flush()
    if (this.#queue.needsFlush) this.#retry.start()
    else this.#retry.stop()
    if (this.#rejectedBytes === undefined || !this.#queue.hasRoomFor(this.#rejectedBytes)) return
    this.#rejectedBytes = undefined
    this.#emit({ type: 'drain' })
  }

  /**
   * Returns false if nothing was sent. A dead daemon is not treated as an error here, because the dispatch
   * loop will notice it and end the membership.
   */
  #multicast(buffers: readonly Uint8Array[]): boolean {
    try {
      return this.#cpg.open && !this.#isTurnOver() && this.#cpg.mcast(buffers)
    } catch (error) {
      if (error instanceof CorosyncError && error.code === 'CS_ERR_LIBRARY') return false
      throw error
    }
  }

  /**
   * Returns whether sending has used up its share of this turn of the event loop. Without this limit, a fast
   * sender would starve everything else in the process, including the delivery of its own messages.
   *
   * The clock is read only after `untimedMax` messages, because timing every turn would cost a tenth of the
   * throughput.
   */
  #isTurnOver(): boolean {
    if (this.#untimed < untimedMax) {
      this.#untimed++
      return false
    }
    if (this.#turnEndMs !== undefined) return performance.now() > this.#turnEndMs
    this.#turnEndMs = performance.now() + turnMs
    setImmediate(() => {
      this.#turnEndMs = undefined
      this.#untimed = 0
      this.#flush()
    })
    return false
  }

  #emit(event: TransportEvent | DirectEvent | undefined): void {
    if (event !== undefined && this.#phase !== 'over') this.#listener.event(event)
  }

  #end(error: Error): void {
    if (this.#phase === 'over') return
    this.#direct?.close()
    this.#phase = 'over'
    this.#retry.stop()
    this.#firstView?.reject(error)
    this.#listener.ended(error)
  }
}

function throwNoView(): never {
  const hint = `No view arrived within ${firstViewTimeoutMs / 1000} s after the join. Check that the ring forms (corosync-cfgtool -s).`
  throw new CorosyncError('CS_ERR_TIMEOUT', 'cpg_join', hint)
}

/**
 * Warns that Corosync has no quorum provider, which leaves `quorate` at `null` in every view. We cannot fall
 * back on `quorum_getquorate`, because without a provider it returns true on every node, even in a minority.
 */
function warnOfNoQuorum(): void {
  const message =
    'corosync.conf has no quorum provider, so no view is ever quorate. Set "provider: corosync_votequorum" in its ' +
    'section "quorum", and restart corosync on all nodes.'
  process.emitWarning(message, { code: 'QUORATE_NO_QUORUM_PROVIDER' })
}

async function closeAndThrow(error: unknown, ...handles: { close(): Promise<void> }[]): Promise<never> {
  await Promise.all(handles.map((handle) => handle.close()))
  throw error
}

const retryPauseMs = 1
const retryPauseMsMax = 20

/**
 * Retries sending with exponential backoff, because Corosync does not signal when it has room again. Each
 * `start` schedules one call of `attempt`, and the delay doubles each time, up to `retryPauseMsMax`, until
 * `stop` resets it.
 */
export class RetryTimer {
  readonly #attempt: () => void
  #timer: NodeJS.Timeout | undefined
  #pauseMs = retryPauseMs

  constructor(attempt: () => void) {
    this.#attempt = attempt
  }

  /** Does nothing if the timer is running. */
  start(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.#pauseMs = Math.min(2 * this.#pauseMs, retryPauseMsMax)
      this.#attempt()
    }, this.#pauseMs)
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#pauseMs = retryPauseMs
  }
}
