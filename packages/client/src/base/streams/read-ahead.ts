import { Lease } from '@quorate/lease'
import { throwIfAborted } from '../abort.ts'

/** Maximum number of unread items. An item that would exceed it waits until the caller takes another one. */
const unreadMax = 10_000

/**
 * Yields the items of a source, and reads further ones while the caller is busy. Otherwise, a slow caller
 * would fall behind. An item replaces an unread one with the same key, and takes its place in the order.
 *
 * @param open returns the source, which ends when its signal fires
 * @throws what the source throws, or the signal's reason
 */
export async function* readAhead<Item extends { readonly key: string }>(
  open: (signal: AbortSignal) => AsyncIterable<Item>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Item, void> {
  const reading = new Lease({ signal })
  const unread = new Map<string, Item>()
  let hasEnded = false
  let wake = (): void => {}
  let makeRoom = (): void => {}
  const read = async (): Promise<void> => {
    for await (const item of open(reading.signal)) {
      if (unread.size >= unreadMax && !unread.has(item.key) && !reading.signal.aborted) {
        await new Promise<void>((resolve) => {
          makeRoom = resolve
        })
      }
      unread.set(item.key, item)
      wake()
    }
  }
  const end = read().finally(() => {
    hasEnded = true
    wake()
  })
  // The loop below throws the source's error. Until then, the error must not count as unhandled.
  end.catch(() => {})
  try {
    for (;;) {
      throwIfAborted(signal)
      const [next] = unread.values()
      if (next !== undefined) {
        unread.delete(next.key)
        makeRoom()
        yield next
      } else if (hasEnded) {
        return await end
      } else {
        await new Promise<void>((resolve) => {
          wake = resolve
        })
      }
    }
  } finally {
    reading.end()
    makeRoom()
  }
}
