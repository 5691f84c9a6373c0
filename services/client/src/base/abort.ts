// Helpers for the `signal` option, with which a caller aborts a call.

import { signalOptionProblem } from '@quorate/util'
import { ServiceError } from './errors.ts'

/** Options for a call whose only option is an abort signal. */
export interface SignalOptions {
  /** Aborts the call. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Checks that a signal, if there is one, was passed as `{ signal }`.
 *
 * @throws {ServiceError} `bad-request` if `options` is not an object, is itself a signal, or has a `signal`
 * that is not an `AbortSignal`
 */
export function checkSignalOption(options: SignalOptions): void {
  const problem = signalOptionProblem(options)
  if (problem !== null) throw new ServiceError('bad-request', problem, { outcome: 'unapplied' })
}

/** Equivalent to `signal.throwIfAborted()`, which is missing in the jsdom environment of Jest 29. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw signal.reason
}
