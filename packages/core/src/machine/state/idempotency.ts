// Idempotency keys (R10.8). A session deduplicates a command between its replica and the group. A key extends
// this protection to the remote client, which may send copies of the command through any replica. The group
// remembers each key with the outcome of its command, and gives every copy that same outcome. With sequence
// numbers, one key serves a whole series of commands, and only the latest outcome is kept (R10.12).
//
// This file defines how a key travels with its command, and the errors that a client can get.
// idempotency-keys.ts stores the keys, and keyed-commands.ts checks commands against them.

import { QuorateError, type Rejection } from '../../errors.ts'
import type { Command } from '../run/commands.ts'

/** Makes a command take effect only once, however often it is submitted, and through whichever replicas. */
export interface Idempotency {
  /** Owner of the key, in at most 255 characters. Clients cannot see or block each other's keys. */
  readonly client: string

  /** Identifies the command among those of its client, in at most 255 characters. A UUID works well. */
  readonly key: string

  /**
   * Sequence number of the command, starting at 1. It turns the key into a client id with one open command at
   * a time, as in section 6.3 of Ongaro's dissertation. A higher number replaces the remembered outcome, and
   * a lower one fails with `CommandExpired`. Requires `notAfterMs`. By default, a key identifies one command.
   */
  readonly sequence?: number | undefined

  /**
   * The command's deadline in cluster time, at most a day ahead and the same for all copies. The group
   * rejects the command after this time and keeps the key slightly longer, so a copy can never be mistaken
   * for a new command.
   *
   * Without a deadline, the group keeps the key for `limits.idempotencyKeyMs`, and treats any later copy as a
   * new command.
   */
  readonly notAfterMs?: number | undefined

  /**
   * Values that all copies share, such as the client's request. A command with the same key and another
   * fingerprint fails with `KeyReused`. Default: the command's name and input.
   */
  readonly fingerprint?: readonly unknown[] | undefined

  /** A rejection code that the group should not remember, so that the next copy runs again. Default: none. */
  readonly retryOn?: string | undefined

  /** Whether the key counts against the operators' pool, which other clients cannot fill. Default: false. */
  readonly isOperator?: boolean | undefined
}

/** Name of the envelope that attaches an idempotency key to a command. */
export const keyedCommand = '$once'

/** The envelope's input. `digest` covers the command as the client sent it, before a schema parsed it. */
export type KeyedInput = readonly [
  client: string,
  key: string,
  notAfterMs: number | null,
  digest: number,
  name: string,
  input: unknown,
  retryOn?: string | null,
  sequence?: number,
  isOperator?: boolean,
]

/** Maximum length of a key, and of the name of its client. */
export const idempotencyKeyLengthMax = 255

/** A class of clients whose keys share a memory limit: a service's users, its operators, or everyone else. */
export type IdempotencyPool = 'users' | 'operators' | 'clients'

/** The size of each pool, relative to the limit of the state. */
const poolFraction = 1 / 4

/** A lower state limit does not shrink the pools further, because commands that delete data need keys too. */
const stateBytesMin = 16 * 1024 * 1024

/** Returns how much memory the keys in one pool may use. */
export function findPoolBytesMax(stateBytesMax: number): number {
  return poolFraction * Math.max(stateBytesMax, stateBytesMin)
}

/** Unwraps a `keyedCommand` envelope. Any other command is returned as it is. */
export function withoutKey(command: Command): Command {
  if (command.name !== keyedCommand || !isKeyedInput(command.input)) return command

  const [_client, _key, _notAfterMs, _digest, name, input] = command.input
  return { name, input }
}

/** Returns whether a value is valid as a key, or as the name of a key's client. */
export function isIdempotencyName(name: unknown): boolean {
  return typeof name === 'string' && name !== '' && name.length <= idempotencyKeyLengthMax
}

/** Validates an envelope's input, which any process that Corosync admits could have made up (R14.10). */
export function isKeyedInput(value: unknown): value is KeyedInput {
  if (!Array.isArray(value)) return false

  const [client, key, notAfterMs, digest, name, _input, _retryOn, sequence = 0, isOperator = false] = value
  const isKeyValid = isIdempotencyName(client) && isIdempotencyName(key) && Number.isSafeInteger(sequence)
  const isDeadlineValid = notAfterMs === null || Number.isFinite(notAfterMs)
  const isCommandValid = Number.isFinite(digest) && typeof name === 'string' && name !== keyedCommand

  return isKeyValid && isDeadlineValid && isCommandValid && typeof isOperator === 'boolean'
}

/**
 * The reasons for which the group rejects a command because of its key. A session stores them like a
 * reducer's rejection codes, and the submitting replica turns them into errors.
 */
export type KeyRejectionCode = '$reused' | '$late' | '$forgotten' | '$superseded' | '$early' | '$full'

interface KeyError extends Pick<QuorateError, 'code' | 'message'> {
  readonly outcome: 'unapplied' | 'unknown'
}

const keyErrors: Readonly<Record<KeyRejectionCode, KeyError>> = {
  $reused: {
    code: 'KeyReused',
    outcome: 'unapplied',
    message:
      'This idempotency key was already used for another command or input. Use a new key for each command',
  },
  $late: {
    code: 'CommandExpired',
    outcome: 'unapplied',
    message: 'The deadline of the command has passed. It was not applied, and never will be',
  },
  $forgotten: {
    code: 'CommandExpired',
    outcome: 'unknown',
    message:
      'The deadline of the command passed long ago. The group no longer knows whether it applied an earlier copy',
  },
  $superseded: {
    code: 'CommandExpired',
    outcome: 'unknown',
    message:
      'This client id has since sent a command with a higher sequence number. Use a separate id for each concurrent command',
  },
  $early: {
    code: 'InvalidInput',
    outcome: 'unapplied',
    message: 'The deadline of the command must be a cluster time that is at most a day ahead',
  },
  $full: {
    code: 'TooManyKeys',
    outcome: 'unapplied',
    message:
      'The idempotency keys of this client have reached limits.idempotencyBytesMax, or their share of the memory. Try again when some have expired',
  },
}

/** Returns the error for a rejection with a `KeyRejectionCode`, or `null` for any other rejection. */
export function rejectionError(rejection: Rejection): QuorateError | null {
  if (!Object.hasOwn(keyErrors, rejection.code)) return null

  const { code, outcome, message } = keyErrors[rejection.code as KeyRejectionCode]
  return new QuorateError(code, message, { outcome })
}
