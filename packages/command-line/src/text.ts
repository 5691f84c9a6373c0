// Text for a terminal.

/** Replaces control characters. Names and values come from other users, and could otherwise control the terminal. */
export const plain = (line: string): string => line.replace(/\p{Cc}/gu, '\u{fffd}')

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
