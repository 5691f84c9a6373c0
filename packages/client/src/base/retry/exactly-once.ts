// Sends a command so that the group applies it only once, although the client repeats it until a node
// responds. Each command gets a client id with its next sequence number, and a deadline in cluster time
// (R10.12 of docs/protocol).

import { rejectField } from '../encode.ts'
import { resultOf, ServiceError } from '../errors.ts'
import type { Nodes } from '../nodes.ts'
import { randomId } from '../random-id.ts'
import type { Request } from '../request.ts'
import type { FinalResponse, NextRequest, RetryOptions } from './loop.ts'
import { policies } from './policies.ts'

export interface OnceOptions {
  /** Aborts the attempts. The call then throws the signal's reason, and the command may still be applied. */
  readonly signal?: AbortSignal | undefined
  /**
   * Names the command, in 1 to 255 ASCII characters without spaces. A later call with this key gets the first
   * outcome, even in another process, for as long as the group remembers the key: by default for an hour.
   * Default: a sequence number, which protects only the attempts of this call.
   */
  readonly idempotencyKey?: string | undefined
}

/**
 * Range of the time from a call to its deadline, in milliseconds. Each node is asked at least once, even by
 * an impatient client. The upper limit keeps the ids of very patient clients from filling their share of the
 * group's memory.
 */
const commandTtlMs = { least: 10_000, most: 600_000 }

/** Deadlines are rounded up to this step. An id then rarely moves in each replica's index of expiries. */
const deadlineStepMs = 1_000

/** A reading of the cluster time is used for this long, in milliseconds. */
const readingMs = 60_000

/**
 * A reading is also dropped if the host has slept for this long, or if its clock was set. In milliseconds.
 */
const sleepMsMax = 1_000

/**
 * Returns a value that grows by the time for which the host sleeps, because `performance.now()` stops then.
 */
const readSleepMs = (): number => Date.now() - performance.now()

const timeRequest: Request = { method: 'POST', path: '/queries/admin/time', body: '', call: {} }

/** A client id, which has one open command at a time. */
interface Slot {
  readonly id: string
  sequence: number
}

/** The commands of one client. */
export class ExactlyOnce {
  readonly #nodes: Nodes
  /** The last one is used first, so that the group forgets those that the client no longer needs. */
  readonly #freeSlots: Slot[] = []
  /**
   * Cluster time minus `performance.now()`. A wrong value is safe: the group then only rejects the command.
   */
  #aheadMs = 0
  #readAtMs = Number.NEGATIVE_INFINITY
  /** Result of `readSleepMs` before the last reading. */
  #sleepMs = 0

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /** Sends a command until a response says what became of it. @throws {ServiceError} as `Nodes.ask` */
  async submit(
    request: Request,
    options: OnceOptions & Pick<RetryOptions, 'responseTimeoutMs'>,
  ): Promise<FinalResponse> {
    const { signal, responseTimeoutMs, idempotencyKey } = options
    const untilMs = performance.now() + (request.call?.holdMs ?? 0) + this.#nodes.deadlineMs
    if (idempotencyKey !== undefined) {
      const keyed = { ...request, call: { ...request.call, key: checkKey(idempotencyKey) } }
      return this.#nodes.ask(keyed, { signal, responseTimeoutMs })
    }
    const slot = this.#freeSlots.pop() ?? { id: randomId(), sequence: 0 }
    const number = async (): Promise<Request> => {
      if (this.#needsTime) await this.#readTime({ signal, untilMs })
      return this.#number(request, slot, untilMs)
    }
    let numbered: Promise<Request> | undefined
    const next: NextRequest = (previous) => {
      if (previous?.correction) {
        // Cluster time has moved otherwise than both clocks of this host, as when a virtual machine is paused
        // (C4.5).
        this.#readAtMs = Number.NEGATIVE_INFINITY
        numbered = undefined
      }
      numbered ??= number()
      return numbered
    }
    const response = await this.#nodes.ask(next, { signal, responseTimeoutMs, untilMs }, policies.numbered)
    // The slot of an abandoned call is never used again: its command could still run after a later one
    // (R10.12).
    this.#freeSlots.push(slot)
    return response
  }

  /**
   * A sleep must be noticed before the command is sent. The connection is probably lost, so the first attempt
   * would leave the command in doubt. It could then get no new number and deadline.
   */
  get #needsTime(): boolean {
    const hasSlept = Math.abs(readSleepMs() - this.#sleepMs) > sleepMsMax
    return hasSlept || performance.now() - this.#readAtMs > readingMs
  }

  /** The command stays valid for as long as a stall can make the client repeat it. */
  #number(request: Request, slot: Slot, untilMs: number): Request {
    const nowMs = performance.now()
    const leftMs = Math.max(
      untilMs + this.#nodes.extensionMs - nowMs,
      (request.call?.holdMs ?? 0) + commandTtlMs.least,
    )
    const deadline =
      deadlineStepMs *
      Math.ceil((nowMs + this.#aheadMs + Math.min(leftMs, commandTtlMs.most)) / deadlineStepMs)
    // V8 needs microseconds to add properties after a spread, but not before it.
    return { ...request, call: { client: slot.id, sequence: ++slot.sequence, deadline, ...request.call } }
  }

  async #readTime(options: RetryOptions): Promise<void> {
    const sleepMs = readSleepMs()
    try {
      const { nowMs } = resultOf<{ result: { nowMs: number } }>(
        await this.#nodes.ask(timeRequest, options),
      ).result
      this.#readAtMs = performance.now()
      this.#sleepMs = sleepMs
      this.#aheadMs = nowMs - this.#readAtMs
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error
      // The command has not been sent.
      throw new ServiceError(error.code, error.message, { outcome: 'unapplied', cause: error.cause })
    }
  }
}

const checkKey = (key: string): string =>
  typeof key === 'string' && /^[!-~]{1,255}$/.test(key)
    ? key
    : rejectField('idempotencyKey', 'have 1 to 255 ASCII characters without spaces', key)
