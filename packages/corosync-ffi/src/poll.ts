// Watches a file descriptor that belongs to a C library, which Node.js has no API for. There are two
// implementations: `LoopWatch` adds the descriptor to the event loop through koffi, our FFI library, and
// `ThreadWatch`, which also works in a worker thread, calls poll(2) in libuv's thread pool.

import { fstatSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import type { node } from 'koffi'
import { libc } from './libc.ts'
import { loadKoffi } from './library.ts'

/** A watch is level-triggered: its callback keeps being called for as long as there is something to read. */
export interface Watch {
  /** Resumes the watch after `stop`. A new watch is already running. */
  start(): void

  /** Pauses the watch. A paused watch keeps the process alive for at most `pollTimeoutMs`. */
  stop(): void

  /** Stops the watch for good. Call this before you close the descriptor. */
  close(): void
}

const koffiPollOptions = { readable: true }

// POLLIN and POLLOUT in poll.h.
const pollIn = 1
const pollOut = 4

/** Bounds how long a stopped `ThreadWatch` occupies its thread and keeps the process alive. */
const pollTimeoutMs = 200

/**
 * Calls `onReadable` whenever `fd` is readable.
 *
 * @param waitOn the preferred implementation. Worker threads always use `thread`.
 * @throws {Error} `EBADF` if `fd` is not open
 */
export function watchReadable(fd: number, onReadable: () => void, waitOn: 'loop' | 'thread' = 'loop'): Watch {
  checkOpen(fd)

  // In a worker, koffi's watch could outlive the thread and crash the process by calling code that is gone.
  if (waitOn === 'loop' && isMainThread) return new LoopWatch(fd, onReadable)
  return new ThreadWatch(fd, onReadable)
}

/** Returns a function that tells whether a write to `fd` would succeed or fail without blocking. */
export function createWritableCheck(fd: number): () => boolean {
  const pollfd = encodePollfd(fd, pollOut)

  return () => {
    // The result is -1 if a signal arrives while `fd` is not writable.
    const readyCount = libc.native('poll')(pollfd, 1, 0)
    return readyCount > 0
  }
}

/** Throws if `fd` is not open, in which case libuv would abort the whole process. */
function checkOpen(fd: number): void {
  fstatSync(fd)
}

/** Returns a `struct pollfd { int fd; short events; short revents; }`. */
function encodePollfd(fd: number, events: number): Int32Array {
  const pollfd = Int32Array.of(fd, 0)
  const eventFields = new Int16Array(pollfd.buffer, Int32Array.BYTES_PER_ELEMENT)
  eventFields[0] = events
  return pollfd
}

class LoopWatch implements Watch {
  readonly #poll: node.PollHandle
  readonly #onReadable: () => void
  #scheduledCallback: NodeJS.Immediate | undefined

  constructor(fd: number, onReadable: () => void) {
    this.#onReadable = onReadable
    this.#poll = loadKoffi().node.poll(fd, koffiPollOptions, this.#scheduleCallback)
  }

  start(): void {
    this.#poll.start(koffiPollOptions, this.#scheduleCallback)
  }

  stop(): void {
    this.#cancelCallback()
    this.#poll.stop()
  }

  close(): void {
    this.#cancelCallback()
    this.#poll.close()
  }

  /** Defers `onReadable`, because koffi's callback must not throw and Node 26 runs no microtasks after it. */
  readonly #scheduleCallback = (): void => {
    if (this.#scheduledCallback !== undefined) return

    this.#scheduledCallback = setImmediate(() => {
      this.#scheduledCallback = undefined
      this.#onReadable()
    })
  }

  #cancelCallback(): void {
    clearImmediate(this.#scheduledCallback)
    this.#scheduledCallback = undefined
  }
}

class ThreadWatch implements Watch {
  readonly #pollfd: Int32Array
  readonly #onReadable: () => void
  #isRunning = false

  /** A poll(2) cannot be cancelled, so it may still be in flight after `stop`. */
  #isPollInFlight = false

  constructor(fd: number, onReadable: () => void) {
    this.#pollfd = encodePollfd(fd, pollIn)
    this.#onReadable = onReadable
    this.start()
  }

  start(): void {
    this.#isRunning = true
    this.#poll()
  }

  stop(): void {
    this.#isRunning = false
  }

  close(): void {
    this.stop()
  }

  #poll(): void {
    if (this.#isPollInFlight) return
    this.#isPollInFlight = true

    libc.native('poll').async(this.#pollfd, 1, pollTimeoutMs, (error, readyCount) => {
      this.#isPollInFlight = false
      if (error !== null) throw error
      if (!this.#isRunning) return

      try {
        if (readyCount > 0) this.#onReadable()
      } finally {
        // The callback may have stopped the watch.
        if (this.#isRunning) this.#poll()
      }
    })
  }
}
