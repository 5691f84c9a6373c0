import { setTimeout as sleep } from 'node:timers/promises'

const pauseMs = 5
/** Time limit of each wait. It only catches hangs: the tests run the benches on busy hosts. */
export const timeoutMs = 300_000

/**
 * Repeats `look` until it returns a value other than `undefined`. Returns this value.
 *
 * @throws {Error} `look` found nothing within `timeoutMs`; its last error is the cause
 */
export async function eventually<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
  const endMs = performance.now() + timeoutMs
  let cause: unknown
  while (performance.now() < endMs) {
    try {
      const found = await look()
      if (found !== undefined) return found
    } catch (error) {
      cause = error
    }
    await sleep(pauseMs)
  }
  const reason = cause instanceof Error ? `: ${cause.message}` : ''
  throw new Error(`Waited ${timeoutMs} ms for ${what}${reason}`, { cause })
}
