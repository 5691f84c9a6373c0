// Lets a long-running call wait for several things at the same time: new requests, changes to keys, and its
// own cancellation. Every source notifies the same `Wakeup`, and the call polls them to see what happened.

import type { RpcCall } from '@quorate/server/internal'

/**
 * A wake-up signal for a single waiter. A notification that arrives while the call is busy is not lost, but
 * makes the next `wait` return immediately. Several notifications count as one.
 */
export class Wakeup {
  readonly #call: Pick<RpcCall, 'schedule'>
  readonly #signal: AbortSignal
  #isNotified = false

  /** Resolves the pending `wait`; `null` while the call is not waiting. */
  #resume: (() => void) | null = null

  /** Registers the call as one of its client's streams, and throws if `call.hold` denies that. */
  constructor(call: Pick<RpcCall, 'hold' | 'schedule'>) {
    this.#call = call
    this.#signal = call.hold()
    this.#signal.addEventListener('abort', this.notify, { once: true })
  }

  readonly notify = (): void => {
    const resume = this.#resume
    this.#isNotified = true
    this.#resume = null

    // Resume through the server's scheduler, which shares the node's time fairly between clients.
    if (resume !== null) void this.#call.schedule(resume)
  }

  /** @throws the abort reason if the call was cancelled */
  async wait(): Promise<void> {
    if (!this.#isNotified && !this.#signal.aborted) {
      await new Promise<void>((resolve) => {
        this.#resume = resolve
      })
    }

    this.#isNotified = false
    this.#signal.throwIfAborted()
  }
}

/**
 * Reads a stream's requests into a small buffer in the background, starting with the first `poll`. It
 * notifies the `Wakeup` of each request, and when the stream ends or fails.
 */
export class RequestReader<Request> {
  readonly #requests: AsyncIterator<Request>
  readonly #wakeup: Wakeup
  readonly #bufferedMax: number
  readonly #buffer: Request[] = []
  #status: 'paused' | 'reading' | 'ended' | 'failed' = 'paused'
  #error: unknown

  /** @param bufferedMax keep this low, because buffered requests do not count toward the memory limit */
  constructor(requests: AsyncIterable<Request>, wakeup: Wakeup, bufferedMax: number) {
    this.#requests = requests[Symbol.asyncIterator]()
    this.#wakeup = wakeup
    this.#bufferedMax = bufferedMax
  }

  /** True once the stream has ended and `poll` has returned all its requests. */
  get isExhausted(): boolean {
    return this.#status === 'ended' && this.#buffer.length === 0
  }

  /**
   * Removes and returns the next request, or returns `undefined` if none has arrived.
   *
   * @throws the error of the stream, for example after an invalid request
   */
  poll(): Request | undefined {
    if (this.#status === 'failed') throw this.#error

    const request = this.#buffer.shift()
    if (this.#status === 'paused') void this.#fillBuffer()
    return request
  }

  async #fillBuffer(): Promise<void> {
    this.#status = 'reading'

    try {
      while (this.#status === 'reading') {
        const { done, value } = await this.#requests.next()
        if (done) {
          this.#status = 'ended'
        } else {
          this.#buffer.push(value)
          if (this.#buffer.length >= this.#bufferedMax) this.#status = 'paused'
        }
        this.#wakeup.notify()
      }
    } catch (error) {
      this.#status = 'failed'
      this.#error = error
      this.#wakeup.notify()
    }
  }
}
