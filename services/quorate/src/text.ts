// Helpers for reading text from files and formatting it for the terminal.

import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { CliError, type Io, plain } from '@quorate/server/internal/command-line'
import { readIfExists } from '@quorate/server/internal/commands'
import { findCompression } from '@quorate/storage/internal/compression'
import { exitCodes } from './errors.ts'

export interface OutputOptions {
  /** True if the user passed `--json`. */
  readonly json?: boolean | undefined
}

/** The description of `--json` in the help of most commands. */
export const jsonHelp = 'print one JSON object per line'

const abbreviationLengthMax = 200

/** Names a file argument at the start of a sentence. */
export function describeFile(file: string): string {
  return file === '-' ? 'The standard input' : file
}

/**
 * Reads a file, or the standard input if `file` is `-`.
 *
 * @throws {CliError} if the file is missing or compressed
 */
export async function readFileOrInput(file: string, io: Io): Promise<Uint8Array> {
  const data = await readBytes(file, io)

  const compression = findCompression(data)
  if (compression === null) return data

  const { name, hint } = compression
  throw new CliError(exitCodes.failure, `${describeFile(file)} is compressed with ${name}. ${hint}`)
}

async function readBytes(file: string, io: Io): Promise<Uint8Array> {
  try {
    return await (file === '-' ? io.input() : readFile(file))
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EISDIR') {
      throw new CliError(exitCodes.failure, `${resolve(file)} is a directory. Name a file`)
    }
    if (code === 'ENOENT') throw new CliError(exitCodes.failure, `There is no file ${resolve(file)}`)
    throw error
  }
}

/**
 * Reads a host's configuration file, and treats a missing file as empty. It need not be valid UTF-8, because
 * Corosync allows any bytes in a comment.
 */
export function readTextOrEmpty(path: string): string {
  const content = readIfExists(path)
  return content === null ? '' : new TextDecoder().decode(content)
}

/** Reads a JSON file without validating its shape. Returns `null` if the file is missing. */
export function readJsonOrNull<T>(path: string): T | null {
  const content = readIfExists(path)
  return content === null ? null : JSON.parse(content.toString())
}

/**
 * Decodes a user's file, without its byte order mark.
 *
 * @param source names the file in the error message
 * @throws {CliError} if the data is not valid UTF-8, because decoding would silently alter it
 */
export function decodeText(data: Uint8Array, source: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(data)
  } catch {
    throw new CliError(exitCodes.failure, `${source} must be UTF-8 text. Convert it, for example with iconv`)
  }
}

/** Collapses a value into a single printable line, and truncates it if it is long. */
export function abbreviate(value: string): string {
  const line = value.trim().replaceAll(/\s+/g, ' ')
  if (line.length <= abbreviationLengthMax) return plain(line)

  return plain(`${line.slice(0, abbreviationLengthMax - 1)}…`)
}

/** Formats a count with its noun, as in `1 job` or `2 jobs`. */
export function formatCount(count: number, noun: string): string {
  return count === 1 ? `1 ${noun}` : `${count} ${noun}s`
}

/** Formats a time in ISO 8601, without fractional seconds. */
export function formatTimestamp(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+/, '')
}
