// Tracks whether the attempts of each effect succeed. A handler may throw to fail its attempt, so a handler
// that throws every time violates no invariant, although the service does none of that work.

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
