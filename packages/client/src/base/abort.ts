/** Replaces the method of `AbortSignal`, which the jsdom of jest 29 lacks. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw signal.reason
}
