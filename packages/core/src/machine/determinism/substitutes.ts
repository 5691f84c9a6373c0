// Makes `Date.now()` and `Math.random()` deterministic while a call of the machine runs without the guard.
// They are the two most common mistakes in a reducer, and would otherwise give each replica another state.
//
// Unlike the guard's traps, a substitute never fails. It does not matter, therefore, if only one replica calls
// it, as a logger may. The `Date` constructor stays, because libraries recognize dates by it. `crypto` stays
// too, because a predictable secret would be worse than replicas that notice that their states differ.

/** The values of one call, which are the same on every replica. */
export interface CallValues {
  readonly timeOfDay: number

  /** Returns a new generator that does not affect `ctx.random`. */
  createGlobalRandom(): { fraction(): number }
}

/** After this many reads in one call, each read adds a millisecond, so that a loop that waits for the clock ends. */
const constantReadsMax = 1_000_000

// A library may save a substitute when it sets itself up within a call. Outside of calls, it gets these.
const realNow = Date.now
const realRandom = Math.random

interface RunningCall {
  readonly values: CallValues
  clockReads: number
  generator: { fraction(): number } | null
}

let call: RunningCall | null = null

function now(): number {
  if (call === null) return realNow()

  call.clockReads += 1
  return call.values.timeOfDay + Math.max(0, call.clockReads - constantReadsMax)
}

function random(): number {
  if (call === null) return realRandom()

  call.generator ??= call.values.createGlobalRandom()
  return call.generator.fraction()
}

/**
 * Runs one call of the machine with the substitutes. Replacing the globals costs more than a small call, so
 * code that makes many calls wraps all of them in this function too, with `null` for the values.
 */
export function withSubstitutes<T>(values: CallValues | null, run: () => T): T {
  // Read the originals every time, because a test may have replaced them with fakes.
  const outerNow = Date.now
  const outerRandom = Math.random
  const outerCall = call

  call = values === null ? null : { values, clockReads: 0, generator: null }
  setGlobals(now, random)

  try {
    return run()
  } finally {
    setGlobals(outerNow, outerRandom)
    call = outerCall
  }
}

/** `Reflect.set` leaves frozen globals alone. */
function setGlobals(newNow: () => number, newRandom: () => number): void {
  if (Date.now !== newNow) Reflect.set(Date, 'now', newNow)
  if (Math.random !== newRandom) Reflect.set(Math, 'random', newRandom)
}
