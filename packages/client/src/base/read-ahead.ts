import { Lease } from '@quorate/lease'
import { throwIfAborted } from './abort.ts'

/** Maximum number of unread items. An item that would exceed it waits until the caller takes another one. */
const unreadMax = 10_000

/**
 * Yields the items of a source, and reads further ones while the caller is busy. Otherwise, a slow caller would fall
 * behind, until the node disconnects it. An item that is already unread is skipped, but `null` moves to the end.
 *
 * @param open returns the source, which ends when its signal fires
 * @throws what the source throws, or the signal's reason
 */
export async function* readAhead(
  open: (signal: AbortSignal) => AsyncIterable<string | null>,
  signal: AbortSignal | undefined,
): AsyncGenerator<string | null, void> {
  const reading = new Lease({ signal })
  const unread = new Set<string | null>()
  let hasEnded = false
  let wake = (): void => {}
  let makeRoom = (): void => {}
  const read = async (): Promise<void> => {
    for await (const item of open(reading.signal)) {
      if (item === null) unread.delete(item)
      if (unread.size >= unreadMax && !unread.has(item) && !reading.signal.aborted)
        await new Promise<void>((resolve) => {
          makeRoom = resolve
        })
      unread.add(item)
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
      const [next] = unread
      if (next !== undefined) {
        unread.delete(next)
        makeRoom()
        yield next
      } else if (hasEnded) return await end
      else
        await new Promise<void>((resolve) => {
          wake = resolve
        })
    }
  } finally {
    reading.end()
    makeRoom()
  }
}
