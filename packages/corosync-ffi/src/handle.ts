import { checkObject, checkType, lookUp, rejectArgument } from './arguments.ts'
import { CorosyncError, type StatusCode, statusCode, statuses, unwrap } from './errors.ts'
import { cutOffAtExit, finalizeWithin, freeAtWorkerEnd, readDescriptor } from './handle-lifetime.ts'
import type { Argument, Library, NativeFunction } from './library.ts'
import { type Watch, watchReadable, writableCheck } from './poll.ts'

export interface HandleOptions {
  /** Whether events are dispatched when they arrive. If false, call `dispatch`. Default: true. */
  readonly autoDispatch?: boolean
  /**
   * Whether the event loop or another thread waits for events. Default: the event loop, if koffi supports it.
   */
  readonly waitOn?: 'loop' | 'thread' | undefined
}

/** Call this before `createHandle`, so that a wrong option leaves no connection open. */
export function checkHandleOptions(call: string, options: HandleOptions): void {
  checkObject(call, 'options', options)
  const { autoDispatch = true, waitOn = 'loop' } = options
  checkType(call, 'autoDispatch', autoDispatch, 'boolean')
  if (waitOn !== 'loop' && waitOn !== 'thread') rejectArgument(call, 'waitOn must be loop or thread', waitOn)
}

/** Arguments of the constructor of `Handle`. */
export interface OpenedHandle<Receiver> extends HandleOptions {
  readonly library: Library
  /** Prefix of the function names: `cpg` for cpg_dispatch, cpg_fd_get and cpg_finalize. */
  readonly prefix: string
  /** Result of `createHandle`. */
  readonly handle: bigint
  /** Receives the events, through `trampoline`. */
  readonly receiver: Receiver
  /** Called when the daemon has died, but not after `close`. The handle is already freed. */
  readonly onDown: (error: CorosyncError) => void
  /** Status that the library's dispatch returns if it has skipped an event. It does not count as an error. */
  readonly skippedStatus?: StatusCode
}

/** How long dispatching may block the event loop in one turn. */
const turnMs = 5
const eventsPerCheck = 16
const sendsPerCheck = 32

/**
 * An open handle of a client library, with the loop that dispatches its events. Every failure is a
 * `CorosyncError`.
 */
export abstract class Handle<Receiver = unknown> implements AsyncDisposable {
  protected readonly receiver: Receiver
  /** Descriptor that is readable when there are events: cpg_fd_get(3) and similar functions. */
  readonly fd: number
  readonly #options: OpenedHandle<Receiver>
  readonly #dispatchName: string
  readonly #watch: Watch | undefined
  readonly #isWritable: () => boolean
  readonly #cancelFreeing: () => void
  /** Number of messages that may be sent before the next check of the socket. */
  #sendsUntilCheck = 0
  #state: 'open' | 'busy' | 'closed' = 'open'
  #dispatchInProgress: DispatchFlag | undefined
  /** A promise that settles when no other thread uses the handle. */
  #callInFlight: Promise<void> = Promise.resolve()
  #closing: Promise<void> | undefined

  protected constructor(options: OpenedHandle<Receiver>) {
    this.#options = options
    this.receiver = options.receiver
    this.#cancelFreeing = freeAtWorkerEnd(options.library, `${options.prefix}_finalize`, options.handle)
    this.#dispatchName = `${options.prefix}_dispatch`
    this.fd = readDescriptor(options.library, options.prefix, options.handle)
    this.#isWritable = writableCheck(this.fd)
    if (options.autoDispatch ?? true) {
      this.#watch = watchReadable(this.fd, () => this.dispatchWaiting(), options.waitOn)
    }
  }

  /** False after `close` and after the daemon's death. */
  get open(): boolean {
    return this.#state !== 'closed'
  }

  /** A number that the user can store with the handle: cpg_context_get(3) and similar functions. */
  get context(): bigint {
    const context = new BigUint64Array(1)
    this.call(`${this.#options.prefix}_context_get`, context)
    return context[0] as bigint
  }

  set context(value: bigint) {
    const name = `${this.#options.prefix}_context_set`
    if (typeof value !== 'bigint' || value !== BigInt.asUintN(64, value)) {
      rejectArgument(name, 'context must be an unsigned bigint of 64 bits', value)
    }
    this.call(name, value)
  }

  /**
   * True while a `BLOCKING` dispatch runs. Do not wait for a promise then: none settles before the dispatch
   * ends.
   */
  protected get blocking(): boolean {
    return this.#dispatchInProgress === 'BLOCKING'
  }

  /**
   * Calls a function of the library on this thread, with the handle as its first argument. Blocks while the
   * daemon hangs.
   *
   * @throws {CorosyncError} the function's error; `CLOSED`; `CS_ERR_TRY_AGAIN`: another thread is using the
   * handle
   */
  protected call(name: string, ...args: Argument[]): void {
    this.#requireIdle(name)
    this.#options.library.call(name, this.#options.handle, ...args)
  }

  /**
   * Like `call`, for a function that sends a message. Returns false if the message was not sent: the function
   * returned CS_ERR_TRY_AGAIN, another thread uses the handle, or the daemon does not read its socket.
   *
   * For each message, libqb (Corosync's library for such connections) writes a byte to that socket. If a hung
   * daemon leaves no room for the byte, libqb loops for ever. So the socket is checked again after
   * `sendsPerCheck` messages. poll(2) reports a socket as writable only while three quarters of its buffer
   * are free, which is enough for these bytes.
   *
   * @throws {CorosyncError} the function's error; `CLOSED`
   */
  protected send(name: string, ...args: Argument[]): boolean {
    if (this.#state === 'busy') return false
    this.#requireIdle(name)
    if (this.#sendsUntilCheck === 0) {
      if (!this.#isWritable()) return false
      this.#sendsUntilCheck = sendsPerCheck
    }
    this.#sendsUntilCheck--
    const status = this.#options.library.native(name)(this.#options.handle, ...args)
    if (status === statuses.CS_ERR_TRY_AGAIN) return false
    unwrap(status, name)
    return true
  }

  /** Like `call`, on another thread. Events wait meanwhile, since only one thread may use the handle. */
  protected async callOnThread(name: string, ...args: Argument[]): Promise<void> {
    this.#requireIdle(name)
    this.#state = 'busy'
    this.#watch?.stop()
    const { library, handle } = this.#options
    const call = library.callOnThread(name, handle, ...args).finally(() => {
      if (this.#state === 'closed') return
      this.#state = 'open'
      this.#watch?.start()
    })
    this.#callInFlight = call.catch(() => {})
    await cutOffAtExit(call)
  }

  /**
   * Dispatches events now: cpg_dispatch(3) and similar functions. You need this only with
   * `autoDispatch: false`. `ONE` blocks the event loop until an event arrives, and `BLOCKING` until a handler
   * closes this handle. The result is false only if `ONE_NONBLOCKING` found no event.
   *
   * @throws {CorosyncError} `CS_ERR_LIBRARY`: the daemon has died; `CS_ERR_BAD_OPERATION`: called by a
   * handler of this handle; `CLOSED`
   */
  dispatch(flag: DispatchFlag): boolean {
    lookUp(this.#dispatchName, 'flag', flag, dispatchFlags)
    this.#requireIdle(this.#dispatchName)
    if (this.#dispatchInProgress !== undefined) {
      // The libraries remove an event only after its callback has returned.
      const hint =
        'A handler of this connection is still running, and its event would be delivered again. Call dispatch after it has returned.'
      throw new CorosyncError('CS_ERR_BAD_OPERATION', this.#dispatchName, hint)
    }
    const status = this.#dispatchOnce(flag)
    // If a handler has closed the handle, the library may report an unknown handle. That is not a failure.
    if (!this.open) return true
    if (status === statuses.CS_ERR_TRY_AGAIN) return false
    if (status !== statuses.CS_OK) this.#die(status)
    unwrap(status, this.#dispatchName)
    return true
  }

  /**
   * Dispatches waiting events, for a few milliseconds at most. The event loop dispatches the rest later, but
   * not while `callOnThread` runs. So if you use `callOnThread` many times in a row, call this method in
   * between. If the daemon has died, this method calls `onDown` and does not throw.
   */
  protected dispatchWaiting(): void {
    const endMs = performance.now() + turnMs
    do {
      for (let i = 0; i < eventsPerCheck; i++) {
        if (this.#state !== 'open') return
        const status = this.#dispatchOnce('ONE_NONBLOCKING')
        if (status === statuses.CS_ERR_TRY_AGAIN) return
        if (status !== statuses.CS_OK) {
          this.#die(status)
          return
        }
      }
    } while (performance.now() < endMs)
  }

  /**
   * Frees the handle: cpg_finalize(3) and similar functions. No event is delivered afterwards. Takes a few
   * seconds at most, even if the daemon hangs. A second call waits for the first one.
   */
  close(): Promise<void> {
    this.#closing ??= this.#state === 'closed' ? Promise.resolve() : this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    this.#state = 'closed'
    this.#watch?.close()
    this.#cancelFreeing()
    // A blocking dispatch ends only if a callback frees the handle on this thread.
    if (this.blocking) return void this.#finalize(this.#options.handle)
    // A dispatch on this thread, or a call on another one, may still use the handle. Wait until it has
    // returned.
    await new Promise((resolve) => setImmediate(resolve))
    await finalizeWithin(this.#options.handle, this.fd, this.#finalize, this.#callInFlight)
  }

  /**
   * Dispatches on this thread, because dispatching needs a stack of 1 MiB. koffi's own threads have only 128
   * KiB. An application could raise that limit only before any of its packages loads a library.
   */
  #dispatchOnce(flag: DispatchFlag): number {
    const outer = innermost
    innermost = { handle: this, receiver: this.receiver }
    this.#dispatchInProgress = flag
    try {
      const { library, handle, skippedStatus } = this.#options
      const status = library.native(this.#dispatchName)(handle, dispatchFlags[flag])
      return skippedStatus !== undefined && status === statuses[skippedStatus] ? statuses.CS_OK : status
    } finally {
      this.#dispatchInProgress = undefined
      innermost = outer
    }
  }

  #die(status: number): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    this.#watch?.close()
    this.#cancelFreeing()
    this.#finalize(this.#options.handle)
    this.#options.onDown(new CorosyncError(statusCode(status), this.#dispatchName))
  }

  get #finalize(): NativeFunction {
    return this.#options.library.native(`${this.#options.prefix}_finalize`)
  }

  #requireIdle(call: string): void {
    if (this.#state === 'closed') {
      throw new CorosyncError('CLOSED', call, 'The connection was closed, or its daemon has died.')
    }
    if (this.#state === 'busy') {
      throw new CorosyncError('CS_ERR_TRY_AGAIN', call, 'Another thread is using the handle. Try again.')
    }
  }
}

/** cs_dispatch_flags_t in corosync/corotypes.h. */
const dispatchFlags = { ONE: 1, ALL: 2, BLOCKING: 3, ONE_NONBLOCKING: 4 } as const
export type DispatchFlag = keyof typeof dispatchFlags

/**
 * The handle that is dispatching. If its callback dispatches another handle, `innermost` is that other
 * handle.
 */
let innermost: { readonly handle: Handle; readonly receiver: unknown } | undefined

/**
 * Returns a function for `Library.callback`. It calls `handler` with the receiver of the dispatching handle,
 * unless that handle was closed. Exceptions are thrown after the dispatch. Otherwise, koffi would skip later
 * callbacks.
 */
export function trampoline<Receiver, Arguments extends unknown[]>(
  handler: (receiver: Receiver, ...args: Arguments) => void,
): (...args: Arguments) => void {
  return (...args) => {
    if (innermost?.handle.open) callHandler(handler, innermost.receiver as Receiver, ...args)
  }
}

/** Calls a handler, if there is one. Its errors become uncaught exceptions, and affect no other handler. */
export function callHandler<Arguments extends unknown[]>(
  handler: ((...args: Arguments) => void) | undefined,
  ...args: Arguments
): void {
  try {
    handler?.(...args)
  } catch (error) {
    setImmediate(() => {
      throw error
    })
  }
}
