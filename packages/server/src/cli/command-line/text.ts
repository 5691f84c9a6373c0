// Text for a terminal. Names, values and error messages come from other users, and must not control it.

import { fstatSync, writeFileSync } from 'node:fs'
import { Writable } from 'node:stream'

/**
 * C0 and C1 controls, the overrides of the writing direction, and Unicode's line and paragraph separators.
 */
const controls = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu

/** Keeps a string on one line of a list or table, by replacing all its control characters. */
export const plain = (line: string): string => line.replace(controls, '\u{fffd}')

/**
 * Returns what to write to stdout or stderr. All output passes through here. A pipe or file gets `data`
 * unchanged. A terminal gets whole lines, with no control characters other than tabs and line endings.
 */
export function formatFor<Data extends string | Uint8Array>(
  { isTTY }: { readonly isTTY?: boolean },
  data: Data,
): Data | string {
  if (!isTTY) return data
  const text = Buffer.from(data).toString().replaceAll('\r\n', '\n')
  return text.replace(/[^\n\t]+/g, plain).replace(/(?<=[^\n])$/, '\n')
}

type Output = Writable & { readonly isTTY?: boolean }

/**
 * Exit code if the reader has closed the pipe, as if SIGPIPE had killed the process. Its work may be
 * unfinished.
 */
export const closedPipeCode = 141

/**
 * Returns the standard output. If that is a file, Node.js ignores a partial write. So a disk that fills up
 * during the last write would go unnoticed.
 */
export function openStdout(): Output {
  // Node.js 20 stops resolving the symbolic links of imports after a plain `stat` of a pipe. `bigint` has its
  // own buffer.
  if (!fstatSync(1, { bigint: true }).isFile()) return process.stdout
  return new Writable({
    write(chunk: Buffer, _, done) {
      try {
        writeFileSync(1, chunk)
      } catch (error) {
        return done(error as Error)
      }
      done()
    },
  })
}

/**
 * Writes to stdout or stderr, as `formatFor` describes. Returns false if the caller should wait for `drain`.
 */
export const print = (stream: Output, data: string | Uint8Array): boolean =>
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
