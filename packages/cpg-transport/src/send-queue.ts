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

/** Sends one CPG message, and does not use the buffers afterwards. Returns false if nothing was sent. */
type Multicast = (buffers: readonly Uint8Array[]) => boolean

export interface SendQueueLimits {
  /** Size of the largest CPG message. */
  readonly atomicBytesMax: number
  /**
   * Maximum size of a pack: one CPG message that contains several small messages. At most `atomicBytesMax`. A
   * message that fills a pack alone is sent immediately. With 0, messages are not packed.
   */
  readonly packBytesMax: number
  /** Maximum size of the queue in bytes. An empty queue accepts a message of any size. */
  readonly queueBytesMax: number
  readonly queueMessagesMax: number
}

/** A long message whose fragments are being sent. */
interface LongMessage {
  readonly bytes: Uint8Array
  readonly number: number
  readonly count: number
  /** Number of fragments sent. */
  sent: number
  /**
   * True once this process has received this attempt's first fragment. The next view then restarts the
   * message.
   */
  partlyDelivered: boolean
}

/**
 * The messages that were accepted but not yet sent to the daemon, in order.
 *
 * - A message over the atomic size is sent in fragments, and starts over if a view interrupts it (frames.ts).
 *   To keep the order, later messages wait until this process has received the last fragment.
 * - Small messages wait for the next `flush` and are sent in packs. This raises their throughput
 *   (bench/transport.ts).
 */
export class SendQueue {
  readonly #multicast: Multicast
  readonly #limits: SendQueueLimits
  readonly #packMemory: Buffer
  #waiting: Uint8Array[] = []
  /**
   * Number of messages at the front of `#waiting` that were sent. They are removed once they are half of the
   * array.
   */
  #gone = 0
  /** Size of the waiting messages and of the long message in flight. */
  #bytes = 0
  #long: LongMessage | undefined
  #nextNumber: number
  /** Whether the daemon rejected the last CPG message. */
  #rejected = false

  /** @param firstNumber the uint32 that identifies the first long message */
  constructor(multicast: Multicast, limits: SendQueueLimits, firstNumber = 1) {
    this.#nextNumber = firstNumber
    this.#multicast = (buffers) => {
      this.#rejected = !multicast(buffers)
      return !this.#rejected
    }
    this.#limits = limits
    this.#packMemory = Buffer.allocUnsafeSlow(limits.packBytesMax)
  }

  /** True if all accepted messages were sent, and no long one is waiting for its delivery. */
  get empty(): boolean {
    return this.#waitingCount === 0 && this.#long === undefined
  }

  /** Whether the queue is at least half empty and would take a message of `length` bytes. */
  hasRoomFor(length: number): boolean {
    const { queueBytesMax, queueMessagesMax } = this.#limits
    const halfEmpty = this.#bytes <= queueBytesMax / 2 && this.#waitingCount <= queueMessagesMax / 2
    return this.empty || (halfEmpty && !this.#full(length))
  }

  /** True if `flush` has something to send. */
  get needsFlush(): boolean {
    return this.#long === undefined ? this.#waitingCount > 0 : this.#long.sent < this.#long.count
  }

  get #waitingCount(): number {
    return this.#waiting.length - this.#gone
  }

  /**
   * Returns false if the queue is full. Copies the message unless it is sent immediately. A small message is
   * sent by the next `flush`, or when the waiting messages fill a pack.
   */
  send(bytes: Uint8Array): boolean {
    const small = this.#isSmall(bytes)
    if (!small && this.empty && !this.#isLong(bytes) && this.#multicast([wholeHeader, bytes])) return true
    if (this.#full(bytes.length)) return false
    this.#waiting.push(new Uint8Array(bytes))
    this.#bytes += bytes.length
    const enough = this.#bytes >= this.#limits.packBytesMax
    if (!small || (enough && !this.#rejected)) this.flush()
    return true
  }

  /** Sends messages until the queue is empty or the daemon rejects one. */
  flush(): void {
    while (this.#flushLong() && this.#waitingCount > 0) {
      const messages = this.#nextPack()
      const [first] = messages
      if (this.#isLong(first)) this.#begin(first)
      else if (!this.#multicast(this.#frame(messages))) return
      this.#shift(messages.length)
    }
  }

  /**
   * Called when one of our own fragments was delivered here. `complete` is true if it completed its message.
   */
  delivered({ number, index }: Pick<Fragment, 'number' | 'index'>, complete: boolean): void {
    if (this.#long?.number !== number) return

    // Any other fragment could be left over from an interrupted attempt.
    if (index === 0) this.#long.partlyDelivered = true
    if (!complete) return
    this.#bytes -= this.#long.bytes.length
    this.#long = undefined
    this.flush()
  }

  /**
   * Called after each view. Views make all members drop unfinished messages, so a partly delivered one starts
   * over.
   */
  viewChanged(): void {
    if (this.#long?.partlyDelivered !== true) return

    this.#long.sent = 0
    this.#long.partlyDelivered = false
    this.flush()
  }

  #full(length: number): boolean {
    if (this.empty) return false
    const { queueBytesMax, queueMessagesMax } = this.#limits
    return this.#bytes + length > queueBytesMax || this.#waitingCount >= queueMessagesMax
  }

  #isLong(bytes: Uint8Array): boolean {
    return bytes.length + wholeHeaderBytes > this.#limits.atomicBytesMax
  }

  /** Whether a pack with this message has room for another one. */
  #isSmall(bytes: Uint8Array): boolean {
    return packHeaderBytes + 2 * packLengthBytes + bytes.length < this.#limits.packBytesMax
  }

  /** Returns the first waiting message, and those after it that fit into the same pack. */
  #nextPack(): [Uint8Array, ...Uint8Array[]] {
    const messages: [Uint8Array, ...Uint8Array[]] = [this.#waiting[this.#gone] as Uint8Array]
    let bytes = packHeaderBytes + packLengthBytes + messages[0].length
    for (let i = this.#gone + 1; i < this.#waiting.length; i++) {
      const message = this.#waiting[i] as Uint8Array
      bytes += packLengthBytes + message.length
      if (bytes > this.#limits.packBytesMax) break
      messages.push(message)
    }
    return messages
  }

  #frame(messages: readonly [Uint8Array, ...Uint8Array[]]): Uint8Array[] {
    return messages.length === 1 ? [wholeHeader, messages[0]] : [encodePack(this.#packMemory, messages)]
  }

  #begin(bytes: Uint8Array): void {
    const count = Math.ceil(bytes.length / this.#partBytes)
    this.#long = { bytes, number: this.#nextNumber, count, sent: 0, partlyDelivered: false }
    this.#nextNumber = (this.#nextNumber + 1) >>> 0
  }

  get #partBytes(): number {
    return this.#limits.atomicBytesMax - fragmentHeaderBytes
  }

  /**
   * Sends the remaining fragments of the long message. Returns true if there is no long message. Otherwise
   * the next message must wait until `delivered` is called for the last fragment.
   */
  #flushLong(): boolean {
    const long = this.#long
    if (long === undefined) return true
    while (long.sent < long.count) {
      const header = encodeFragmentHeader(long.number, long.sent, long.count)
      const begin = long.sent * this.#partBytes
      if (!this.#multicast([header, long.bytes.subarray(begin, begin + this.#partBytes)])) return false
      long.sent++
    }
    return false
  }

  #shift(count: number): void {
    for (const end = this.#gone + count; this.#gone < end; this.#gone++) {
      const message = this.#waiting[this.#gone] as Uint8Array
      if (message !== this.#long?.bytes) this.#bytes -= message.length
    }
    if (this.#gone * 2 < this.#waiting.length) return
    this.#waiting = this.#waiting.slice(this.#gone)
    this.#gone = 0
  }
}
