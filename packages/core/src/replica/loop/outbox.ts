// Buffers outgoing messages while the transport's queue is full, and sends them in order once there is room
// again (R4.7).

import type { Message } from '../../wire/messages.ts'

interface QueuedMessage {
  readonly type: Message['type']
  readonly bytes: Uint8Array
}

/** A message of these types makes earlier ones of the same type obsolete, so only the latest is kept. */
const supersedingTypes: ReadonlySet<Message['type']> = new Set([
  'prepare',
  'promise',
  'refuse',
  'ack',
  'probe',
  'seen',
  'fetch',
  'mismatch',
])

export class Outbox {
  readonly #trySend: (bytes: Uint8Array) => boolean
  #queue: QueuedMessage[] = []

  /** @param trySend hands a message to the transport, and returns false if the transport did not accept it */
  constructor(trySend: (bytes: Uint8Array) => boolean) {
    this.#trySend = trySend
  }

  /** Sends a message, or queues it if the transport is full or earlier messages are still waiting. */
  send(type: Message['type'], bytes: Uint8Array): void {
    if (this.#queue.length === 0) {
      const wasAccepted = this.#trySend(bytes)
      if (wasAccepted) return
    }

    if (supersedingTypes.has(type)) {
      this.#queue = this.#queue.filter((message) => message.type !== type)
    }
    this.#queue.push({ type, bytes })
  }

  /** Sends queued messages until the transport is full again. */
  flush(): void {
    let sentCount = 0
    for (const { bytes } of this.#queue) {
      const wasAccepted = this.#trySend(bytes)
      if (!wasAccepted) break

      sentCount += 1
    }

    this.#queue = this.#queue.slice(sentCount)
  }

  /** Drops all queued messages. Call this when the membership that they were meant for no longer exists. */
  clear(): void {
    this.#queue = []
  }
}
