// Parses the files that `quorate kv export` writes, which have one JSON object per line and key.

import type { KeyContent } from '@quorate/client'
import { CliError } from '@quorate/server/internal/command-line'
import { keyContent } from '@quorate/store/internal'
import { exitCodes } from '../errors.ts'
import { decodeText } from '../text.ts'

/**
 * Parses and validates a whole file, so that an invalid line is found before anything is imported.
 *
 * @param source names the file in error messages
 * @throws {CliError} if the file is invalid, or has no keys
 */
export function parseExportFile(data: Uint8Array, source: string): KeyContent[] {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length)

  const entries: KeyContent[] = []
  let lineNumber = 0
  for (const line of decodeLines(bytes, source)) {
    lineNumber += 1
    if (line.trim() !== '') entries.push(parseLine(line, `${source}, line ${lineNumber}`))
  }

  if (entries.length === 0) throw new CliError(exitCodes.failure, `${source} has no keys`)
  return entries
}

/** Decodes one line at a time, because the whole file may exceed the maximum length of a string. */
function* decodeLines(bytes: Buffer, source: string): Generator<string> {
  let start = 0

  while (start < bytes.length) {
    const newline = bytes.indexOf('\n', start)
    const end = newline === -1 ? bytes.length : newline + 1
    yield decodeText(bytes.subarray(start, end), source)
    start = end
  }
}

function parseLine(line: string, location: string): KeyContent {
  let json: unknown
  try {
    json = JSON.parse(line)
  } catch (error) {
    throw invalidLineError(location, (error as Error).message)
  }

  const result = keyContent.safeParse(json)
  if (result.success) return result.data

  const problems = result.error.issues.map(({ path, message }) => [...path, message].join(': '))
  throw invalidLineError(location, problems.join('; '))
}

function invalidLineError(location: string, problem: string): CliError {
  return new CliError(
    exitCodes.failure,
    `${location}: ${problem}. A line looks like {"key":"app/size","value":"10"}`,
  )
}
