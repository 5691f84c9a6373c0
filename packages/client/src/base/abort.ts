import { signalOptionProblem } from '@quorate/util'
import { ServiceError } from './errors.ts'

/** The options of a call that can only be aborted. */
export interface SignalOptions {
  /** Aborts the call. */
  readonly signal?: AbortSignal | undefined
}

/**
 * @throws {ServiceError} `bad-request`: `options` is no object or a bare signal, or its `signal` is no signal
 */
export function checkSignalOption(options: SignalOptions): void {
  const problem = signalOptionProblem(options)
  if (problem !== null) throw new ServiceError('bad-request', problem, { outcome: 'unapplied' })
}

/** Replaces the method of `AbortSignal`, which the jsdom of jest 29 lacks. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw signal.reason
}
