// The options that calls on a replica share, and their validation. A call is cancelled when its deadline
// passes or its signal fires, and `onCancel` lets the code that serves it watch for both.

import { inspect } from 'node:util'
import { signalOptionProblem } from '@quorate/util'
import { namesOf, unknownName } from '../../check-options.ts'
import { QuorateError } from '../../errors.ts'
import { type Caller, isCaller } from '../../machine/run/caller.ts'
import {
  type Idempotency,
  idempotencyKeyLengthMax,
  isIdempotencyName,
} from '../../machine/state/idempotency.ts'
import type { Clock } from '../../ports/clock.ts'

/** Limits how long a call may take. Without a limit, the call waits as long as the replica is open. */
export interface CallOptions {
  /** Maximum duration of the call, in milliseconds. */
  readonly deadlineMs?: number | undefined

  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined
}

/** The options of a call that submits one command. */
export interface OnceOptions extends CallOptions {
  /** Identifies the command, so that it is applied only once even if a client retries it. Reads ignore it. */
  readonly idempotency?: Idempotency | undefined
}

/** The argument of `replica.with`. */
export interface SubmitOptions extends OnceOptions {
  /** The client on whose behalf commands are submitted. Reducers see it as `ctx.caller`. Reads ignore it. */
  readonly caller?: Caller | undefined

  /**
   * True if the inputs have already been parsed, in which case they reach the reducers without passing
   * through a schema. Another version of the machine applies such a command only if it has the same schema
   * for it (R10.9). Default: false.
   */
  readonly isParsed?: boolean | undefined

  /**
   * Called just before a command's promise settles, with the time that its reducer took on this replica, in
   * milliseconds. It must not throw, and it is not called for a retry that receives a stored outcome. Reads
   * ignore it.
   */
  readonly onApplied?: ((costMs: number) => void) | undefined
}

/** Why a call was cancelled. This is also the code of the call's error. */
export type CancelReason = 'DeadlineExceeded' | 'Aborted'

const noop = (): void => {}

/**
 * Calls `listener` when the call's deadline passes or its signal fires, whichever happens first. Returns a
 * function that disarms both, for use when the call completes.
 */
export function onCancel(
  clock: Clock,
  call: CallOptions,
  listener: (reason: CancelReason, cause?: unknown) => void,
): () => void {
  const { deadlineMs, signal } = call
  if (deadlineMs === undefined && signal === undefined) return noop

  const cancel = (reason: CancelReason): void => {
    disarm()
    listener(reason, reason === 'Aborted' ? signal?.reason : undefined)
  }

  const hasDeadline = deadlineMs !== undefined && deadlineMs !== Number.POSITIVE_INFINITY
  const stopTimer = hasDeadline ? clock.setTimer(deadlineMs, () => cancel('DeadlineExceeded')) : noop
  const stopListening = signal === undefined ? noop : onAbort(signal, () => cancel('Aborted'))

  const disarm = (): void => {
    stopTimer()
    stopListening()
  }
  return disarm
}

/** Returns the deadline for the next step of a call that started at `startMs` on the monotonic clock. */
export function remainingDeadlineMs(
  clock: Clock,
  { deadlineMs }: CallOptions,
  startMs: number,
): number | undefined {
  if (deadlineMs === undefined || deadlineMs === 0) return deadlineMs

  const elapsedMs = clock.monotonicMs() - startMs
  return Math.max(0, deadlineMs - elapsedMs)
}

export function throwIfAborted({ signal }: CallOptions): void {
  if (signal?.aborted === true) {
    throw new QuorateError('Aborted', 'The signal had already fired when the call was made', {
      cause: signal.reason,
      outcome: 'unapplied',
    })
  }
}

const listenersBySignal = new WeakMap<AbortSignal, Set<() => void>>()

/**
 * Calls `listener` when `signal` fires, which it must not have done yet. Returns a function that removes the
 * listener.
 *
 * Many calls may share one signal, but Node.js warns of a leak once a signal has more than ten listeners. We
 * therefore keep the listeners ourselves and register only `dispatchAbort`. It is removed along with the last
 * listener, because Node.js does not free a signal from `AbortSignal.any` while anything listens to it.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = listenersBySignal.get(signal) ?? new Set()
  listeners.add(listener)
  listenersBySignal.set(signal, listeners)
  signal.addEventListener('abort', dispatchAbort)

  return () => {
    listeners.delete(listener)
    if (listeners.size === 0) signal.removeEventListener('abort', dispatchAbort)
  }
}

function dispatchAbort({ target }: Event): void {
  const listeners = listenersBySignal.get(target as AbortSignal) ?? []
  for (const listener of listeners) listener()
}

const callOptionNames = namesOf<CallOptions>({ deadlineMs: true, signal: true })

const onceOptionNames = namesOf<OnceOptions>({ deadlineMs: true, signal: true, idempotency: true })

const submitOptionNames = namesOf<SubmitOptions>({
  deadlineMs: true,
  signal: true,
  idempotency: true,
  caller: true,
  isParsed: true,
  onApplied: true,
})

const idempotencyOptionNames = namesOf<Idempotency>({
  client: true,
  key: true,
  sequence: true,
  notAfterMs: true,
  fingerprint: true,
  retryOn: true,
  isOperator: true,
})

/** Throws `BadOption` if `options` is not an object, is itself a signal, or has an invalid `signal`. */
export function checkSignalOption(options: Pick<CallOptions, 'signal'>): void {
  const problem = signalOptionProblem(options)
  if (problem !== null) badCallOption(problem)
}

export function checkCallOptions(call: CallOptions, allowedNames: readonly string[] = callOptionNames): void {
  if (typeof call !== 'object' || call === null) {
    badCallOption(
      `The options of a call must be an object with ${allowedNames.join(' and ')} (got ${inspect(call)})`,
    )
  }
  checkSignalOption(call)

  const problem = unknownName(Object.keys(call), allowedNames, 'option ')
  if (problem !== null) badCallOption(`Options of a call: ${problem}`)

  const { deadlineMs } = call
  const isValidDeadline = deadlineMs === undefined || (typeof deadlineMs === 'number' && deadlineMs >= 0)
  if (!isValidDeadline) {
    badCallOption(`deadlineMs must be a number of milliseconds, at least 0 (got ${inspect(deadlineMs)})`)
  }
}

/** @param extraNames other options that the call accepts, whose values the caller checks */
export function checkOnceOptions(call: OnceOptions, extraNames: readonly string[] = []): void {
  checkCallOptions(call, [...onceOptionNames, ...extraNames])
  if (call.idempotency !== undefined) checkIdempotency(Object(call.idempotency))
}

export function checkSubmitOptions(call: SubmitOptions): void {
  checkCallOptions(call, submitOptionNames)

  if (call.caller !== undefined && !isCaller(call.caller)) {
    badCallOption(`caller must be an object with the strings name and role (got ${inspect(call.caller)})`)
  }
  if (call.onApplied !== undefined && typeof call.onApplied !== 'function') {
    badCallOption(`onApplied must be a function (got ${inspect(call.onApplied)})`)
  }
  if (call.idempotency !== undefined) checkIdempotency(Object(call.idempotency))
}

/** Callers wrap the value in `Object()`, so that even `null` fails with `BadOption`, not a `TypeError`. */
function checkIdempotency(idempotency: Idempotency): void {
  const {
    client,
    key,
    sequence,
    notAfterMs,
    retryOn = '',
    fingerprint = [],
    isOperator = false,
  } = idempotency

  checkIdempotencyName('client', client)
  checkIdempotencyName('key', key)

  const hasSequence = sequence !== undefined
  if (hasSequence && (!Number.isSafeInteger(sequence) || sequence < 1)) {
    badCallOption(`idempotency.sequence must be a whole number of at least 1 (got ${inspect(sequence)})`)
  }

  // `notAfterMs` is optional unless there is a sequence number.
  if ((notAfterMs !== undefined || hasSequence) && !Number.isFinite(notAfterMs)) {
    badCallOption(
      `idempotency.notAfterMs must be a cluster time in milliseconds (got ${inspect(notAfterMs)})`,
    )
  }

  if (!Array.isArray(fingerprint)) {
    badCallOption(`idempotency.fingerprint must be an array (got ${inspect(fingerprint)})`)
  }
  if (typeof retryOn !== 'string') {
    badCallOption(`idempotency.retryOn must be the code of a rejection (got ${inspect(retryOn)})`)
  }
  if (typeof isOperator !== 'boolean') {
    badCallOption(`idempotency.isOperator must be a boolean (got ${inspect(isOperator)})`)
  }

  const problem = unknownName(Object.keys(idempotency), idempotencyOptionNames, 'option idempotency.')
  if (problem !== null) badCallOption(`Options of a call: ${problem}`)
}

function checkIdempotencyName(field: 'client' | 'key', value: string): void {
  if (!isIdempotencyName(value)) {
    badCallOption(
      `idempotency.${field} must have 1 to ${idempotencyKeyLengthMax} characters (got ${inspect(value)})`,
    )
  }
}

function badCallOption(message: string): never {
  throw new QuorateError('BadOption', message, { outcome: 'unapplied' })
}
