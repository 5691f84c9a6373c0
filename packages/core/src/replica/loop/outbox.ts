// Messages that the transport has rejected because its queue was full. They are sent in order once there is
// room (R4.7).

import type { Message } from '../../wire/messages.ts'

/** A message of these types replaces earlier ones of the same type, so the outbox keeps only the latest. */
const superseding: ReadonlySet<Message['type']> = new Set([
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
  readonly #send: (bytes: Uint8Array) => boolean
  #waiting: { readonly type: Message['type']; readonly bytes: Uint8Array }[] = []

  constructor(send: (bytes: Uint8Array) => boolean) {
    this.#send = send
  }

  send(type: Message['type'], bytes: Uint8Array): void {
    if (this.#waiting.length === 0 && this.#send(bytes)) return
    if (superseding.has(type)) this.#waiting = this.#waiting.filter((each) => each.type !== type)
    this.#waiting.push({ type, bytes })
  }

  /** Sends the waiting messages in order, as far as the transport accepts them. */
  flush(): void {
    const refused = this.#waiting.findIndex(({ bytes }) => !this.#send(bytes))
    this.#waiting = refused === -1 ? [] : this.#waiting.slice(refused)
  }

  /** Drops all messages, because they were meant for a membership that has ended. */
  clear(): void {
    this.#waiting = []
  }
}
