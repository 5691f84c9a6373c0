// Requests with delayed responses (long polls). They are resolved when there is news, when their time is over, or when
// the node shuts down.

import { QuorateError } from '@quorate/core'
import { RequestError } from '../errors.ts'
import { type HttpLimits, Quota } from '../overload/limits.ts'
import type { Peer } from './dispatcher.ts'

const atOnce = AbortSignal.abort()

/** Time between checks for a majority. The majority is missing for a moment whenever a node joins or leaves. */
const majorityCheckMs = 50

export class Polls {
  readonly #limits: () => HttpLimits
  readonly #quota: Quota
  readonly #hasMajority: () => boolean
  readonly #open = new Set<AbortController>()
  #hasEnded = false

  constructor(limits: () => HttpLimits, hasMajority: () => boolean) {
    this.#limits = limits
    this.#hasMajority = hasMajority
    this.#quota = new Quota(
      () => limits().pollsPerClientMax,
      (client, most) =>
        new RequestError(
          429,
          'too-many-polls',
          `${most} requests of '${client}' already wait here. Let fewer wait at the same time, or ask another node`,
        ),
    )
  }

  get count(): number {
    return this.#open.size
  }

  /**
   * Delays a response for up to `holdMs`. If this node has no majority after that time, the request waits up to
   * `deadlineMs` longer for a majority. Returns the result of `act`.
   *
   * @param act waits for news, and returns the response. When the signal fires, it must stop waiting
   * @throws {RequestError} `too-many-polls`
   * @throws {QuorateError} this node has lost its majority meanwhile. The outcome of a command is then `unknown`
   */
  async hold<T>(
    peer: Pick<Peer, 'identity' | 'isClosed' | 'onClose'>,
    isCommand: boolean,
    holdMs: number,
    act: (signal: AbortSignal) => T | Promise<T>,
  ): Promise<T> {
    if (holdMs === 0 || this.#hasEnded) return act(atOnce)
    const giveBack = this.#quota.take(peer.identity.name)
    const controller = new AbortController()
    const { signal } = controller
    const end = (): void => controller.abort()
    const latestMs = performance.now() + holdMs + this.#limits().deadlineMs
    const expire = (): void => {
      if (this.#hasMajority() || performance.now() >= latestMs) end()
      else timer = setTimeout(expire, majorityCheckMs)
    }
    let timer = setTimeout(expire, holdMs)
    this.#open.add(controller)
    const stopListening = peer.onClose(end)
    if (peer.isClosed) end()
    try {
      return await act(signal)
    } finally {
      clearTimeout(timer)
      stopListening()
      this.#open.delete(controller)
      giveBack()
      if (signal.aborted) this.#checkMajority(signal.reason, isCommand)
    }
  }

  /**
   * Throws if this node has lost its majority, whatever `act` has returned or thrown. The replica may be starting over
   * with an empty state. `act` may then report that a session or lock does not exist, although the group still has it.
   */
  #checkMajority(reason: unknown, isCommand: boolean): void {
    const isLost = reason instanceof QuorateError
    if (!isLost && this.#hasMajority()) return
    const { code, message } = isLost ? reason : new QuorateError('NoQuorum', 'This node has no majority')
    throw new QuorateError(code, message, { outcome: isCommand ? 'unknown' : 'unapplied' })
  }

  /** Fails all waiting requests with this error. */
  fail(error: QuorateError): void {
    for (const controller of this.#open) controller.abort(error)
  }

  /** Responds to all waiting requests. Later requests are resolved immediately. */
  end(): void {
    this.#hasEnded = true
    for (const controller of this.#open) controller.abort()
  }
}
