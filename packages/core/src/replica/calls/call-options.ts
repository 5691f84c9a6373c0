// How long a call may take: until its deadline, or until its signal fires.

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
  /** Longest duration of the call in milliseconds. */
  readonly deadlineMs?: number | undefined
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined
}

/** The options of a call that submits one command. */
export interface OnceOptions extends CallOptions {
  /** Key of one command, for which a remote client may ask more than once. Reads ignore it. */
  readonly idempotency?: Idempotency | undefined
}

/** The argument of `replica.with`. */
export interface SubmitOptions extends OnceOptions {
  /** The client for which the commands are submitted. Reducers get it as `ctx.caller`. Reads ignore it. */
  readonly caller?: Caller | undefined
  /**
   * True if the inputs are already what the reducers get, so that no schema parses them again. Another
   * version of the machine applies such a command only if it has the same schema for it (R10.9). Default:
   * false.
   */
  readonly isParsed?: boolean | undefined
  /**
   * Called before a command's outcome, with the time that its reducer took on this replica, in milliseconds.
   * It is not called for a copy that gets a remembered outcome. It must not throw. Reads ignore it.
   */
  readonly onApplied?: ((costMs: number) => void) | undefined
}

/** Why a call was given up. This is also the code of the call's error. */
export type GiveUpReason = 'DeadlineExceeded' | 'Aborted'

const nothing = (): void => {}

/**
 * Calls `giveUp` after the deadline, or when the signal fires. Returns a function that stops waiting for
 * both.
 */
export function onGiveUp(
  clock: Clock,
  call: CallOptions,
  giveUp: (reason: GiveUpReason, cause?: unknown) => void,
): () => void {
  const { deadlineMs, signal } = call
  if (deadlineMs === undefined && signal === undefined) return nothing
  const stop = (reason: GiveUpReason): void => {
    end()
    giveUp(reason, reason === 'Aborted' ? signal?.reason : undefined)
  }
  const isEndless = deadlineMs === undefined || deadlineMs === Number.POSITIVE_INFINITY
  const cancel = isEndless ? nothing : clock.setTimer(deadlineMs, () => stop('DeadlineExceeded'))
  const unlisten = signal === undefined ? nothing : onAbort(signal, () => stop('Aborted'))
  const end = (): void => {
    cancel()
    unlisten()
  }
  return end
}

/** Throws `BadOption` if `options` is no object or a bare signal, or if its `signal` is no signal. */
export function checkSignalOption(options: Pick<CallOptions, 'signal'>): void {
  const problem = signalOptionProblem(options)
  if (problem !== null) bad(problem)
}

function bad(message: string): never {
  throw new QuorateError('BadOption', message, { outcome: 'unapplied' })
}

const callNames = namesOf<CallOptions>({ deadlineMs: true, signal: true })

/** @param known names of the options that the call accepts */
export function checkCallOptions(call: CallOptions, known: readonly string[] = callNames): void {
  if (typeof call !== 'object' || call === null) {
    bad(`The options of a call must be an object with ${known.join(' and ')} (got ${inspect(call)})`)
  }
  checkSignalOption(call)
  const problem = unknownName(Object.keys(call), known, 'option ')
  if (problem !== null) bad(`Options of a call: ${problem}`)
  const { deadlineMs } = call
  if (deadlineMs !== undefined && !(typeof deadlineMs === 'number' && deadlineMs >= 0)) {
    bad(`deadlineMs must be a number of milliseconds, at least 0 (got ${inspect(deadlineMs)})`)
  }
}

const onceNames = namesOf<OnceOptions>({ deadlineMs: true, signal: true, idempotency: true })

/** @param further names of the call's other options */
export function checkOnceOptions(call: OnceOptions, further: readonly string[] = []): void {
  checkCallOptions(call, [...onceNames, ...further])
  if (call.idempotency !== undefined) checkIdempotency(Object(call.idempotency))
}

const submitNames = namesOf<SubmitOptions>({
  deadlineMs: true,
  signal: true,
  idempotency: true,
  caller: true,
  isParsed: true,
  onApplied: true,
})
const idempotencyNames = namesOf<Idempotency>({
  client: true,
  key: true,
  sequence: true,
  notAfterMs: true,
  fingerprint: true,
  retryOn: true,
  isOperator: true,
})

export function checkSubmitOptions(call: SubmitOptions): void {
  checkCallOptions(call, submitNames)
  if (call.caller !== undefined && !isCaller(call.caller)) {
    bad(`caller must be an object with the strings name and role (got ${inspect(call.caller)})`)
  }
  if (call.onApplied !== undefined && typeof call.onApplied !== 'function') {
    bad(`onApplied must be a function (got ${inspect(call.onApplied)})`)
  }
  if (call.idempotency !== undefined) checkIdempotency(Object(call.idempotency))
}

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
  for (const [name, text] of Object.entries({ client, key })) {
    if (!isIdempotencyName(text)) {
      bad(`idempotency.${name} must have 1 to ${idempotencyKeyLengthMax} characters (got ${inspect(text)})`)
    }
  }
  if (sequence !== undefined && !(Number.isSafeInteger(sequence) && sequence >= 1)) {
    bad(`idempotency.sequence must be a whole number of at least 1 (got ${inspect(sequence)})`)
  }
  if ((notAfterMs !== undefined || sequence !== undefined) && !Number.isFinite(notAfterMs)) {
    bad(`idempotency.notAfterMs must be a cluster time in milliseconds (got ${inspect(notAfterMs)})`)
  }
  if (!Array.isArray(fingerprint)) {
    bad(`idempotency.fingerprint must be an array (got ${inspect(fingerprint)})`)
  }
  if (typeof retryOn !== 'string') {
    bad(`idempotency.retryOn must be the code of a rejection (got ${inspect(retryOn)})`)
  }
  if (typeof isOperator !== 'boolean') {
    bad(`idempotency.isOperator must be a boolean (got ${inspect(isOperator)})`)
  }
  const problem = unknownName(Object.keys(idempotency), idempotencyNames, 'option idempotency.')
  if (problem !== null) bad(`Options of a call: ${problem}`)
}

export function throwIfAborted({ signal }: CallOptions): void {
  if (signal?.aborted === true) {
    throw new QuorateError('Aborted', 'The signal had already fired when the call was made', {
      cause: signal.reason,
      outcome: 'unapplied',
    })
  }
}

/** Functions to call when a signal fires. */
const listenersTo = new WeakMap<AbortSignal, Set<() => void>>()

/**
 * Calls `listener` when `signal` fires. The signal must not have fired yet. Returns a function that removes
 * the listener.
 *
 * Many calls may share one signal. Node.js warns of a leak if a signal has more than ten listeners, so only
 * `callListeners` is added to it. The call that ends last removes `callListeners`, because Node.js keeps a
 * signal of `AbortSignal.any` in RAM while it has listeners.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = listenersTo.get(signal) ?? new Set()
  listenersTo.set(signal, listeners.add(listener))
  signal.addEventListener('abort', callListeners)
  return () => {
    listeners.delete(listener)
    if (listeners.size === 0) signal.removeEventListener('abort', callListeners)
  }
}

function callListeners({ target }: Event): void {
  for (const listener of listenersTo.get(target as AbortSignal) ?? []) listener()
}
