// Reads from watches, whichever interface they come from.

/**
 * Reads until `count` items have arrived, and leaves the stream open.
 *
 * @param countItems returns the number of items in one of the stream's values
 */
export async function readItems<Value>(
  stream: AsyncIterator<Value>,
  count: number,
  countItems: (value: Value) => number = () => 1,
): Promise<void> {
  for (let missing = count; missing > 0;) {
    const { value, done } = await stream.next()
    if (done) throw new Error(`A stream has ended before the last ${missing} of ${count} items.`)

    missing -= countItems(value)
  }
}

/** Like `readItems`, and then closes the stream. */
export async function readAndClose<Value>(
  stream: AsyncIterator<Value>,
  count: number,
  countItems?: (value: Value) => number,
): Promise<void> {
  await readItems(stream, count, countItems)
  await stream.return?.()
}

/** Returns the number of values in a finite stream. */
export async function countAll(stream: AsyncIterable<unknown>): Promise<number> {
  let count = 0
  for await (const _value of stream) count += 1
  return count
}
