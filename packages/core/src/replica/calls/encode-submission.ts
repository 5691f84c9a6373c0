// Turns a submitted command into the bytes that go into the log.
//
// Because the group may be upgraded while the command is in flight, its input can have several variants, for
// different versions of the machine. An idempotency key or a caller is attached by wrapping every variant in
// one of Quorate's internal commands.
//
// A long list in an input is accepted although `push(...list)` would overflow the stack, because rejecting it
// would break the reducers that loop over it.

import { QuorateError } from '../../errors.ts'
import type { ParsedCommand } from '../../machine/history/machine-view.ts'
import { withCaller } from '../../machine/run/caller.ts'
import { digestCommand, encodeVariants } from '../../machine/run/commands.ts'
import { type Idempotency, type KeyedInput, keyedCommand } from '../../machine/state/idempotency.ts'
import type { SubmitOptions } from './call-options.ts'

type Command = Omit<ParsedCommand, 'versionError'>

/**
 * Encodes a command together with its idempotency key and its caller, if it has them.
 *
 * @throws {QuorateError} `BadOption` if the result is larger than `bytesMax`
 */
export function encodeSubmission(command: Command, call: SubmitOptions, bytesMax: number): Uint8Array {
  const { idempotency, caller } = call

  let { name, variants } = command
  if (idempotency !== undefined) {
    name = keyedCommand
    variants = addIdempotencyKey(command, idempotency)
  }

  const bytes = encodeVariants(...withCaller(name, variants, caller))
  if (bytes.length > bytesMax) {
    throw new QuorateError(
      'BadOption',
      `The command '${command.name}' has ${bytes.length} bytes, ` +
        `but one message of the transport has room for ${bytesMax}. Split it into smaller commands`,
      { outcome: 'unapplied' },
    )
  }
  return bytes
}

function addIdempotencyKey(command: Command, idempotency: Idempotency): Command['variants'] {
  const { name, rawInput, variants } = command
  const { client, key, notAfterMs = null, retryOn = null, sequence = 0, isOperator = false } = idempotency

  // A retry is recognized by its unparsed input, because the schema may fill in different defaults each time,
  // such as a random id.
  const { fingerprint = [name, rawInput] } = idempotency
  const digest = digestCommand(name, fingerprint)

  return variants.map((variant) => {
    const input: KeyedInput = [
      client,
      key,
      notAfterMs,
      digest,
      name,
      variant.input,
      retryOn,
      sequence,
      isOperator,
    ]
    return { ...variant, input }
  })
}
