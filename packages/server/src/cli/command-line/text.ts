// Text for a terminal. Names, values and error messages come from other users, and must not control it.

/** C0 and C1 controls, the overrides of the writing direction, and Unicode's line and paragraph separators. */
const controls = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu

/** Keeps a string on one line of a list or table, by replacing all its control characters. */
export const plain = (line: string): string => line.replace(controls, '\u{fffd}')

/**
 * Returns what to write to stdout or stderr. All output passes through here. A pipe or file gets `data` unchanged. A
 * terminal gets whole lines, with no control characters other than tabs and line endings.
 */
export function formatFor<Data extends string | Uint8Array>(
  { isTTY }: { readonly isTTY?: boolean },
  data: Data,
): Data | string {
  if (!isTTY) return data
  const text = Buffer.from(data).toString().replaceAll('\r\n', '\n')
  return text.replace(/[^\n\t]+/g, plain).replace(/(?<=[^\n])$/, '\n')
}

/** Writes to stdout or stderr, as `formatFor` describes. Returns false if the caller should wait for `drain`. */
export const print = (stream: NodeJS.WriteStream, data: string | Uint8Array): boolean =>
  stream.write(formatFor(stream, data))

/** Aligns the columns of a table. */
export function table(rows: readonly (readonly string[])[]): string {
  const lines = rows.map((row) => row.map(plain))
  const widths = (lines[0] ?? []).map((_, column) =>
    Math.max(...lines.map((line) => line[column]?.length ?? 0)),
  )
  return lines
    .map((line) => line.map((cell, column) => cell.padEnd(widths[column] ?? 0)))
    .map((cells) => cells.join('  ').trimEnd())
    .join('\n')
}
