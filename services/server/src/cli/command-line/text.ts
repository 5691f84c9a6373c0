// Prints text safely. Names, values and error messages may come from other users, who must not be able to
// control the reader's terminal with escape sequences.

import { fstatSync, writeFileSync } from 'node:fs'
import { Writable } from 'node:stream'

type Output = Writable & { readonly isTTY?: boolean }

const stdoutFd = 1

/** C0 and C1 controls, bidirectional controls, and the Unicode line and paragraph separators. */
const controlCharacters = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu

/**
 * The exit code for when the reader closes the pipe, the same as if SIGPIPE had killed the process. It is not
 * zero because the command's work may be unfinished.
 */
export const closedPipeCode = 141

/** Replaces every control character with U+FFFD, which also keeps the string on one line. */
export function plain(line: string): string {
  return line.replace(controlCharacters, '\u{fffd}')
}

/**
 * Prepares data for stdout or stderr. All output passes through here. A pipe or file gets the data unchanged,
 * while a terminal gets complete lines with no control characters other than tabs and newlines.
 */
export function formatFor<Data extends string | Uint8Array>(
  { isTTY }: { readonly isTTY?: boolean },
  data: Data,
): Data | string {
  if (!isTTY) return data

  const text = Buffer.from(data).toString().replaceAll('\r\n', '\n')
  const sanitized = text.replace(/[^\n\t]+/g, plain)
  return sanitized === '' || sanitized.endsWith('\n') ? sanitized : `${sanitized}\n`
}

/**
 * Returns a stream for stdout that reports every write error. When stdout is a file, `process.stdout` ignores
 * partial writes, so a disk that fills up during the last write would go unnoticed.
 */
export function openStdout(): Output {
  if (!fstatSync(stdoutFd).isFile()) return process.stdout

  return new Writable({
    write(chunk: Buffer, _, done) {
      try {
        writeFileSync(stdoutFd, chunk)
      } catch (error) {
        return done(error as Error)
      }
      done()
    },
  })
}

/** Writes data as prepared by {@link formatFor}. Returns false if the caller should wait for `drain`. */
export function print(stream: Output, data: string | Uint8Array): boolean {
  return stream.write(formatFor(stream, data))
}

/** Formats rows as left-aligned columns. The first row determines how many columns are aligned. */
export function table(rows: readonly (readonly string[])[]): string {
  const safeRows = rows.map((row) => row.map(plain))
  const firstRow = safeRows[0] ?? []
  const widths = firstRow.map((_, column) =>
    safeRows.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0),
  )

  const lines = safeRows.map((row) => {
    const cells = row.map((cell, column) => cell.padEnd(widths[column] ?? 0))
    return cells.join('  ').trimEnd()
  })
  return lines.join('\n')
}
