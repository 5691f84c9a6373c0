// The base class of all connections to the Corosync daemon.
//
// Corosync's client libraries all follow the same pattern. A connection is identified by a handle, and has a
// socket that becomes readable when events are waiting. The client then calls the library's dispatch
// function, which runs a C callback for each event. `Handle` drives this from the event loop, and makes sure
// that only one thread uses the handle at a time, because the libraries are not thread-safe.
//
// The comments cite libcpg's man pages, but the other libraries have equivalent functions.

import { checkObject, checkType, lookUp, rejectArgument } from './arguments.ts'
import { enterDispatch, isDispatching, leaveDispatch } from './callbacks.ts'
import { CorosyncError, checkStatus, type StatusCode, statusCode, statuses } from './errors.ts'
import { freeAtWorkerExit, interruptAtExit } from './exit-hooks.ts'
import { freeHandle, readDescriptor } from './handle-lifetime.ts'
import type { Argument, Library, NativeFunction } from './library.ts'
import { createWritableCheck, type Watch, watchReadable } from './poll.ts'

export interface HandleOptions {
  /** Whether to dispatch events as they arrive. If false, you must call `dispatch`. Default: true. */
  readonly autoDispatch?: boolean

  /** Whether to wait for events on the event loop or a thread. Default: the loop, except in a worker. */
  readonly waitOn?: 'loop' | 'thread' | undefined
}

/** Call this before `createHandle`, so that an invalid option cannot leave a connection open. */
export function checkHandleOptions(call: string, options: HandleOptions): void {
  checkObject(call, 'options', options)

  const { autoDispatch = true, waitOn = 'loop' } = options
  checkType(call, 'autoDispatch', autoDispatch, 'boolean')
  if (waitOn !== 'loop' && waitOn !== 'thread') rejectArgument(call, 'waitOn must be loop or thread', waitOn)
}

/** A newly opened connection, for a `Handle` to take over. */
export interface OpenedHandle<Receiver> extends HandleOptions {
  readonly library: Library

  /** Prefix of the library's function names, such as `cpg` for cpg_dispatch and cpg_finalize. */
  readonly prefix: string

  /** The result of `createHandle`. */
  readonly handle: bigint

  /** The object that `trampoline` passes to the callbacks along with each of this connection's events. */
  readonly receiver: Receiver

  /** Called if the daemon dies before `close`. By then, the handle has already been freed. */
  readonly onDown: (error: CorosyncError) => void

  /** The status with which the dispatch function reports a skipped event. It is treated as success. */
  readonly skippedStatus?: StatusCode
}

/** `cs_dispatch_flags_t` in corosync/corotypes.h. */
const dispatchFlags = { ONE: 1, ALL: 2, BLOCKING: 3, ONE_NONBLOCKING: 4 } as const
export type DispatchFlag = keyof typeof dispatchFlags

/** How long dispatching may block one turn of the event loop. */
const dispatchBudgetMs = 5

const eventsPerClockCheck = 16

/**
 * Number of messages that may be sent before we check again that the socket is writable.
 *
 * libqb, Corosync's IPC library, writes one byte to the socket for each message, and loops forever if a hung
 * daemon has left no room for it. An occasional check is enough, because poll(2) reports a socket as writable
 * only while three quarters of its buffer are free.
 */
const sendsPerSocketCheck = 32

/** An open connection that dispatches its own events. All failures are reported as a `CorosyncError`. */
export abstract class Handle<Receiver = unknown> implements AsyncDisposable {
  protected readonly receiver: Receiver

  /** The descriptor that becomes readable when events are waiting. See cpg_fd_get(3). */
  readonly fd: number

  readonly #options: OpenedHandle<Receiver>
  readonly #dispatchName: string
  readonly #watch: Watch | undefined
  readonly #isSocketWritable: () => boolean
  readonly #removeExitHook: () => void

  /** The handle is `busy` while another thread is using it. */
  #state: 'idle' | 'busy' | 'closed' = 'idle'

  /** Resolves once the latest call on another thread has returned. */
  #callInFlight: Promise<void> = Promise.resolve()

  #dispatchInProgress: DispatchFlag | undefined
  #sendsUntilSocketCheck = 0
  #closing: Promise<void> | undefined

  protected constructor(options: OpenedHandle<Receiver>) {
    const { library, prefix, handle } = options
    this.#options = options
    this.receiver = options.receiver
    this.#dispatchName = `${prefix}_dispatch`
    this.#removeExitHook = freeAtWorkerExit(library, `${prefix}_finalize`, handle)

    this.fd = readDescriptor(library, prefix, handle)
    this.#isSocketWritable = createWritableCheck(this.fd)
    if (options.autoDispatch ?? true) {
      this.#watch = watchReadable(this.fd, () => this.dispatchWaiting(), options.waitOn)
    }
  }

  /** True until the handle is closed or the daemon dies. */
  get open(): boolean {
    return this.#state !== 'closed'
  }

  /** An arbitrary number that you can store with the handle. See cpg_context_get(3). */
  get context(): bigint {
    const contextOut = new BigUint64Array(1)
    this.call(`${this.#options.prefix}_context_get`, contextOut)
    return contextOut[0] as bigint
  }

  set context(value: bigint) {
    const name = `${this.#options.prefix}_context_set`
    const isUint64 = typeof value === 'bigint' && value === BigInt.asUintN(64, value)
    if (!isUint64) rejectArgument(name, 'context must be an unsigned 64-bit bigint', value)

    this.call(name, value)
  }

  /** True during a `BLOCKING` dispatch, when any `await` would stall until the dispatch has returned. */
  protected get blocking(): boolean {
    return this.#dispatchInProgress === 'BLOCKING'
  }

  /**
   * Calls a library function on this thread, passing the handle as its first argument. If the daemon hangs,
   * so does the call.
   *
   * @throws {CorosyncError} the call's error; `CLOSED`; `CS_ERR_TRY_AGAIN` if another thread uses the handle
   */
  protected call(name: string, ...args: Argument[]): void {
    this.#requireIdle(name)
    this.#options.library.call(name, this.#options.handle, ...args)
  }

  /**
   * Like `call`, for a function that sends a message.
   *
   * @returns false if nothing was sent because another thread is using the handle, the daemon is not reading
   * its socket, or the function returned CS_ERR_TRY_AGAIN
   * @throws {CorosyncError} any other error of the function; `CLOSED`
   */
  protected send(name: string, ...args: Argument[]): boolean {
    if (this.#state === 'busy') return false
    this.#requireIdle(name)

    if (this.#sendsUntilSocketCheck === 0) {
      if (!this.#isSocketWritable()) return false
      this.#sendsUntilSocketCheck = sendsPerSocketCheck
    }
    this.#sendsUntilSocketCheck -= 1

    const { library, handle } = this.#options
    const status = library.native(name)(handle, ...args)
    if (status === statuses.CS_ERR_TRY_AGAIN) return false

    checkStatus(status, name)
    return true
  }

  /** Like `call`, but on another thread. No events are dispatched until the call has returned. */
  protected async callOnThread(name: string, ...args: Argument[]): Promise<void> {
    this.#requireIdle(name)
    this.#state = 'busy'
    this.#watch?.stop()

    const { library, handle } = this.#options
    const pendingCall = library.callOnThread(name, handle, ...args).finally(() => this.#returnToIdle())
    this.#callInFlight = pendingCall.catch(() => {})

    await interruptAtExit(pendingCall)
  }

  /**
   * Dispatches events manually, which is only needed with `autoDispatch: false`. `ONE` blocks the event loop
   * until an event arrives, and `BLOCKING` blocks it until a handler closes this handle. See cpg_dispatch(3).
   *
   * @returns false only if `ONE_NONBLOCKING` found no event
   * @throws {CorosyncError} `CS_ERR_LIBRARY` if the daemon has died; `CS_ERR_BAD_OPERATION` if called from
   * a handler of any connection; `CLOSED`
   */
  dispatch(flag: DispatchFlag): boolean {
    // This lookup serves only to throw if the flag is unknown.
    lookUp(this.#dispatchName, 'flag', flag, dispatchFlags)
    this.#requireIdle(this.#dispatchName)
    this.#requireNotDispatching()

    const status = this.#dispatchOnce(flag)

    // If a handler closed the handle, the library may now report it as unknown, which is not a failure.
    if (!this.open) return true
    if (status === statuses.CS_ERR_TRY_AGAIN) return false

    if (status !== statuses.CS_OK) this.#closeAfterFailure(status)
    checkStatus(status, this.#dispatchName)
    return true
  }

  /**
   * Dispatches waiting events for up to a few milliseconds, and leaves the rest to the event loop. If the
   * daemon has died, this calls `onDown` instead of throwing.
   *
   * A subclass that uses `callOnThread` many times in a row should call this in between, because the event
   * loop cannot dispatch during those calls.
   */
  protected dispatchWaiting(): void {
    const deadlineMs = performance.now() + dispatchBudgetMs

    do {
      for (let i = 0; i < eventsPerClockCheck; i++) {
        if (this.#state !== 'idle') return

        const status = this.#dispatchOnce('ONE_NONBLOCKING')
        if (status === statuses.CS_ERR_TRY_AGAIN) return
        if (status !== statuses.CS_OK) {
          this.#closeAfterFailure(status)
          return
        }
      }
    } while (performance.now() < deadlineMs)
  }

  /**
   * Stops delivering events and frees the handle, which takes a few seconds at most, even if the daemon
   * hangs. Repeated calls return the same promise. See cpg_finalize(3).
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    if (this.#state === 'closed') return
    this.#markClosed()

    // A blocking dispatch returns only if a callback frees the handle on this thread.
    if (this.blocking) {
      this.#finalize(this.#options.handle)
      return
    }

    // We may have been called from a handler, so let the dispatch return before freeing its handle.
    await new Promise((resolve) => setImmediate(resolve))
    await freeHandle(this.#options.handle, this.fd, this.#finalize, this.#callInFlight)
  }

  #closeAfterFailure(status: number): void {
    if (this.#state === 'closed') return
    this.#markClosed()

    this.#finalize(this.#options.handle)
    this.#options.onDown(new CorosyncError(statusCode(status), this.#dispatchName))
  }

  #markClosed(): void {
    this.#state = 'closed'
    this.#watch?.close()
    this.#removeExitHook()
  }

  #returnToIdle(): void {
    if (this.#state === 'closed') return

    this.#state = 'idle'
    this.#watch?.start()
  }

  /**
   * Calls the library's dispatch function, and returns its status.
   *
   * This must happen on our own thread, because dispatching needs 1 MiB of stack and koffi's threads have
   * only 128 KiB. An application could raise that limit only before any of its packages has loaded a library.
   */
  #dispatchOnce(flag: DispatchFlag): number {
    const { library, handle, skippedStatus } = this.#options
    enterDispatch({ handle: this, receiver: this.receiver })
    this.#dispatchInProgress = flag

    try {
      const status = library.native(this.#dispatchName)(handle, dispatchFlags[flag])
      const wasSkipped = skippedStatus !== undefined && status === statuses[skippedStatus]
      return wasSkipped ? statuses.CS_OK : status
    } finally {
      this.#dispatchInProgress = undefined
      leaveDispatch()
    }
  }

  get #finalize(): NativeFunction {
    return this.#options.library.native(`${this.#options.prefix}_finalize`)
  }

  #requireIdle(name: string): void {
    if (this.#state === 'closed') {
      throw new CorosyncError('CLOSED', name, 'The connection was closed, or its daemon has died.')
    }
    if (this.#state === 'busy') {
      throw new CorosyncError('CS_ERR_TRY_AGAIN', name, 'Another thread is using the handle. Try again.')
    }
  }

  /**
   * Dispatches cannot nest. Each needs 1 MiB of koffi's 2 MiB of stack, so a second one would crash the process.
   * On the same handle, it would also get the same event again.
   */
  #requireNotDispatching(): void {
    if (!isDispatching()) return

    const hint =
      'A handler of this or another connection is still running. Call dispatch after it has returned.'
    throw new CorosyncError('CS_ERR_BAD_OPERATION', this.#dispatchName, hint)
  }
}
