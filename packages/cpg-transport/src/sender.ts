// The sending half of a membership (membership.ts). `SendQueue` decides what to send next, and `Sender`
// decides when: it flushes the queue after new messages and deliveries, retries while Corosync has no room,
// and reports when a full queue has drained.

import { randomInt } from 'node:crypto'
import { CorosyncError } from '@quorate/corosync-ffi'
import type { Cpg } from './cpg.ts'
import type { Fragment } from './frames.ts'
import { RetryTimer } from './retry-timer.ts'
import { SendBudget } from './send-budget.ts'
import { SendQueue, type SendQueueLimits } from './send-queue.ts'

export type SenderOptions = Omit<SendQueueLimits, 'atomicBytesMax'>

const messageNumberRange = 2 ** 32

export class Sender {
  readonly #cpg: Cpg
  readonly #queue: SendQueue
  readonly #onDrain: () => void
  readonly #retryTimer = new RetryTimer(() => this.#flush())
  readonly #budget = new SendBudget(() => this.#flush())

  /** Size of the largest message that was rejected since the last drain, or `undefined` if none was. */
  #largestRejectedBytes: number | undefined

  #isFlushScheduled = false
  #isStopped = false

  /** @param onDrain called when the queue has room again after `send` returned false */
  constructor(cpg: Cpg, options: SenderOptions, onDrain: () => void) {
    this.#cpg = cpg
    this.#onDrain = onDrain

    const { atomicBytesMax } = cpg
    const packBytesMax = Math.min(options.packBytesMax, atomicBytesMax)
    const limits = { ...options, atomicBytesMax, packBytesMax }

    // Start at a random message number, because receivers may remember one from an earlier membership with
    // the same pid.
    const firstNumber = randomInt(messageNumberRange)
    this.#queue = new SendQueue((buffers) => this.multicast(buffers), limits, firstNumber)
  }

  get hasQueuedMessages(): boolean {
    return !this.#queue.empty
  }

  /** Sends or queues a message. Returns false if the queue is full. */
  send(bytes: Uint8Array): boolean {
    const wasAccepted = this.#queue.send(bytes)
    if (!wasAccepted) this.#largestRejectedBytes = Math.max(this.#largestRejectedBytes ?? 0, bytes.length)

    this.scheduleFlush()
    return wasAccepted
  }

  /** Sends one frame immediately, bypassing the queue. Returns false if nothing was sent. */
  multicast(buffers: readonly Uint8Array[]): boolean {
    if (!this.#cpg.open) return false

    const isWithinBudget = this.#budget.trySpend()
    if (!isWithinBudget) return false

    try {
      return this.#cpg.mcast(buffers)
    } catch (error) {
      // A dead daemon is not an error here, because the dispatch loop will notice it and end the membership.
      if (error instanceof CorosyncError && error.code === 'CS_ERR_LIBRARY') return false
      throw error
    }
  }

  /** Flushes the queue in a microtask, so that all the messages queued until then can be sent together. */
  scheduleFlush(): void {
    if (!this.#queue.needsFlush || this.#isFlushScheduled) return

    this.#isFlushScheduled = true
    queueMicrotask(() => {
      this.#isFlushScheduled = false
      this.#flush()
    })
  }

  /** Call this for every incoming CPG message. See `SendBudget.recordDelivery`. */
  recordDelivery(): void {
    this.#budget.recordDelivery()
  }

  /** Call this when one of our own fragments comes back, which may unblock the messages behind it. */
  handleOwnFragment(fragment: Fragment, completesMessage: boolean): void {
    this.#queue.handleOwnFragment(fragment, completesMessage)
    this.#flush()
  }

  /** Call this after each view, to resend a fragmented message that the view interrupted. */
  handleView(): void {
    this.#queue.handleView()
    if (this.#queue.needsFlush) this.#retryTimer.start()
  }

  /** Stops flushing in the background. */
  stop(): void {
    this.#isStopped = true
    this.#retryTimer.stop()
  }

  #flush(): void {
    if (this.#isStopped) return

    this.#queue.flush()
    if (this.#queue.needsFlush) {
      this.#retryTimer.start()
    } else {
      this.#retryTimer.stop()
    }

    if (this.#largestRejectedBytes !== undefined && this.#queue.hasRoomFor(this.#largestRejectedBytes)) {
      this.#largestRejectedBytes = undefined
      this.#onDrain()
    }
  }
}
