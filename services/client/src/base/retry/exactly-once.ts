// Ensures that the group applies a command only once, however often the client retries it.
//
// Unless the caller supplies an idempotency key, the command is numbered: it gets a client id, that id's next
// sequence number, and a deadline in cluster time (R10.12 in docs/protocol). An id can have only one open
// command, so the client keeps a pool of ids, called slots.

import { throwInvalidField } from '../encode.ts'
import type { Nodes } from '../nodes.ts'
import { randomId } from '../random-id.ts'
import type { Request } from '../request.ts'
import { ClusterClock } from './cluster-clock.ts'
import type { FinalResponse, NextRequest, RetryOptions } from './loop.ts'
import { policies } from './policies.ts'

export interface OnceOptions {
  /** Aborts the attempts. The call then throws the signal's reason, and the command may still be applied. */
  readonly signal?: AbortSignal | undefined

  /**
   * Identifies the command with 1 to 255 ASCII characters, without spaces. A later call with the same key
   * gets the first call's outcome, even in another process, for as long as the group remembers the key (an
   * hour by default). Without a key, a sequence number is used, which covers only the retries of this call.
   */
  readonly idempotencyKey?: string | undefined
}

/** Minimum TTL of a command, because every node is tried at least once even if `deadlineMs` is short. */
const commandTtlMsMin = 10_000

/** Keeps the ids of a client with a very long deadline from filling its share of the group's memory. */
const commandTtlMsMax = 600_000

/** Deadlines are rounded up to this step, so that an id rarely moves in the replicas' expiry index. */
const deadlineStepMs = 1_000

const validKey = /^[!-~]{1,255}$/

/** A client id and the last sequence number that was used with it. */
interface Slot {
  readonly id: string
  sequence: number
}

export class ExactlyOnce {
  readonly #nodes: Nodes
  readonly #clock: ClusterClock

  /** Used as a stack, so that surplus ids stay idle and the group can forget them. */
  readonly #freeSlots: Slot[] = []

  constructor(nodes: Nodes) {
    this.#nodes = nodes
    this.#clock = new ClusterClock(nodes)
  }

  /**
   * Sends a command, and retries it until a node gives a final response.
   *
   * @throws {ServiceError} in the same cases as `Nodes.ask`
   */
  async submit(
    request: Request,
    options: OnceOptions & Pick<RetryOptions, 'responseTimeoutMs'>,
  ): Promise<FinalResponse> {
    const { signal, responseTimeoutMs, idempotencyKey } = options
    const untilMs = performance.now() + (request.call?.holdMs ?? 0) + this.#nodes.deadlineMs

    if (idempotencyKey !== undefined) {
      checkKey(idempotencyKey)
      const keyed = { ...request, call: { ...request.call, key: idempotencyKey } }
      return this.#nodes.ask(keyed, { signal, responseTimeoutMs })
    }

    const slot = this.#freeSlots.pop() ?? { id: randomId(), sequence: 0 }
    let numbered: Promise<Request> | undefined

    const next: NextRequest = (previous) => {
      // C4.5: the command expired without being applied, and needs a new number. Cluster time has diverged
      // from both of this host's clocks, as happens when a virtual machine is paused.
      if (previous?.correction) {
        this.#clock.invalidate()
        numbered = undefined
      }

      numbered ??= this.#assignNumber(request, slot, untilMs, signal)
      return numbered
    }
    const response = await this.#nodes.ask(next, { signal, responseTimeoutMs, untilMs }, policies.numbered)

    // If `ask` throws, the slot is deliberately not reused, because the abandoned command could still run
    // after a later one (R10.12).
    this.#freeSlots.push(slot)
    return response
  }

  async #assignNumber(
    request: Request,
    slot: Slot,
    untilMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Request> {
    if (this.#clock.isStale) await this.#clock.sync({ signal, untilMs })

    const deadline = this.#chooseDeadline(request, untilMs)
    slot.sequence += 1

    // The spread comes last because V8 takes microseconds to add properties after one.
    return { ...request, call: { client: slot.id, sequence: slot.sequence, deadline, ...request.call } }
  }

  /** Returns a cluster time that keeps the command valid while the client retries, even during a stall. */
  #chooseDeadline(request: Request, untilMs: number): number {
    const nowMs = performance.now()
    const retryWindowMs = untilMs + this.#nodes.extensionMs - nowMs
    const shortestTtlMs = (request.call?.holdMs ?? 0) + commandTtlMsMin
    const ttlMs = Math.min(Math.max(retryWindowMs, shortestTtlMs), commandTtlMsMax)

    const expiresAtMs = this.#clock.toClusterTime(nowMs) + ttlMs
    return deadlineStepMs * Math.ceil(expiresAtMs / deadlineStepMs)
  }
}

function checkKey(key: string): void {
  if (typeof key !== 'string' || !validKey.test(key)) {
    throwInvalidField('idempotencyKey', 'have 1 to 255 ASCII characters without spaces', key)
  }
}
