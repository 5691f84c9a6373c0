/** Maximum number of unread items. An item that would exceed it waits until the caller takes another one. */
const unreadMax = 10_000

/**
 * Yields the items of a source, and reads further ones while the caller is busy. A slow caller receives only the newest
 * item of each key. Otherwise, it would fall behind, until the node disconnects it.
 *
 * @param open returns the source, which ends when its signal fires
 * @param keyOf returns the key of an item. A newer item replaces the unread item with the same key, and takes its
 *   position. Items with the key `null` replace each other, too, but the newer one goes to the end
 * @throws what the source throws
 * @throws the signal's reason, when the signal fires
 */
export async function* readAhead<Item>(
  open: (signal: AbortSignal) => AsyncIterable<Item>,
  keyOf: (item: Item) => string | null,
  signal: AbortSignal,
): AsyncGenerator<Item, void> {
  const stop = new AbortController()
  const unread = new Map<string | null, Item>()
  let hasEnded = false
  let wake = (): void => {}
  let makeRoom = (): void => {}
  const read = async (): Promise<void> => {
    for await (const item of open(AbortSignal.any([signal, stop.signal]))) {
      const key = keyOf(item)
      if (key === null) unread.delete(key)
      if (unread.size >= unreadMax && !unread.has(key) && !stop.signal.aborted)
        await new Promise<void>((resolve) => {
          makeRoom = resolve
        })
      unread.set(key, item)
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
      signal.throwIfAborted()
      const [next] = unread
      if (next !== undefined) {
        unread.delete(next[0])
        makeRoom()
        yield next[1]
      } else if (hasEnded) return await end
      else
        await new Promise<void>((resolve) => {
          wake = resolve
        })
    }
  } finally {
    stop.abort()
    makeRoom()
  }
}
