// Holds back the transport's events while the loop is paused, resumes the loop, and then delivers the events
// in order (R7.8). To the protocol, a pause therefore looks as if the process was not scheduled for a while.

import { Fifo } from '../../fifo.ts'
import type { DirectEvent, TransportEvent } from '../../ports/transport.ts'

type Event = TransportEvent | DirectEvent

interface InboxOptions {
  loop(): { readonly isPaused: boolean; resume(): void }
  handle(event: Event): void

  /** Returns how much memory the held events may use. */
  bytesMax(): number
}

interface HeldTask {
  readonly run: () => void
  readonly bytes: number
}

/** Estimated memory that a held event uses in addition to its message. */
const overheadBytes = 1024

export class Inbox {
  readonly #options: InboxOptions
  readonly #heldTasks = new Fifo<HeldTask>()
  #heldBytes = 0
  #heldDownEvents = 0
  #isResumeScheduled = false

  constructor(options: InboxOptions) {
    this.#options = options
  }

  /**
   * True if the loop has yet to learn that its connection was lost. Whatever it sends until then is meant for
   * the old connection, and must not go out on a new one.
   */
  get holdsDownEvent(): boolean {
    return this.#heldDownEvents > 0
  }

  receive(event: Event): void {
    if (this.#canDeliverNow) {
      this.#options.handle(event)
    } else {
      this.#holdEvent(event)
    }
  }

  /** Calls `run` once the loop has handled all earlier events. */
  afterEvents(run: () => void): void {
    if (this.#canDeliverNow) {
      run()
    } else {
      this.#hold({ run, bytes: overheadBytes })
    }
  }

  /** Resumes the paused loop after the rest of the process has had a chance to run. */
  resumeLater(): void {
    if (this.#isResumeScheduled) return
    this.#isResumeScheduled = true

    // A single immediate could run before timers that are due, such as the watchdog's.
    setImmediate(() => {
      setImmediate(() => {
        this.#isResumeScheduled = false
        this.#resume()
      })
    })
  }

  get #canDeliverNow(): boolean {
    return this.#heldTasks.length === 0 && !this.#options.loop().isPaused
  }

  #holdEvent(event: Event): void {
    if (event.type === 'down') this.#heldDownEvents += 1

    const run = (): void => {
      if (event.type === 'down') this.#heldDownEvents -= 1
      this.#options.handle(event)
    }

    const messageBytes = 'bytes' in event ? event.bytes.length : 0
    this.#hold({ run, bytes: overheadBytes + messageBytes })
  }

  #hold(task: HeldTask): void {
    this.#heldTasks.push(task)
    this.#heldBytes += task.bytes

    // The only way to stop the transport from delivering more is to block, so a full inbox cuts the pause
    // short and processes its backlog synchronously (invariant I8).
    while (this.#heldBytes > this.#options.bytesMax()) this.#resume()
  }

  /** Resumes the loop, and delivers held events until none are left or it pauses again. */
  #resume(): void {
    const { loop } = this.#options
    loop().resume()

    while (!loop().isPaused) {
      const task = this.#heldTasks.shift()
      if (task === undefined) return

      this.#heldBytes -= task.bytes
      task.run()
    }
  }
}
