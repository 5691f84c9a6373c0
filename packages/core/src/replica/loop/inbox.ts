// Holds the transport's events while the loop pauses, and resumes the loop (R7.8). To the protocol, the pause
// thus looks like a process that was not scheduled for a while.

import { Fifo } from '../../fifo.ts'
import type { DirectEvent, TransportEvent } from '../../ports/transport.ts'

type Event = TransportEvent | DirectEvent

interface InboxOptions {
  loop(): { readonly isPaused: boolean; resume(): void }
  handle(event: Event): void
  bytesMax(): number
}

/** Estimated memory of a held event, without its message. */
const overheadBytes = 1024

export class Inbox {
  readonly #options: InboxOptions
  readonly #held = new Fifo<{ readonly run: () => void; readonly bytes: number }>()
  #bytes = 0
  #downs = 0
  #isScheduled = false

  constructor(options: InboxOptions) {
    this.#options = options
  }

  /**
   * True if the loop has yet to learn that its connection was lost. Its messages must not use the next
   * connection.
   */
  get holdsDown(): boolean {
    return this.#downs > 0
  }

  event(event: Event): void {
    if (this.#isFree) this.#options.handle(event)
    else this.#holdEvent(event)
  }

  /** Calls `run` once the loop has handled all earlier events. */
  afterEvents(run: () => void): void {
    if (this.#isFree) run()
    else this.#hold(run, overheadBytes)
  }

  /** To be called when the loop has paused. */
  resumeLater(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    // A single immediate could run before the timers, such as that of the watchdog.
    setImmediate(() =>
      setImmediate(() => {
        this.#isScheduled = false
        this.#resume()
      }),
    )
  }

  get #isFree(): boolean {
    return this.#held.length === 0 && !this.#options.loop().isPaused
  }

  #holdEvent(event: Event): void {
    if (event.type === 'down') this.#downs += 1
    const run = (): void => {
      if (event.type === 'down') this.#downs -= 1
      this.#options.handle(event)
    }
    this.#hold(run, overheadBytes + ('bytes' in event ? event.bytes.length : 0))
  }

  #hold(run: () => void, bytes: number): void {
    this.#held.push({ run, bytes })
    this.#bytes += bytes
    // Only blocking keeps the transport from delivering more (I8).
    while (this.#bytes > this.#options.bytesMax()) this.#resume()
  }

  #resume(): void {
    const { loop } = this.#options
    loop().resume()
    while (!loop().isPaused) {
      const next = this.#held.shift()
      if (next === undefined) return
      this.#bytes -= next.bytes
      next.run()
    }
  }
}
