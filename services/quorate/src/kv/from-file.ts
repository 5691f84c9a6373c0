// Reads the files that `quorate kv export` writes.

import { isUtf8 } from 'node:buffer'
import type { KeyContent } from '@quorate/client'
import { CliError } from '@quorate/server/internal/command-line'
import { keyContent } from '@quorate/store/internal'

/** Checks the whole file before anything is changed. */
export function parseLines(data: Uint8Array, source: string): KeyContent[] {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length)
  if (!isUtf8(bytes)) throw new CliError(1, `${source} must be UTF-8, as "quorate kv export" writes it`)
  const contents: KeyContent[] = []
  // The file may be too long for one string.
  for (let [start, number] = [0, 1]; start < bytes.length; number++) {
    const end = bytes.indexOf('\n', start) + 1 || bytes.length
    const line = bytes.toString('utf8', start, end)
    if (line.trim() !== '') contents.push(parseLine(line, `${source}, line ${number}`))
    start = end
  }
  if (contents.length === 0) throw new CliError(1, `${source} has no keys`)
  return contents
}

function parseLine(line: string, place: string): KeyContent {
  const fail = (problem: string): never => {
    throw new CliError(1, `${place}: ${problem}. A line looks like {"key":"app/size","value":"10"}`)
  }
  let json: unknown
  try {
    json = JSON.parse(line)
  } catch (error) {
    fail((error as Error).message)
  }
  const { data, error } = keyContent.safeParse(json)
  return data ?? fail(error.issues.map(({ path, message }) => [...path, message].join(': ')).join('; '))
}
