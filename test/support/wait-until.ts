// The one way to wait in tests. A test waits for a condition, never for a time, so that it also passes on a
// slow host.

import { setTimeout as sleep } from 'node:timers/promises'

/** Timeout of every wait. Even on a busy host, each wait is shorter, so it only stops tests that hang. */
export const hangLimitMs = 300_000

type Condition<T> = () => T | Promise<T>
type Detail = string | (() => string | Promise<string>)

const pauseMsMin = 2
const pauseMsMax = 500

/**
 * Calls `condition` until it returns a truthy value, and returns that value. An error of `condition` stops
 * the wait. Each pause is four times as long as the last call, so that an expensive condition leaves the CPU
 * to the test.
 *
 * @param detail added to the error: what the test waits for, or a function that describes what it saw last
 * @throws {Error} the condition is still false after `timeoutMs`. The message has its source text.
 */
export function waitUntil(condition: Condition<boolean>, detail?: Detail, timeoutMs?: number): Promise<void>
export function waitUntil<T>(
  condition: Condition<T>,
  detail?: Detail,
  timeoutMs?: number,
): Promise<Exclude<T, false | null | undefined>>
export async function waitUntil(
  condition: Condition<unknown>,
  detail: Detail = '',
  timeoutMs = hangLimitMs,
): Promise<unknown> {
  const endMs = performance.now() + timeoutMs
  for (;;) {
    const startMs = performance.now()
    const found = await condition()
    if (found) return found
    // Compare the start of the call, so that the condition gets another chance after a stall of this process.
    if (startMs >= endMs) {
      const text = typeof detail === 'string' ? detail : await detail()
      throw new Error(`Still false after ${timeoutMs} ms: ${condition}\n${text}`.trimEnd())
    }
    await sleep(Math.min(Math.max(4 * (performance.now() - startMs), pauseMsMin), pauseMsMax))
  }
}

/**
 * Calls `read` until its value matches a pattern or fulfils a condition, and returns that value. `undefined`
 * never does.
 */
export async function waitForValue<T>(
  read: Condition<T | undefined>,
  expected: RegExp | ((value: T) => boolean),
): Promise<T> {
  let last: T | undefined
  await waitUntil(
    async () => {
      last = await read()
      return last !== undefined && (expected instanceof RegExp ? expected.test(`${last}`) : expected(last))
    },
    () => `Expected ${expected}, but saw:\n${typeof last === 'string' ? last : JSON.stringify(last)}`,
  )
  return last as T
}
