import { CorosyncError } from './errors.ts'
import { within } from './timeouts.ts'

/**
 * The pause between attempts doubles from `firstPauseMs` up to `pauseMsMax`. Each pause is shortened at
 * random, by at most half, so that many processes do not reconnect at the same time.
 */
const firstPauseMs = 100
const pauseMsMax = 5000
/** How long `close` waits for an attempt to which a hung daemon does not respond. */
const closeWaitMs = 2000

interface ReconnectorOptions<Connection> {
  /** Connects, and calls `ended` if the connection closes unexpectedly. */
  connect(ended: (error: Error) => void): Promise<Connection>
  /** Prepares a new connection. `current` already returns it. If `resume` fails, the connection is closed. */
  resume(connection: Connection): Promise<void>
  /**
   * Called when a connection has closed or an attempt has failed. Repeated errors of `connect` are reported
   * once.
   */
  down(error: Error): void
  /** Called when a lost connection has been replaced and `resume` has finished. */
  up(): void
}

/** Keeps one connection open until `close`. If it closes, a new one is made after a pause. */
export class Reconnector<Connection extends { close(): Promise<void> }> {
  readonly #options: ReconnectorOptions<Connection>
  #current: Connection | undefined
  /** The latest attempt to reconnect, or the closing of a connection that has ended. */
  #work: Promise<void> = Promise.resolve()
  #attempting = false
  #timer: NodeJS.Timeout | undefined
  #pauseMs = firstPauseMs
  #lastFailure = ''
  #closing: Promise<void> | undefined

  constructor(options: ReconnectorOptions<Connection>) {
    this.#options = options
  }

  get current(): Connection | undefined {
    return this.#current
  }

  get closed(): boolean {
    return this.#closing !== undefined
  }

  /** Makes the first connection. If `connect` or `resume` fails, throws the error and does not try again. */
  async open(): Promise<void> {
    await this.#connect()
    if (this.#current === undefined) this.#retryLater()
  }

  /**
   * Closes the connection within a few seconds. Call it only after `open` has finished. A second call waits,
   * too.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    clearTimeout(this.#timer)
    await within(closeWaitMs, this.#work, () => undefined)
    await this.#current?.close()
  }

  #ended(error: Error): void {
    const connection = this.#current
    if (connection === undefined) return
    this.#current = undefined
    if (!this.closed) this.#down(error)
    // During an attempt, `#connect` closes the connection, and its caller tries again.
    if (this.#attempting) return
    this.#work = connection.close()
    if (!this.closed) this.#retryLater()
  }

  #retryLater(): void {
    const pauseMs = (this.#pauseMs * (1 + Math.random())) / 2
    this.#pauseMs = Math.min(2 * this.#pauseMs, pauseMsMax)
    this.#timer = setTimeout(() => {
      this.#work = this.#work.then(() => this.#reconnect())
    }, pauseMs)
  }

  async #reconnect(): Promise<void> {
    if (this.closed) return
    try {
      await this.#connect()
      if (this.#current !== undefined) {
        this.#pauseMs = firstPauseMs
        this.#options.up()
      }
    } catch (error) {
      if (!this.closed) this.#down(error as Error)
    }
    if (this.#current === undefined && !this.closed) this.#retryLater()
  }

  /**
   * Makes a connection. Leaves `#current` undefined if the connection ends during `resume`, or `close` is
   * called.
   */
  async #connect(): Promise<void> {
    this.#attempting = true
    let connection: Connection | undefined
    let isReady = false
    try {
      connection = await this.#options.connect((error) => this.#ended(error))
      this.#current = connection
      // `resume` may already tell its user of the connection. So its failure is news, whatever was reported
      // before.
      this.#lastFailure = ''
      if (!this.closed) await this.#options.resume(connection)
      isReady = this.#current !== undefined && !this.closed
    } finally {
      this.#attempting = false
      if (!isReady) {
        this.#current = undefined
        await connection?.close()
      }
    }
  }

  #down(error: Error): void {
    const failure = error instanceof CorosyncError ? error.code : error.message
    if (failure === this.#lastFailure) return
    this.#lastFailure = failure
    this.#options.down(error)
  }
}
