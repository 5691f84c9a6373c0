// Delays the long responses of a client that is still reading earlier ones, so that the node need not
// disconnect it (C6.5).
//
// The length of a response is known only once it is encoded. If it does not fit then, the node drops it, and
// builds it again when there is room. So a call that waits keeps only its request.

import { setTimeout as sleep } from 'node:timers/promises'
import type { CallMemory, Holder } from './call-memory.ts'
import { findKind } from './clients.ts'

const defaultLongBytes = 64 * 1024

/** Bytes of long responses that one client may have in flight. A single response may be longer. */
const windowBytes = 8 * 1024 * 1024

/** Time between two checks for room. */
const pollMs = 10

/** A decoded request takes up to about this many times its length. */
const decodedFactor = 16

/** A call, as backpressure sees it. */
export interface Responder extends Pick<Holder, 'client'> {
  /** False once the client has gone. */
  readonly isOpen: boolean
  /**
   * A response that has made no progress for this long does not delay this call. The node ends it if it needs
   * the room.
   */
  readonly stalledMs: number
  /** Shorter responses never wait. Default: 64 KiB. */
  readonly longBytes?: number
  /** Counts these bytes in the memory for calls, until the response replaces them. */
  keep(bytes: number): void
}

export interface RepeatableResponse<Message> {
  readonly requestBytes: number
  /**
   * Returns the encoded response. It is called up to twice, so it must change nothing.
   *
   * @param mustWait if this is true for a lower bound of the length, `build` may return that bound and skip
   * the encoding
   */
  build(mustWait: (length: number) => boolean): Message | Promise<Message | number>
  /** Must count the message in the memory for calls before it returns. */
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
  /** The calls that wait, by client. */
  readonly #queues = new Map<string, Set<Waiter>>()

  constructor(memory: CallMemory) {
    this.#memory = memory
  }

  /** Sends a response, unless its client leaves while it waits. @throws the errors of `build` */
  async respond<Message extends Uint8Array | string>(
    call: Responder,
    response: RepeatableResponse<Message>,
  ): Promise<void> {
    const bytes = await this.#tryNow(call, response)
    if (bytes === null) return
    call.keep(decodedFactor * response.requestBytes)
    const send = async (): Promise<void> => {
      if (call.isOpen) response.send((await response.build(() => false)) as Message)
    }
    const queue = this.#queues.get(call.client) ?? new Set()
    await new Promise((resolve, reject) => {
      queue.add({ call, bytes, finish: () => send().then(resolve, reject) })
      if (!this.#queues.has(call.client)) void this.#drain(call.client, queue)
    })
  }

  /** Returns `null` if it has sent the response, and otherwise its length. */
  async #tryNow<Message extends Uint8Array | string>(
    call: Responder,
    { requestBytes, build, send }: RepeatableResponse<Message>,
  ): Promise<number | null> {
    // Waiting saves nothing if the request takes more memory than the response.
    const mustWait = (length: number): boolean =>
      length >= (call.longBytes ?? defaultLongBytes) &&
      length > decodedFactor * requestBytes &&
      (this.#queues.has(call.client) || !this.#hasRoom(call, length))
    const message = await build(mustWait)
    if (typeof message === 'number') return message
    if (mustWait(message.length)) return message.length
    send(message)
    return null
  }

  async #drain(client: string, queue: Set<Waiter>): Promise<void> {
    this.#queues.set(client, queue)
    for (const first of queue) {
      while (first.call.isOpen && !this.#hasRoom(first.call, first.bytes)) {
        await sleep(pollMs)
        // The memory for calls no longer counts a call whose client has left.
        for (const each of queue) {
          if (!each.call.isOpen && each !== first && queue.delete(each)) void each.finish()
        }
      }
      await first.finish()
      queue.delete(first)
    }
    this.#queues.delete(client)
  }

  /**
   * A client without a response in flight always has room. Otherwise, others could starve it by reading
   * slowly.
   */
  #hasRoom({ client, stalledMs, longBytes = defaultLongBytes }: Responder, bytes: number): boolean {
    const all = this.#memory.heldBytes + bytes
    if (all <= Math.min(windowBytes, this.#memory.heldBytesMax)) return true
    const own = this.#memory.countActive(client, longBytes, performance.now() - stalledMs)
    if (own === 0) return true
    if (own + bytes > windowBytes) return false
    const excess = all + windowBytes - this.#memory.heldBytesMax
    return excess <= 0 || (findKind(client) !== 'strangers' && excess <= this.#memory.countBorrowed())
  }
}
