// Text from and for people.

import { isUtf8 } from 'node:buffer'
import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import type { Io } from '@quorate/server/internal/command-line'
import { CliError, plain } from '@quorate/server/internal/command-line'

export const describeFile = (file: string): string => (file === '-' ? 'The standard input' : file)

/** Reads a file, or the standard input for `-`. */
export async function readFileOrInput(file: string, io: Io): Promise<Uint8Array> {
  try {
    return await (file === '-' ? io.input() : readFile(file))
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EISDIR') throw new CliError(1, `${resolve(file)} is a directory. Name a file`)
    if (code !== 'ENOENT') throw error
    throw new CliError(1, `There is no file ${resolve(file)}`)
  }
}

/** Decodes UTF-8. @throws {Error} the data is something else, which decoding would change */
export function decodeText(data: Uint8Array, subject: string, advice: string): string {
  if (isUtf8(data)) return Buffer.from(data).toString()
  throw new Error(`${subject} must be UTF-8 text. ${advice}`)
}

/** Returns the start of a value on one line. */
export function brief(value: string): string {
  const line = value.trim().replaceAll(/\s+/g, ' ')
  return plain(line.length > 200 ? `${line.slice(0, 199)}…` : line)
}
