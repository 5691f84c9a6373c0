// Models the timing of Corosync's ring, through which the nodes exchange messages. A token circulates among
// the nodes, and messages are delivered once per rotation. When a host falls silent, the ring stalls until
// Corosync has excluded it. During a stall nothing is delivered, and the nodes are not notified.

import { MemoryNetwork } from '@quorate/core'
import type { EventLoop } from './event-loop.ts'

const rotationMs = 1

export class Ring {
  readonly network: MemoryNetwork
  readonly #loop: EventLoop
  #stalledUntilMs = 0

  constructor(loop: EventLoop, nodes: readonly number[]) {
    this.#loop = loop
    this.network = new MemoryNetwork({ nodes, schedule: (rotate) => this.#scheduleRotation(rotate) })
  }

  /** Stalls the ring, and resolves after `ms`. */
  stall(ms: number): Promise<void> {
    // Stall for one extra rotation, so that the caller can change the membership before delivery resumes.
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, this.#loop.monotonicMs() + ms + rotationMs)
    return this.#loop.advance(ms)
  }

  #scheduleRotation(rotate: () => void): void {
    const remainingStallMs = this.#stalledUntilMs - this.#loop.monotonicMs()

    this.#loop.setTimer(Math.max(rotationMs, remainingStallMs), () => {
      // A stall may have started, or been extended, in the meantime.
      if (this.#loop.monotonicMs() < this.#stalledUntilMs) {
        this.#scheduleRotation(rotate)
      } else {
        rotate()
      }
    })
  }
}
