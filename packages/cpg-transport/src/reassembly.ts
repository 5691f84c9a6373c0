// Reassembles the messages that were too long for a single CPG message and were sent in fragments.
//
// A message is delivered only if all of its fragments arrive within one view, that is, without a membership
// change in between. At each new view, every member drops its partial messages, and their senders start over
// from the first fragment (send-queue.ts).
//
// When the ring breaks, however, a member can miss that view (F4 in docs/internals/corosync.md) and complete
// a message that its sender then repeats. The member recognizes the duplicate by its message number.

import type { Member } from '@quorate/core'
import type { Departed } from '@quorate/core/ports'
import type { Fragment } from './frames.ts'

interface PartialMessage {
  readonly number: number
  readonly fragmentCount: number
  readonly parts: Uint8Array[]
  bytes: number
}

// Even a tiny fragment costs memory, so a message is allowed one fragment for every `bytesPerFragment` of the
// maximum message size, plus `extraFragments`. This is generous: our own fragments are about a megabyte long.
const bytesPerFragment = 4096
const extraFragments = 64

export class Reassembly {
  readonly #messageBytesMax: number
  readonly #fragmentsMax: number

  /** The message in progress, by sender. A sender has at most one at a time. */
  readonly #partialMessages = new Map<string, PartialMessage>()

  /** Number of the last completed message, by sender. */
  readonly #lastCompleted = new Map<string, number>()

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax
    this.#fragmentsMax = extraFragments + Math.ceil(messageBytesMax / bytesPerFragment)
  }

  /** Total size of the partial messages. */
  get bytes(): number {
    let total = 0
    for (const { bytes } of this.#partialMessages.values()) total += bytes
    return total
  }

  /**
   * Adds a fragment, and returns the message if it is now complete. A message is dropped if it skips a
   * fragment or exceeds the limits.
   */
  add(from: Member, fragment: Fragment): Uint8Array | undefined {
    const sender = senderKey(from)
    const isDuplicate = this.#lastCompleted.get(sender) === fragment.number
    if (isDuplicate) return undefined

    if (fragment.index === 0) this.#startMessage(sender, fragment)

    const message = this.#partialMessages.get(sender)
    if (message === undefined || !this.#canAppend(message, fragment)) {
      this.#partialMessages.delete(sender)
      return undefined
    }

    message.parts.push(fragment.part)
    message.bytes += fragment.part.length
    if (message.parts.length !== message.fragmentCount) return undefined

    this.#partialMessages.delete(sender)
    this.#lastCompleted.set(sender, message.number)
    return Buffer.concat(message.parts, message.bytes)
  }

  /** Forgets the senders that are gone for good. One on a lost node may yet return and repeat its message. */
  forget(departed: readonly Departed[]): void {
    for (const member of departed) {
      if (member.reason !== 'node-lost') this.#lastCompleted.delete(senderKey(member))
    }
  }

  /** Drops all partial messages. Call this at each new view. */
  reset(): void {
    this.#partialMessages.clear()
  }

  #startMessage(sender: string, { number, count }: Fragment): void {
    this.#partialMessages.set(sender, { number, fragmentCount: count, parts: [], bytes: 0 })
  }

  #canAppend(message: PartialMessage, fragment: Fragment): boolean {
    const isNextFragment = fragment.number === message.number && fragment.index === message.parts.length
    const fitsSizeLimit = message.bytes + fragment.part.length <= this.#messageBytesMax
    const fitsCountLimit = message.parts.length < this.#fragmentsMax
    return isNextFragment && fitsSizeLimit && fitsCountLimit
  }
}

function senderKey({ nodeid, pid }: Member): string {
  return `${nodeid}:${pid}`
}
