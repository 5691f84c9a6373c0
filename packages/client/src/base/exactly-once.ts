// Sends a command so that the group applies it only once, although the client repeats it until a node responds. Each
// command gets a client id with its next sequence number, and a deadline in cluster time (R10.12 of docs/protocol.md).

import type { CallRequest } from './calls.ts'
import { rejectField } from './encode.ts'
import { errorOf, failureOf, hasResult, resultOf, ServiceError } from './errors.ts'
import type { NodeResponse, Request } from './node.ts'
import type { Nodes, RetryOptions } from './nodes.ts'
import { randomId } from './random-id.ts'

export interface OnceOptions {
  /** Aborts the attempts. The call then throws the signal's reason, and the command may still be applied. */
  readonly signal?: AbortSignal | undefined
  /**
   * Names the command, in 1 to 255 ASCII characters without spaces. A later call with this key gets the first outcome,
   * even in another process, for as long as the group remembers the key: by default for an hour. Default: a sequence
   * number, which protects only the attempts of this call.
   */
  readonly idempotencyKey?: string | undefined
}

/**
 * Range of the time from a call to its deadline, in milliseconds. Each node is asked at least once, even by an impatient
 * client. The upper limit keeps the ids of very patient clients from filling their share of the group's memory.
 */
const commandTtlMs = { least: 10_000, most: 600_000 }

/** Deadlines are rounded up to this step. An id then rarely moves in each replica's index of expiries. */
const deadlineStepMs = 1_000

/** A reading of the cluster time is used for this long, in milliseconds. */
const readingMs = 60_000

const timeRequest: Request = { method: 'POST', path: '/queries/admin/time', body: '', call: {}, stays: true }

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
  /** Cluster time minus `performance.now()`. A wrong value is safe: the group then only rejects the command. */
  #aheadMs = 0
  #readAtMs = Number.NEGATIVE_INFINITY

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /**
   * Sends a command until a response says what became of it.
   *
   * @param isIdempotent true if the command does no harm when it is applied twice. It then gets no number or key
   * @throws {ServiceError} `unavailable`: no node could respond; or a node has rejected the request, and the group may
   * have applied an earlier copy. The outcome is then `unknown`
   */
  async submit(request: CallRequest, options: OnceOptions, isIdempotent: boolean): Promise<NodeResponse> {
    const nodes = this.#nodes
    const { signal, idempotencyKey } = options
    const retry = { signal, untilMs: performance.now() + (request.call.holdMs ?? 0) + nodes.deadlineMs }
    let mayHaveApplied = false
    request.stays = true
    request.onNoResponse = () => {
      mayHaveApplied = true
    }
    if (isIdempotent) return settle(await nodes.ask(request, retry), mayHaveApplied)
    if (idempotencyKey !== undefined) {
      request.call.key = checkKey(idempotencyKey)
      // An earlier call may have sent this key. So only the group can tell that the command was not applied.
      return settle(await nodes.ask(request, retry).catch(rethrowAs('unknown')), true)
    }
    for (let isFirst = true; ; isFirst = false) {
      if (performance.now() - this.#readAtMs > readingMs) await this.#readTime(retry)
      const slot = this.#number(request, retry.untilMs)
      const response = await nodes.ask(request, retry)
      // The slot of an abandoned call is never used again. Its next number could stop that call between two commands.
      this.#freeSlots.push(slot)
      if (!isFirst || !isLateAndUnapplied(response, mayHaveApplied)) return settle(response, mayHaveApplied)
      // Cluster time has moved otherwise than this host's clock, for example while the host was suspended.
      this.#readAtMs = Number.NEGATIVE_INFINITY
      mayHaveApplied = false
    }
  }

  #number({ call }: CallRequest, untilMs: number): Slot {
    const slot = this.#freeSlots.pop() ?? { id: randomId(), sequence: 0 }
    const nowMs = performance.now()
    const leftMs = Math.max(untilMs - nowMs, (call.holdMs ?? 0) + commandTtlMs.least)
    call.client = slot.id
    call.sequence = ++slot.sequence
    const deadline = nowMs + this.#aheadMs + Math.min(leftMs, commandTtlMs.most)
    call.deadline = deadlineStepMs * Math.ceil(deadline / deadlineStepMs)
    return slot
  }

  async #readTime(retry: RetryOptions): Promise<void> {
    const response = await this.#nodes.ask(timeRequest, retry).catch(rethrowAs('unapplied'))
    const { nowMs } = resultOf<{ readonly result: { readonly nowMs: number } }>(response).result
    this.#readAtMs = performance.now()
    this.#aheadMs = nowMs - this.#readAtMs
  }
}

const checkKey = (key: string): string =>
  typeof key === 'string' && /^[!-~]{1,255}$/.test(key)
    ? key
    : rejectField('idempotencyKey', 'have 1 to 255 ASCII characters without spaces', key)

/** @param mayHaveApplied whether a node may have received an earlier copy of the request */
function isLateAndUnapplied(response: NodeResponse, mayHaveApplied: boolean): boolean {
  const failure = failureOf(response)
  const isLate = response.status === 410 && failure?.code === 'command-expired' && !failure['hasSubmitted']
  return isLate && (!mayHaveApplied || failure['outcome'] === 'unapplied')
}

/** A rejection without an outcome, such as `unauthorized`, says nothing about earlier copies. */
function settle(response: NodeResponse, mayHaveApplied: boolean): NodeResponse {
  if (mayHaveApplied && !hasResult(response) && failureOf(response)?.['outcome'] === undefined)
    throw errorOf(response, true)
  return response
}

const rethrowAs =
  (outcome: ServiceError['outcome']) =>
  (error: unknown): never => {
    if (!(error instanceof ServiceError)) throw error
    throw new ServiceError(error.code, error.message, { outcome, cause: error.cause })
  }
