// Limits how many separate writes wait in the buffer of a socket whose client is not reading (C6.5).
//
// A socket asks for backpressure only once it has buffered a certain number of bytes, which can be thousands
// of tiny messages. Each of those writes takes far more memory than its bytes. Worse, when the socket is
// destroyed, Node.js creates an error with a stack trace for each one, so that closing a few dozen such
// connections would block the event loop for seconds. A writer therefore pauses after a few messages. The
// later ones wait in the WebSocket's outbox or in the response's source stream, and are then sent together.

import type { Writable } from 'node:stream'

/** Each message can take several writes, such as a frame's header and its payload. */
const queuedMessagesMax = 4

export class WriteLimit {
  readonly #socket: Writable
  readonly #onRoom: () => void

  /** Number of messages since the last time that all writes were known to be complete. */
  #queuedMessages = 0

  /** @param onRoom called when the writer may continue, which includes the case that the socket has closed */
  constructor(socket: Writable, onRoom: () => void) {
    this.#socket = socket
    this.#onRoom = onRoom
  }

  /** True while the writer must wait for `onRoom`. */
  get isReached(): boolean {
    return this.#queuedMessages >= queuedMessagesMax
  }

  /** Call this just before writing a message, and only while the limit is not reached. */
  recordMessage(): void {
    const socket = this.#socket
    if (!socket.writable) return

    if (socket.writableLength === 0) this.#queuedMessages = 0
    this.#queuedMessages += 1

    // The socket emits no `drain` for so few bytes, but an empty write completes after all earlier ones.
    if (this.isReached) socket.write('', this.#onFlushed)
  }

  readonly #onFlushed = (): void => {
    this.#queuedMessages = 0
    this.#onRoom()
  }
}
