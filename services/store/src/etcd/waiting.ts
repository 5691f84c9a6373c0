// Helpers for calls that wait for several things: for requests, for changes of keys, and for their end.

import type { KeyValueStore } from '../server/key-value-store.ts'
import type { KeyEvent, WatchOptions } from '../server/watches.ts'

/** Wakes a call that waits. If it does not wait at present, its next wait ends immediately. */
export class Wakeup {
  readonly #signal: AbortSignal
  #hasRung = false
  #wake: (() => void) | null = null

  constructor(signal: AbortSignal) {
    this.#signal = signal
    signal.addEventListener('abort', this.ring, { once: true })
  }

  readonly ring = (): void => {
    this.#hasRung = true
    this.#wake?.()
  }

  /** @throws the signal's reason, once it has fired */
  async wait(): Promise<void> {
    if (!this.#hasRung && !this.#signal.aborted)
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    this.#hasRung = false
    this.#signal.throwIfAborted()
  }

  close(): void {
    this.#signal.removeEventListener('abort', this.ring)
  }
}

/** Reads the requests of a stream in the background, and rings when there is one, or when they have ended. */
export class Reader<Request> {
  readonly #requests: AsyncIterator<Request>
  readonly #wakeup: Wakeup
  readonly #aheadMax: number
  readonly #ready: Request[] = []
  #status: 'paused' | 'reading' | 'ended' | { readonly error: unknown } = 'paused'

  /** @param aheadMax how many requests it keeps. They do not count in the node's backlog */
  constructor(requests: AsyncIterable<Request>, wakeup: Wakeup, aheadMax: number) {
    this.#aheadMax = aheadMax
    this.#requests = requests[Symbol.asyncIterator]()
    this.#wakeup = wakeup
  }

  get isOver(): boolean {
    return this.#status === 'ended' && this.#ready.length === 0
  }

  /** Returns the next request; `undefined` if none has arrived. @throws the error of a request that is not valid */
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

/** Yields the changes of some keys. Returns if a compaction has overtaken it, so read them again. @throws the signal's reason */
export async function* follow(
  { watches }: KeyValueStore,
  options: Omit<WatchOptions, 'wake'>,
  signal: AbortSignal,
): AsyncGenerator<KeyEvent, void> {
  const wakeup = new Wakeup(signal)
  const watch = watches.open({ ...options, wake: wakeup.ring })
  try {
    for (;;) {
      const news = watch.next()
      if (news?.type === 'compacted') return
      if (news === null) await wakeup.wait()
      else yield* news.events
    }
  } finally {
    watch.close()
    wakeup.close()
  }
}
