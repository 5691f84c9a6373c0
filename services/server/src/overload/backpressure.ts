// Delays long responses while their client is still reading earlier ones, so that the node does not have to
// disconnect it to free memory (C6.5).
//
// The length of a response is only known once it has been encoded. If it turns out not to fit, the node
// discards it and builds it again when there is room, so that a waiting call holds nothing but its request.

import { setTimeout as sleep } from 'node:timers/promises'
import type { CallMemory, Holder } from './call-memory.ts'
import { findKind } from './clients.ts'

const defaultLongBytes = 64 * 1024

/** Bytes of long responses that one client may have in flight. A single response may be longer. */
const windowBytes = 8 * 1024 * 1024

const pollIntervalMs = 10

/** A decoded request takes up to about this many times its length. */
const decodedFactor = 16

/** A call, as backpressure sees it. */
export interface Responder extends Pick<Holder, 'client'> {
  /** False once the client has gone. */
  readonly isOpen: boolean

  /**
   * An earlier response that has made no progress for this long no longer delays this call. The node aborts
   * that response if it needs the memory.
   */
  readonly stalledMs: number

  /** Shorter responses never wait. Default: 64 KiB. */
  readonly longBytes?: number

  /** Charges these bytes to `CallMemory` until the response replaces them. */
  setResponseMemory(bytes: number): void
}

export interface RepeatableResponse<Message> {
  readonly requestBytes: number

  /**
   * Returns the encoded response. It may be called twice, so it must not have side effects.
   *
   * @param mustWait if this is true for a lower bound of the length, `build` may return that bound and skip
   * the encoding
   */
  build(mustWait: (length: number) => boolean): Message | Promise<Message | number>

  /** Sends the message, and must charge it to `CallMemory` before returning. */
  send(message: Message): void
}

interface Waiter {
  readonly call: Responder

  /** Length of the response that was dropped. */
  readonly bytes: number

  /** Sends the response if the call is still open, and settles it. Never throws. */
  finish(): Promise<void>
}

export class Backpressure {
  readonly #memory: CallMemory

  /** The waiting calls, by client. A queue is listed here exactly while `#drain` is working on it. */
  readonly #queues = new Map<string, Set<Waiter>>()

  constructor(memory: CallMemory) {
    this.#memory = memory
  }

  /**
   * Sends a response as soon as there is room for it, unless the client disconnects first.
   *
   * @throws the errors of `build`
   */
  async respond<Message extends Uint8Array | string>(
    call: Responder,
    response: RepeatableResponse<Message>,
  ): Promise<void> {
    const bytes = await this.#trySend(call, response)
    if (bytes === null) return

    call.setResponseMemory(decodedFactor * response.requestBytes)
    const rebuildAndSend = async (): Promise<void> => {
      if (!call.isOpen) return

      // `build` only returns a length if it is told to wait.
      const message = (await response.build(() => false)) as Message
      response.send(message)
    }

    const queue = this.#queues.get(call.client) ?? new Set()
    await new Promise((resolve, reject) => {
      queue.add({ call, bytes, finish: () => rebuildAndSend().then(resolve, reject) })
      if (!this.#queues.has(call.client)) void this.#drain(call.client, queue)
    })
  }

  /** Sends the response and returns `null` if it fits. Otherwise, discards it and returns its length. */
  async #trySend<Message extends Uint8Array | string>(
    call: Responder,
    { requestBytes, build, send }: RepeatableResponse<Message>,
  ): Promise<number | null> {
    const mustWait = (length: number): boolean => {
      if (length < (call.longBytes ?? defaultLongBytes)) return false

      // Waiting saves nothing if the request takes more memory than the response.
      if (length <= decodedFactor * requestBytes) return false

      return this.#queues.has(call.client) || !this.#hasRoom(call, length)
    }

    const message = await build(mustWait)
    if (typeof message === 'number') return message
    if (mustWait(message.length)) return message.length

    send(message)
    return null
  }

  async #drain(client: string, queue: Set<Waiter>): Promise<void> {
    this.#queues.set(client, queue)

    for (const head of queue) {
      while (head.call.isOpen && !this.#hasRoom(head.call, head.bytes)) {
        await sleep(pollIntervalMs)
        dropDisconnected(queue, head)
      }

      await head.finish()
      queue.delete(head)
    }

    this.#queues.delete(client)
  }

  #hasRoom({ client, stalledMs, longBytes = defaultLongBytes }: Responder, bytes: number): boolean {
    const totalBytes = this.#memory.heldBytes + bytes
    if (totalBytes <= Math.min(windowBytes, this.#memory.heldBytesMax)) return true

    // A client with nothing in flight always has room, or others could starve it by reading slowly.
    const inFlightBytes = this.#memory.countActive(client, longBytes, performance.now() - stalledMs)
    if (inFlightBytes === 0) return true
    if (inFlightBytes + bytes > windowBytes) return false

    // Additional responses must leave one window of the node's memory free.
    const missingBytes = totalBytes + windowBytes - this.#memory.heldBytesMax
    if (missingBytes <= 0) return true

    // Admitted clients can also count on the memory that outsiders hold beyond their share.
    return findKind(client) !== 'outsiders' && missingBytes <= this.#memory.countBorrowed()
  }
}

/** Removes the closed calls behind the head of a queue, because `CallMemory` no longer accounts for them. */
function dropDisconnected(queue: Set<Waiter>, head: Waiter): void {
  for (const waiter of queue) {
    if (waiter.call.isOpen || waiter === head) continue

    queue.delete(waiter)
    void waiter.finish()
  }
}
