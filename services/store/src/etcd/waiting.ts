// Helpers for calls that wait for several things: for requests, for changes of keys, and for their end.

import type { RpcCall } from '@quorate/server/internal'

/**
 * Wakes a call that waits, once, and in its client's turn. If it does not wait at present, its next wait ends
 * immediately.
 */
export class Wakeup {
  readonly #call: Pick<RpcCall, 'inTurn'>
  readonly #signal: AbortSignal
  #hasRung = false
  #wake: (() => void) | null = null

  /** @throws the errors of `call.hold` */
  constructor(call: Pick<RpcCall, 'hold' | 'inTurn'>) {
    this.#call = call
    this.#signal = call.hold()
    this.#signal.addEventListener('abort', this.ring, { once: true })
  }

  readonly ring = (): void => {
    const wake = this.#wake
    this.#hasRung = true
    this.#wake = null
    if (wake !== null) void this.#call.inTurn(wake)
  }

  /** @throws the reason of the call's signal, once it has fired */
  async wait(): Promise<void> {
    if (!this.#hasRung && !this.#signal.aborted) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
    this.#hasRung = false
    this.#signal.throwIfAborted()
  }
}

/** Reads the requests of a stream in the background, and rings when there is one, or when they have ended. */
export class Reader<Request> {
  readonly #requests: AsyncIterator<Request>
  readonly #wakeup: Wakeup
  readonly #aheadMax: number
  readonly #ready: Request[] = []
  #status: 'paused' | 'reading' | 'ended' | { readonly error: unknown } = 'paused'

  /** @param aheadMax how many requests it keeps. They do not count in the node's memory for calls */
  constructor(requests: AsyncIterable<Request>, wakeup: Wakeup, aheadMax: number) {
    this.#aheadMax = aheadMax
    this.#requests = requests[Symbol.asyncIterator]()
    this.#wakeup = wakeup
  }

  get isOver(): boolean {
    return this.#status === 'ended' && this.#ready.length === 0
  }

  /**
   * Returns the next request; `undefined` if none has arrived.
   *
   * @throws the error of a request that is not valid
   */
  take(): Request | undefined {
    if (typeof this.#status === 'object') throw this.#status.error
    const request = this.#ready.shift()
    if (this.#status === 'paused') void this.#read()
    return request
  }

  async #read(): Promise<void> {
    this.#status = 'reading'
    try {
      while (this.#status === 'reading') {
        const { done, value } = await this.#requests.next()
        if (done) this.#status = 'ended'
        else if (this.#ready.push(value) >= this.#aheadMax) this.#status = 'paused'
        this.#wakeup.ring()
      }
    } catch (error) {
      this.#status = { error }
      this.#wakeup.ring()
    }
  }
}
