// Tracks whether the attempts of each effect succeed. A handler may throw to fail its attempt, so a handler
// that throws every time violates no invariant, although the service does none of that work.

import { AssertionError } from 'node:assert'
import { QuorateError } from '@quorate/core'

const causeDepthMax = 8
const programmingErrorClasses = [TypeError, ReferenceError, RangeError, SyntaxError, AssertionError]
const programmingErrorCodes = ['BadOption', 'InvalidInput', 'Unserializable']

/** For each effect name, what is known about its attempts. */
export type EffectResults = Readonly<Record<string, EffectResult>>

export interface EffectResult {
  readonly hasSucceeded: boolean

  /** Why an attempt failed; `null` if none did. Attempts that were lost or stopped do not count. */
  readonly error: string | null
}

export function mergeEffectResults(a: EffectResults, b: EffectResults): EffectResults {
  const merged = new Map(Object.entries(a))

  for (const [name, { hasSucceeded, error }] of Object.entries(b)) {
    const earlier = merged.get(name) ?? { hasSucceeded: false, error: null }
    merged.set(name, { hasSucceeded: earlier.hasSucceeded || hasSucceeded, error: earlier.error ?? error })
  }
  return Object.fromEntries(merged)
}

/** Returns an error message that lists the effects that only ever failed, or `undefined` if there are none. */
export function describeFailingEffects(
  results: EffectResults,
  exemptNames: readonly string[],
): string | undefined {
  const effects = Object.entries(results)
    .filter(([name, { hasSucceeded }]) => !hasSucceeded && !exemptNames.includes(name))
    .map(([name, { error }]) => `'${name}' (${error})`)
  if (effects.length === 0) return undefined

  return (
    `These effects have never succeeded: ${effects.join(', ')}. ` +
    'Check their handlers, or list them in the option neverSucceeds'
  )
}

/**
 * Returns whether `error`, or one of its causes, points to a mistake in the code. Not every error does,
 * because throwing is also the normal way for a handler to fail its attempt.
 */
export function isProgrammingError(error: unknown, depth = 0): boolean {
  if (error instanceof QuorateError) return programmingErrorCodes.includes(error.code)
  if (!(error instanceof Error)) return false

  // `fetch` reports a network failure as a TypeError.
  if (error.message === 'fetch failed') return false

  if (programmingErrorClasses.some((errorClass) => error instanceof errorClass)) return true
  return depth < causeDepthMax && isProgrammingError(error.cause, depth + 1)
}
