// Polls for something that a benchmark has to wait for, such as a server that is still starting.

import { setTimeout as sleep } from 'node:timers/promises'

const pollIntervalMs = 5

/** This timeout only catches hangs. It is generous because tests run the benchmarks on busy hosts. */
export const timeoutMs = 300_000

/**
 * Returns the first result of `poll`, retrying for as long as it throws or returns `undefined`.
 *
 * @param description completes the error message "Waited … ms for"
 * @throws {Error} after `timeoutMs`, with the last error from `poll` as its cause
 */
export async function eventually<T>(description: string, poll: () => Promise<T | undefined>): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs
  let lastError: unknown

  while (performance.now() < deadlineMs) {
    try {
      const result = await poll()
      if (result !== undefined) return result
    } catch (error) {
      lastError = error
    }
    await sleep(pollIntervalMs)
  }

  const reason = lastError instanceof Error ? `: ${lastError.message}` : ''
  throw new Error(`Waited ${timeoutMs} ms for ${description}${reason}`, { cause: lastError })
}

/** Like `eventually`, but waits for a condition to become true. */
export function eventuallyTrue(description: string, condition: () => Promise<boolean>): Promise<true> {
  return eventually<true>(description, async () => ((await condition()) ? true : undefined))
}
