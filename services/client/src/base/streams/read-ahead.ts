// Decouples a stream of keyed updates from a slow consumer, by buffering the latest update for each key.

import { Lease } from '@quorate/lease'
import { throwIfAborted } from '../abort.ts'

/** Maximum number of unread items. At this limit, a new key has to wait until the consumer reads one. */
const unreadMax = 10_000

interface Keyed {
  readonly key: string
}

/**
 * Yields the items of a source, and keeps reading while the consumer is busy so that it does not fall behind.
 * A new item replaces an unread item with the same key, and inherits its position in the order.
 *
 * @param open returns the source, which must stop when its signal fires
 * @throws the source's error, or the signal's reason
 */
export async function* readAhead<Item extends Keyed>(
  open: (signal: AbortSignal) => AsyncIterable<Item>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Item, void> {
  const reading = new Lease({ signal })
  const buffer = new CoalescingBuffer<Item>()
  const sourceDone = buffer.fill(open, reading.signal).finally(() => buffer.close())

  // The loop below throws the source's error after the last item. Until then, it must not count as unhandled.
  sourceDone.catch(() => {})

  try {
    for (;;) {
      throwIfAborted(signal)

      const item = buffer.shift()
      if (item !== undefined) {
        yield item
      } else if (buffer.isClosed) {
        return await sourceDone
      } else {
        await buffer.waitForChange()
      }
    }
  } finally {
    reading.end()
    buffer.resumeFilling()
  }
}

/** A bounded queue with at most one item per key, for one producer and one consumer. */
class CoalescingBuffer<Item extends Keyed> {
  /** True once no more items will be added. */
  isClosed = false

  readonly #unread = new Map<string, Item>()
  #wakeConsumer: (() => void) | undefined
  #wakeProducer: (() => void) | undefined

  /** Adds all items of a source, pausing whenever the buffer is full. */
  async fill(open: (signal: AbortSignal) => AsyncIterable<Item>, signal: AbortSignal): Promise<void> {
    for await (const item of open(signal)) {
      const wouldOverflow = this.#unread.size >= unreadMax && !this.#unread.has(item.key)
      if (wouldOverflow && !signal.aborted) {
        await new Promise<void>((resolve) => {
          this.#wakeProducer = resolve
        })
      }

      this.#unread.set(item.key, item)
      this.#wakeConsumer?.()
    }
  }

  resumeFilling(): void {
    this.#wakeProducer?.()
  }

  /** Removes and returns the oldest item, if there is one. */
  shift(): Item | undefined {
    const [oldest] = this.#unread.values()
    if (oldest === undefined) return undefined

    this.#unread.delete(oldest.key)
    this.resumeFilling()
    return oldest
  }

  /** Resolves when an item is added or the buffer is closed. */
  waitForChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wakeConsumer = resolve
    })
  }

  close(): void {
    this.isClosed = true
    this.#wakeConsumer?.()
  }
}
