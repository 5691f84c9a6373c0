// The queue of messages that the transport has accepted but not yet handed to the Corosync daemon. Messages
// leave it in order, and their size determines how they are framed (frames.ts):
//
// - Small messages wait for the next `flush` and are combined into packs, which raises their throughput (see
//   bench/transport.ts).
// - A long message, which does not fit into one CPG message, is sent in fragments, and starts over if a view
//   (a membership change) interrupts it. To preserve the order, later messages wait until its last fragment
//   has been delivered back to this process.
// - Any other message is sent whole, and immediately if possible.

import {
  encodeFragmentHeader,
  encodePack,
  type Fragment,
  fragmentHeaderBytes,
  packHeaderBytes,
  packLengthBytes,
  wholeHeader,
  wholeHeaderBytes,
} from './frames.ts'

/** Sends the buffers as one CPG message without retaining them. Returns false if nothing was sent. */
type Multicast = (buffers: readonly Uint8Array[]) => boolean

type NonEmptyArray<T> = [T, ...T[]]

export interface SendQueueLimits {
  /** Maximum size of a CPG message. */
  readonly atomicBytesMax: number

  /** Maximum size of a pack, which must not exceed `atomicBytesMax`. Zero disables packing. */
  readonly packBytesMax: number

  /** Maximum total size of the queued messages. An empty queue accepts a message of any size. */
  readonly queueBytesMax: number

  readonly queueMessagesMax: number
}

/** A message that is being sent in fragments. */
interface LongMessage {
  readonly bytes: Uint8Array
  readonly number: number
  readonly fragmentCount: number
  sentCount: number

  /** True once the first fragment of this attempt has come back, after which a view forces a restart. */
  isPartlyDelivered: boolean
}

export class SendQueue {
  readonly #multicast: Multicast
  readonly #limits: SendQueueLimits

  /** Scratch space that is reused for every pack. */
  readonly #packBuffer: Buffer

  /** The waiting messages start at `#headIndex`. Earlier ones have left the queue and await removal. */
  #messages: Uint8Array[] = []

  #headIndex = 0

  /** Total size of the waiting messages and of the long message in flight. */
  #queuedBytes = 0

  #longMessage: LongMessage | undefined
  #nextMessageNumber: number
  #lastMulticastFailed = false

  /** @param firstNumber the uint32 that identifies the first long message */
  constructor(multicast: Multicast, limits: SendQueueLimits, firstNumber = 1) {
    this.#multicast = multicast
    this.#limits = limits
    this.#packBuffer = Buffer.allocUnsafeSlow(limits.packBytesMax)
    this.#nextMessageNumber = firstNumber
  }

  /** True if every accepted message has been sent, and no long message is awaiting its delivery. */
  get empty(): boolean {
    return this.#waitingCount === 0 && this.#longMessage === undefined
  }

  /** True if `flush` has something to send. */
  get needsFlush(): boolean {
    if (this.#longMessage === undefined) return this.#waitingCount > 0
    return this.#longMessage.sentCount < this.#longMessage.fragmentCount
  }

  /** Returns whether the queue is at least half empty and would accept a message of `length` bytes. */
  hasRoomFor(length: number): boolean {
    if (this.empty) return true

    const { queueBytesMax, queueMessagesMax } = this.#limits
    const isHalfEmpty = this.#queuedBytes <= queueBytesMax / 2 && this.#waitingCount <= queueMessagesMax / 2
    return isHalfEmpty && !this.#wouldOverflow(length)
  }

  /** Sends the message immediately or queues a copy of it. Returns false if the queue is full. */
  send(bytes: Uint8Array): boolean {
    const isSmall = this.#isSmall(bytes)

    const canBypassQueue = !isSmall && this.empty && !this.#isLong(bytes)
    if (canBypassQueue) {
      const wasSent = this.#tryMulticast([wholeHeader, bytes])
      if (wasSent) return true
    }

    if (this.#wouldOverflow(bytes.length)) return false

    // Copy the message, because the caller may reuse `bytes` as soon as we return.
    this.#messages.push(new Uint8Array(bytes))
    this.#queuedBytes += bytes.length

    // A small message waits for the next flush, unless a pack is full and the daemon is accepting messages.
    const isPackReady = this.#queuedBytes >= this.#limits.packBytesMax && !this.#lastMulticastFailed
    if (!isSmall || isPackReady) this.flush()
    return true
  }

  /** Sends until the queue is empty, the daemon rejects a message, or a long message holds up the rest. */
  flush(): void {
    while (this.#longMessage === undefined && this.#waitingCount > 0) {
      const messages = this.#peekNextFrame()
      const [first] = messages

      if (this.#isLong(first)) {
        this.#startLongMessage(first)
      } else {
        const wasSent = this.#tryMulticast(this.#encodeFrame(messages))
        if (!wasSent) return
      }

      this.#dequeue(messages.length)
    }

    if (this.#longMessage !== undefined) this.#sendFragments(this.#longMessage)
  }

  /** Call this when one of our own fragments has been delivered back to this process. */
  handleOwnFragment({ number, index }: Pick<Fragment, 'number' | 'index'>, completesMessage: boolean): void {
    const message = this.#longMessage
    if (message?.number !== number) return

    // Only the first fragment counts, because any other could be left over from an interrupted attempt.
    if (index === 0) message.isPartlyDelivered = true

    if (completesMessage) {
      this.#queuedBytes -= message.bytes.length
      this.#longMessage = undefined
      this.flush()
    }
  }

  /** Call this after each view. It restarts a partly delivered message, which all members have dropped. */
  handleView(): void {
    const message = this.#longMessage
    if (!message?.isPartlyDelivered) return

    message.sentCount = 0
    message.isPartlyDelivered = false
    this.flush()
  }

  get #waitingCount(): number {
    return this.#messages.length - this.#headIndex
  }

  get #fragmentPayloadBytes(): number {
    return this.#limits.atomicBytesMax - fragmentHeaderBytes
  }

  #wouldOverflow(length: number): boolean {
    if (this.empty) return false

    const { queueBytesMax, queueMessagesMax } = this.#limits
    return this.#queuedBytes + length > queueBytesMax || this.#waitingCount >= queueMessagesMax
  }

  #isLong(bytes: Uint8Array): boolean {
    return bytes.length + wholeHeaderBytes > this.#limits.atomicBytesMax
  }

  /** A message is small if a pack that contains it still has room for another. */
  #isSmall(bytes: Uint8Array): boolean {
    return packHeaderBytes + 2 * packLengthBytes + bytes.length < this.#limits.packBytesMax
  }

  /** Returns the first waiting message, along with as many of its successors as fit into the same pack. */
  #peekNextFrame(): NonEmptyArray<Uint8Array> {
    const first = this.#messages[this.#headIndex] as Uint8Array
    const messages: NonEmptyArray<Uint8Array> = [first]
    let packBytes = packHeaderBytes + packLengthBytes + first.length

    for (let index = this.#headIndex + 1; index < this.#messages.length; index++) {
      const message = this.#messages[index] as Uint8Array
      packBytes += packLengthBytes + message.length
      if (packBytes > this.#limits.packBytesMax) break

      messages.push(message)
    }
    return messages
  }

  #encodeFrame(messages: NonEmptyArray<Uint8Array>): Uint8Array[] {
    if (messages.length === 1) return [wholeHeader, messages[0]]
    return [encodePack(this.#packBuffer, messages)]
  }

  #startLongMessage(bytes: Uint8Array): void {
    const number = this.#nextMessageNumber
    const fragmentCount = Math.ceil(bytes.length / this.#fragmentPayloadBytes)
    this.#longMessage = { bytes, number, fragmentCount, sentCount: 0, isPartlyDelivered: false }

    // Message numbers wrap around at 2^32.
    this.#nextMessageNumber = (number + 1) >>> 0
  }

  /** Sends as many of the remaining fragments as the daemon accepts. */
  #sendFragments(message: LongMessage): void {
    while (message.sentCount < message.fragmentCount) {
      const header = encodeFragmentHeader(message.number, message.sentCount, message.fragmentCount)
      const start = message.sentCount * this.#fragmentPayloadBytes
      const payload = message.bytes.subarray(start, start + this.#fragmentPayloadBytes)

      const wasSent = this.#tryMulticast([header, payload])
      if (!wasSent) return
      message.sentCount += 1
    }
  }

  #tryMulticast(buffers: readonly Uint8Array[]): boolean {
    const wasSent = this.#multicast(buffers)
    this.#lastMulticastFailed = !wasSent
    return wasSent
  }

  #dequeue(count: number): void {
    for (let i = 0; i < count; i++) {
      const message = this.#messages[this.#headIndex] as Uint8Array
      this.#headIndex += 1

      // A long message counts toward the limit until it has been delivered.
      if (message !== this.#longMessage?.bytes) this.#queuedBytes -= message.length
    }

    // Compact the array only when half of it is stale, which keeps the amortized cost constant.
    if (this.#headIndex * 2 >= this.#messages.length) {
      this.#messages = this.#messages.slice(this.#headIndex)
      this.#headIndex = 0
    }
  }
}
