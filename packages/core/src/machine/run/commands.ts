// PROPOSE messages and timers contain each command as its length (4 bytes), name and input. The lengths let a
// reader jump back to earlier commands, which may have to run again when a command is rejected
// (application-state.ts).
//
// If the build has several versions of its machine, the input is followed by the versions whose schemas parse
// it that way. More such pairs can follow. A version that is not listed does not apply the command (R10.9).

import { digestOf } from '../../digest.ts'
import { QuorateError } from '../../errors.ts'
import type { CommandsBody } from '../../model/entry.ts'
import { Reader, read } from '../data/decode.ts'
import { encodeAll, encodeCanonical } from '../data/encode.ts'
import { tag } from '../data/format.ts'
import { unknownEnd, valueEnd } from '../data/value-end.ts'
import { withoutKey } from '../state/idempotency.ts'
import { type Caller, readCaller } from './caller.ts'

const lengthBytes = 4

export interface Command {
  readonly name: string
  readonly input: unknown
}

/** An input as some versions of the machine parse it. */
export interface InputVariant {
  readonly input: unknown
  /** Left out if the group can run only one version. */
  readonly versions?: readonly number[]
}

/** Why a function of the machine runs. */
export interface CallCause {
  /** For commands of clients, the caller, if the command has one. */
  readonly caller?: Caller | null
  /** For timers and `done`, whether a user has caused the timer or effect. */
  readonly isByUser?: boolean
  /** For timers, the time for which the timer was scheduled. */
  readonly dueMs?: number | null
  /** For timers, whether the timer runs again later if a limit rejects it (R10.11). */
  readonly mayPostpone?: boolean
  /**
   * For timers, the memory that the timer took; 0 if it stays scheduled. Its function may always reuse this
   * room.
   */
  readonly freedBytes?: number
}

/**
 * Commands to be applied in order: those of clients, timers that are due, or the `done` functions of ended
 * effects. A command may be read several times, each time with a new copy of its input.
 */
export interface CommandSource extends CallCause {
  /**
   * Number of commands. It can grow: if a `done` function stops another effect, the `done` of that effect is
   * added.
   */
  readonly count: number
  /** Name of the command that was read last; `null` if nothing must run, as for a cancelled timer. */
  readonly name: string | null
  readonly input: unknown
  /** Reads the command at `place` into `name`, `input` and the fields of its cause. */
  read(place: number): void
  /** Called after the command at `place` was rejected. The source may then drop all later commands. */
  noteRejection?(place: number): void
  /** Returns all commands as `encodeCommand` does, one after the other. */
  encoded(): Uint8Array
}

/** Encodes one command. Throws `Unserializable`, with the outcome `'unapplied'`, if it cannot be sent. */
export const encodeCommand = (name: string, input: unknown): Uint8Array => encodeVariants(name, [{ input }])

/** Like `encodeCommand`, with an input for each version that may apply the command. */
export function encodeVariants(name: string, variants: readonly InputVariant[]): Uint8Array {
  const values: unknown[] = [name]
  for (const { input, versions } of variants) {
    if (versions === undefined) values.push(input)
    else values.push(input, versions)
  }
  const bytes = encodeInput(name, () => encodeAll(values, lengthBytes))
  new DataView(bytes.buffer, bytes.byteOffset, lengthBytes).setUint32(0, bytes.length - lengthBytes, true)
  return bytes
}

/**
 * Returns a digest that is equal for copies of a command, even if their fields have another order (R10.8).
 */
export const digestCommand = (name: string, fingerprint: readonly unknown[]): number =>
  digestOf(encodeInput(name, () => encodeCanonical(fingerprint)))

function encodeInput(name: string, encode: () => Uint8Array): Uint8Array {
  try {
    return encode()
  } catch (cause) {
    if (!(cause instanceof QuorateError)) throw cause
    const message = `The input of command '${name}': ${cause.message}`
    throw new QuorateError(cause.code, message, { cause, outcome: 'unapplied' })
  }
}

export class CommandBatch implements CommandSource {
  readonly count: number
  readonly #starts: readonly number[]
  readonly #bytes: Uint8Array
  readonly #reader: Reader
  readonly #first: number
  readonly #version: number
  name: string | null = null
  input: unknown

  /**
   * @param total number of commands in `bytes`. The batch starts at place `from`, and ends before place `to`
   * @param version the version of the machine that applies the commands. With 0, each command has its first
   * input
   */
  constructor(bytes: Uint8Array, total: number, from = 0, to: number = total, version = 0) {
    this.#version = version
    this.count = to - from
    this.#first = from
    this.#starts = startsOf(bytes, total)
    this.#bytes = bytes
    this.#reader = new Reader(bytes)
  }

  read(place: number): void {
    const start = this.#starts[this.#first + place] as number
    const end = (this.#starts[this.#first + place + 1] as number) - lengthBytes
    const reader = this.#reader
    reader.seek(start, end)
    this.name = String(read(reader))
    this.input = read(reader)
    while (reader.left > 0 && this.#version !== 0) {
      const versions = read(reader)
      if (Array.isArray(versions) && versions.includes(this.#version)) return
      if (reader.left === 0) this.name = null
      else this.input = read(reader)
    }
  }

  encoded(): Uint8Array {
    const from = this.#starts[this.#first] as number
    const to = this.#starts[this.#first + this.count] as number
    return this.#bytes.subarray(from - lengthBytes, to - lengthBytes)
  }
}

/**
 * Yields the commands without their callers and idempotency keys.
 *
 * @param version as for `CommandBatch`. A command without an input for this version has an empty name
 * @throws {QuorateError} `Malformed`: a command is damaged
 */
export function* commandsOf(body: Pick<CommandsBody, 'commands' | 'count'>, version = 0): Generator<Command> {
  for (const { name, input } of callsOf(body, version)) yield { name, input }
}

/** Like `commandsOf`, with the name of each command's caller, if it has one. */
export function* callsOf(
  body: Pick<CommandsBody, 'commands' | 'count'>,
  version: number,
): Generator<Command & { readonly caller: string | undefined }> {
  const batch = new CommandBatch(body.commands, body.count, 0, body.count, version)
  for (let place = 0; place < batch.count; place++) {
    batch.read(place)
    const called = readCaller(batch.name, batch.input)
    const { name, input } = called ?? batch
    yield { ...withoutKey({ name: name ?? '', input }), caller: called?.caller.name }
  }
}

/**
 * Returns whether the machine can decode commands of a peer (R4.1). Damaged commands in the log would stop
 * every replica, and again after each restart. Checks only lengths and kinds, which is much faster than
 * decoding.
 */
export function isReadable({ commands, count }: CommandsBody): boolean {
  try {
    const starts = startsOf(commands, count)
    return starts
      .slice(0, count)
      .every((start, place) => isCommand(commands, start, (starts[place + 1] as number) - lengthBytes))
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'Malformed') return false
    throw error
  }
}

function isCommand(bytes: Uint8Array, start: number, end: number): boolean {
  if (bytes[start] !== tag.string && bytes[start] !== tag.utf16) return false
  const inputStart = valueEnd(bytes, start, end, 0)
  if (inputStart === unknownEnd) return false
  if (valueEnd(bytes, inputStart, end, 0) === end) return true
  // The input is damaged, contains a bigint, or is followed by versions. `read` throws only if something is
  // damaged.
  const reader = new Reader(bytes.subarray(inputStart, end))
  do {
    read(reader)
    if (reader.left > 0 && !Array.isArray(read(reader))) return false
  } while (reader.left > 0)
  return true
}

/**
 * Returns the position of each command's name, and the position that the name of one more command would have.
 */
function startsOf(bytes: Uint8Array, count: number): number[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const starts: number[] = [lengthBytes]
  let at = 0
  for (let place = 0; place < count && at + lengthBytes <= bytes.length; place++) {
    at += lengthBytes + view.getUint32(at, true)
    starts.push(at + lengthBytes)
  }
  if (starts.length !== count + 1 || at !== bytes.length) {
    throw new QuorateError('Malformed', `A batch of ${bytes.length} bytes does not hold ${count} commands`)
  }
  return starts
}
