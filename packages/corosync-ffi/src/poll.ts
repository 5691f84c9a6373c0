import { fstatSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import { libc } from './libc.ts'
import { loadKoffi } from './library.ts'

/** Watches one descriptor. The callback is called again as long as there is something to read. */
export interface Watch {
  /** Resumes the watch after `stop`. A new watch is already running. */
  start(): void
  /** Pauses the watch. A paused watch keeps the process alive for at most `pollTimeoutMs`. */
  stop(): void
  /** Stops the watch. Call this before you close the descriptor. */
  close(): void
}

/** Undocumented interface of koffi 3.3.4. koffi's own types for it are wrong. */
interface KoffiPoll extends Omit<Watch, 'start'> {
  start(options: { readable: boolean }, callback: () => void): void
}

/**
 * Calls `onReadable` when `fd` is readable. By default, the main thread waits on its event loop if koffi
 * supports it. In all other cases, the watch uses one of libuv's threads.
 *
 * @throws {Error} `EBADF`: `fd` is not open
 */
export function watchReadable(
  fd: number,
  onReadable: () => void,
  on: 'loop' | 'thread' = typeof loadKoffi().node?.poll === 'function' ? 'loop' : 'thread',
): Watch {
  // fstat throws if `fd` is not open, whereas libuv aborts the process. `bigint` avoids a bug of Node: after
  // a plain fstat of a socket, the next `fs.realpathSync` stops at the first symbolic link. So the next
  // import of a linked package would fail.
  fstatSync(fd, { bigint: true })
  // In a worker thread, koffi's watch could outlive the thread, call code that is gone, and crash the
  // process.
  const onLoop = on === 'loop' && isMainThread
  return onLoop ? new LoopWatch(fd, onReadable) : new ThreadWatch(fd, onReadable)
}

const readable = { readable: true }

/**
 * Defers `onReadable` with setImmediate, because koffi's callback must not throw. Also, Node 26 runs no
 * microtasks after koffi's callback.
 */
class LoopWatch implements Watch {
  readonly #poll: KoffiPoll
  readonly #ready: () => void
  #soon: NodeJS.Immediate | undefined

  constructor(fd: number, onReadable: () => void) {
    this.#ready = () => {
      this.#soon ??= setImmediate(() => {
        this.#soon = undefined
        onReadable()
      })
    }
    this.#poll = loadKoffi().node.poll(fd, readable, this.#ready) as unknown as KoffiPoll
  }

  start(): void {
    this.#poll.start(readable, this.#ready)
  }

  stop(): void {
    this.#cancel()
    this.#poll.stop()
  }

  close(): void {
    this.#cancel()
    this.#poll.close()
  }

  #cancel(): void {
    clearImmediate(this.#soon)
    this.#soon = undefined
  }
}

const pollIn = 1
const pollOut = 4
/**
 * Timeout of each poll(2). A stopped watch occupies its thread, and keeps the process alive, for at most this
 * time.
 */
const pollTimeoutMs = 200

/** Returns a `struct pollfd`: int fd, short events, short revents. */
function pollfdOf(fd: number, events: number): Int32Array {
  const pollfd = Int32Array.of(fd, 0)
  new Int16Array(pollfd.buffer)[2] = events
  return pollfd
}

/** Returns a function that checks whether a write to `fd` returns immediately, with success or an error. */
export function writableCheck(fd: number): () => boolean {
  const pollfd = pollfdOf(fd, pollOut)
  // poll(2) returns -1 if a signal arrives while `fd` is not writable.
  return () => libc.native('poll')(pollfd, 1, 0) > 0
}

/** Calls poll(2) again and again, on one of libuv's threads. */
class ThreadWatch implements Watch {
  readonly #pollfd: Int32Array
  readonly #onReadable: () => void
  #running = false
  #waiting = false

  constructor(fd: number, onReadable: () => void) {
    this.#pollfd = pollfdOf(fd, pollIn)
    this.#onReadable = onReadable
    this.start()
  }

  start(): void {
    this.#running = true
    this.#wait()
  }

  stop(): void {
    this.#running = false
  }

  close(): void {
    this.stop()
  }

  #wait(): void {
    if (this.#waiting) return
    this.#waiting = true
    libc.native('poll').async(this.#pollfd, 1, pollTimeoutMs, (error, ready) => {
      this.#waiting = false
      if (error !== null) throw error
      if (!this.#running) return
      try {
        if (ready > 0) this.#onReadable()
      } finally {
        if (this.#running) this.#wait()
      }
    })
  }
}
