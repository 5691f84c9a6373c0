// Makes `Date.now()`, `Temporal.Now` and `Math.random()` deterministic while a call of the machine runs without
// the guard. They are the most common mistakes in a reducer, and would otherwise give each replica another state.
//
// Unlike the guard's traps, a substitute never fails. It does not matter, therefore, if only one replica calls
// it, as a logger may.
//
// `new Date()` has no substitute: replacing `Date` breaks libraries such as rfdc, which recognize dates by their
// constructor, and shims of `Date.now`, while rewriting the expression in a build also changes string literals.
// `crypto` has none either, because a substitute for `randomUUID` gives a logger the same id in every process,
// and a predictable secret would be worse than replicas that notice that their states differ.

import { createTemporalNow, type TemporalNow } from './temporal-now.ts'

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

/** `undefined` on a Node.js that was built without Temporal. */
const temporalNow: TemporalNow | undefined = globalThis.Temporal?.Now
const realTimeZoneId = temporalNow?.timeZoneId as () => string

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

/** The nodes' own time zones may differ, so a call is in UTC. */
const temporalSubstitutes = createTemporalNow(now, () => (call === null ? realTimeZoneId() : 'UTC'))

/** Puts `Temporal.Now` on the clock of the substitute for `Date.now`, in all calls that `run` makes. */
export function withTemporalSubstitutes<T>(run: () => T): T {
  if (temporalNow === undefined || Object.isFrozen(temporalNow)) return run()

  // Replace the functions and not the object, which a module may have saved.
  const { instant, timeZoneId, zonedDateTimeISO, plainDateTimeISO, plainDateISO, plainTimeISO } = temporalNow
  const originals = { instant, timeZoneId, zonedDateTimeISO, plainDateTimeISO, plainDateISO, plainTimeISO }
  Object.assign(temporalNow, temporalSubstitutes)

  try {
    return run()
  } finally {
    Object.assign(temporalNow, originals)
  }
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
