// Keeps a connection to the Corosync daemon alive across restarts of the daemon. When the connection is lost,
// a `Reconnector` reports the outage and retries with exponential backoff until it succeeds or is closed.

import { CorosyncError } from './errors.ts'
import { within } from './timeouts.ts'

const initialBackoffMs = 100
const backoffMsMax = 5000

/** How long `close` waits for a connection attempt that is stuck on a hung daemon. */
const closeTimeoutMs = 2000

interface ReconnectorOptions<Connection> {
  /** Opens a connection, which must call `ended` if it later closes unexpectedly. */
  connect(ended: (error: Error) => void): Promise<Connection>

  /** Sets up a new connection, which is already `current`. If this fails, the connection is closed. */
  resume(connection: Connection): Promise<void>

  /** Called when the connection is lost or an attempt fails, unless `connect` repeats the last error. */
  down(error: Error): void

  /** Called when a lost connection has been replaced and `resume` has finished. */
  up(): void
}

export class Reconnector<Connection extends { close(): Promise<void> }> {
  readonly #options: ReconnectorOptions<Connection>
  #current: Connection | undefined
  #closing: Promise<void> | undefined

  #isConnecting = false
  #retryTimer: NodeJS.Timeout | undefined
  #backoffMs = initialBackoffMs

  /** The latest background task, which either closes a lost connection or attempts to reconnect. */
  #backgroundTask: Promise<void> = Promise.resolve()

  /** Code or message of the last error passed to `down`, used to suppress duplicates. */
  #lastReportedFailure = ''

  constructor(options: ReconnectorOptions<Connection>) {
    this.#options = options
  }

  /** The connection, or `undefined` during an outage. */
  get current(): Connection | undefined {
    return this.#current
  }

  /** True as soon as `close` has been called. */
  get closed(): boolean {
    return this.#closing !== undefined
  }

  /** Makes the first connection. If `connect` or `resume` fails, this throws instead of retrying. */
  async open(): Promise<void> {
    await this.#connect()

    // The connection may have been lost again while `resume` was running.
    if (this.#current === undefined) this.#scheduleReconnect()
  }

  /**
   * Stops reconnecting, and closes the connection within a few seconds. It must not be called until `open`
   * has finished. Repeated calls return the same promise.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    clearTimeout(this.#retryTimer)
    await within(closeTimeoutMs, this.#backgroundTask, () => undefined)
    await this.#current?.close()
  }

  #handleConnectionLoss(error: Error): void {
    const connection = this.#current
    if (connection === undefined) return

    this.#current = undefined
    this.#reportFailure(error)

    // If an attempt is in progress, `#connect` closes the connection and its caller schedules the retry.
    if (this.#isConnecting) return

    this.#backgroundTask = connection.close()
    if (!this.closed) this.#scheduleReconnect()
  }

  #scheduleReconnect(): void {
    // Wait for 50% to 100% of the backoff, so that the daemon's clients do not all reconnect together.
    const jitter = (1 + Math.random()) / 2
    const delayMs = this.#backoffMs * jitter
    this.#backoffMs = Math.min(2 * this.#backoffMs, backoffMsMax)

    this.#retryTimer = setTimeout(() => {
      this.#backgroundTask = this.#backgroundTask.then(() => this.#reconnect())
    }, delayMs)
  }

  async #reconnect(): Promise<void> {
    if (this.closed) return

    try {
      await this.#connect()
      if (this.#current !== undefined) {
        this.#backoffMs = initialBackoffMs
        this.#options.up()
      }
    } catch (error) {
      this.#reportFailure(error as Error)
    }

    if (this.#current === undefined && !this.closed) this.#scheduleReconnect()
  }

  /**
   * Makes one connection attempt. Even without an error, `#current` ends up `undefined` if the connection is
   * lost during `resume`, or if `close` is called in the meantime.
   */
  async #connect(): Promise<void> {
    this.#isConnecting = true
    let connection: Connection | undefined
    let isReady = false

    try {
      connection = await this.#options.connect((error) => this.#handleConnectionLoss(error))
      this.#current = connection

      // `resume` may tell the application about the new connection, so the next failure must be reported even
      // if it is the same as the last one.
      this.#lastReportedFailure = ''

      if (!this.closed) await this.#options.resume(connection)
      isReady = this.#current !== undefined && !this.closed
    } finally {
      this.#isConnecting = false
      if (!isReady) {
        this.#current = undefined
        await connection?.close()
      }
    }
  }

  #reportFailure(error: Error): void {
    if (this.closed) return

    const failure = error instanceof CorosyncError ? error.code : error.message
    if (failure === this.#lastReportedFailure) return

    this.#lastReportedFailure = failure
    this.#options.down(error)
  }
}
