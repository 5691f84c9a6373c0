// The one way to wait in tests. A test waits for a condition, never for a fixed time, so that it also passes
// on a slow host.

import { setTimeout as sleep } from 'node:timers/promises'

/** Timeout of every wait. It is ample even on a busy host, so it only stops tests that hang. */
export const hangLimitMs = 300_000

type Condition<T> = () => T | Promise<T>
type Detail = string | (() => string | Promise<string>)

const pauseMsMin = 2
const pauseMsMax = 500
const pauseFactor = 4

/**
 * Calls `condition` until it returns a truthy value, and returns that value. If `condition` throws, so does
 * the wait. Each pause is four times as long as the last call, so that an expensive condition leaves the CPU
 * to the test.
 *
 * @param detail added to the error: what the test waits for, or a function that describes what it saw last
 * @throws {Error} if the condition is still false after `timeoutMs`. The message includes its source code.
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
  const deadlineMs = performance.now() + timeoutMs

  for (;;) {
    const startMs = performance.now()
    const result = await condition()
    if (result) return result

    // Compare the start of the call, so that the condition gets another chance after a stall of this process.
    if (startMs >= deadlineMs) {
      const text = typeof detail === 'string' ? detail : await detail()
      throw new Error(`Still false after ${timeoutMs} ms: ${condition}\n${text}`.trimEnd())
    }

    const pauseMs = pauseFactor * (performance.now() - startMs)
    await sleep(Math.min(Math.max(pauseMs, pauseMsMin), pauseMsMax))
  }
}

/**
 * Calls `read` until its value matches a pattern or meets a condition, and returns that value. `undefined`
 * never matches.
 */
export async function waitForValue<T>(
  read: Condition<T | undefined>,
  expected: RegExp | ((value: T) => boolean),
): Promise<T> {
  let lastValue: T | undefined

  await waitUntil(
    async () => {
      lastValue = await read()
      if (lastValue === undefined) return false
      return expected instanceof RegExp ? expected.test(`${lastValue}`) : expected(lastValue)
    },
    () => `Expected ${expected}, but saw:\n${formatValue(lastValue)}`,
  )
  return lastValue as T
}

function formatValue(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value)
}
