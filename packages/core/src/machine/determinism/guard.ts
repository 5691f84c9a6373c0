// The determinism guard, for development and tests. While a machine's functions run, calls throw if their
// result may differ between replicas. traps.ts lists these calls.
//
// The guard does not notice
// - functions of Node's modules, such as `fs`, unless `trapModules` was called;
// - functions that a module took from an object before the machine ran, as with `const { now } = Date`;
// - process.env, because libraries read their mode from it;
// - promises, because a trap on `then` would also affect promises of other code.

import { QuorateError } from '../../errors.ts'
import { makeTemporaryTraps, setPermanentTraps, type Trap } from './traps.ts'

/** The first forbidden call of the running function. The function fails even if it catches the error. */
let violation: QuorateError | null = null
let isRunning = false
/** Whether traps throw. False while `withoutTraps` runs. */
let isArmed = false
let traps: readonly Trap[] | null = null
let hasPermanentTraps = false

/** Returns the message for a forbidden call. `instead` is the advice for reducers. */
type Explain = (call: string, instead: string) => string

const explainForMachine: Explain = (call, instead) =>
  `${call} in a reducer (or another function of the machine) is forbidden, because replicas could diverge: ${instead}`

let explainViolation = explainForMachine

/** @throws {QuorateError} `Nondeterministic`: the machine made a forbidden call */
export function runGuarded<T>(machine: () => T, explain: Explain = explainForMachine): T {
  if (isRunning) return machine()
  explainViolation = explain
  isRunning = true
  arm()
  try {
    return failOnViolation(machine)
  } finally {
    disarm()
    isRunning = false
  }
}

/**
 * Throws the first `Nondeterministic` error that `run` has caused, even if `run` has caught or replaced it.
 */
export function failOnViolation<T>(run: () => T): T {
  violation = null
  try {
    const result = run()
    if (violation !== null) throw violation
    return result
  } catch (error) {
    throw violation ?? error
  } finally {
    violation = null
  }
}

export const isGuarded = (): boolean => isRunning

/**
 * Throws `Nondeterministic` if a machine runs with the guard on. Functions such as `submit` call this first.
 */
export function forbidInMachine(call: string, instead: string): void {
  if (isRunning) violate(call, instead)
}

function arm(): void {
  traps ??= makeTemporaryTraps({ violate, withoutTraps })
  for (const trap of traps) trap.set()
  isArmed = true
}

function disarm(): void {
  isArmed = false
  for (const trap of traps ?? []) trap.remove()
}

/**
 * Lets the guard also notice calls of Node's modules, which it replaces for good. Call this only in a process
 * that belongs to Quorate and contains all replicas of its groups, before any of them runs. A replica without
 * these traps would apply the commands that fail on the others.
 */
export function trapModules(): void {
  if (hasPermanentTraps) return
  hasPermanentTraps = true
  setPermanentTraps((call, instead) => {
    if (isArmed) violate(call, instead)
  })
}

function withoutTraps<T>(harmless: () => T): T {
  disarm()
  try {
    return harmless()
  } finally {
    arm()
  }
}

function violate(call: string, instead: string): never {
  const error = new QuorateError('Nondeterministic', explainViolation(call, instead))
  violation ??= error
  throw error
}
