// The determinism guard, for development and tests. While a machine's function runs, any call whose result
// could differ between replicas hits a trap and throws. Such a call is a violation, and built-ins.ts
// lists them.
//
// The guard does not detect:
// - functions of Node's modules, such as `fs`, unless `trapModules` was called;
// - functions that were saved before the machine ran, as in `const { now } = Date`;
// - whatever built-ins.ts lists as undetected, such as `process.env` and promises.

import { QuorateError } from '../../errors.ts'
import type { EntryRules } from '../run/entry-rules.ts'
import { createGlobalTraps } from './global-traps.ts'
import { installModuleTraps } from './module-traps.ts'
import { acceptSharedObjects } from './shared-objects.ts'
import { withSubstitutes, withTemporalSubstitutes } from './substitutes.ts'
import type { Trap } from './trap.ts'

/** Builds the error message for a forbidden call. `hint` says what a reducer should do instead. */
type Explain = (call: string, hint: string) => string

const explainForMachine: Explain = (call, hint) =>
  `${call} in a reducer (or another function of the machine) is forbidden, because replicas could diverge: ${hint}`

/** The rules of the running machine; `null` outside of `runMachine`. */
let runningRules: EntryRules | null = null

/** Whether the running machine's index functions are isolated (index-calls.ts). Those of readers always are. */
let isIsolatingIndexes = true

/** True within `runGuarded`. */
let isRunning = false

/** Whether the traps throw. Unlike `isRunning`, this is false within `withoutTraps`. */
let isArmed = false

/** Remembered so that the running function fails even if it catches the error. */
let firstViolation: QuorateError | null = null

/** The running function has the traps up to this protocol version. */
let armedVersion = 0

let explainViolation = explainForMachine
let globalTraps: readonly Trap[] | null = null
let hasModuleTraps = false

/**
 * Runs code that changes a replicated state, under the guard if the group has it on. Unlike a reader, which
 * may also run under the guard, such code must behave the same on every replica.
 */
export function runMachine<T>(guard: boolean, rules: EntryRules, run: () => T): T {
  const outerRules = runningRules
  const wasIsolatingIndexes = isIsolatingIndexes
  runningRules = rules
  isIsolatingIndexes = !guard && rules.isolatesIndexFunctions
  if (outerRules === null) acceptSharedObjects()

  try {
    if (guard) return runWithTraps(run, explainForMachine, rules.trapsVersion)
    if (rules.substitutesTemporal) return withTemporalSubstitutes(() => withSubstitutes(null, run))
    return rules.substitutesGlobals ? withSubstitutes(null, run) : run()
  } finally {
    runningRules = outerRules
    isIsolatingIndexes = wasIsolatingIndexes
  }
}

export function isolatesIndexFunctions(): boolean {
  return isIsolatingIndexes
}

export function isInMachine(): boolean {
  return runningRules !== null
}

export function findRunningRules(): EntryRules | null {
  return runningRules
}

/**
 * Runs a function under the guard, with all traps. A nested call simply runs under the outer call's guard.
 *
 * @throws {QuorateError} `Nondeterministic` if the function made a forbidden call
 */
export function runGuarded<T>(run: () => T, explain: Explain = explainForMachine): T {
  return runWithTraps(run, explain, Number.POSITIVE_INFINITY)
}

function runWithTraps<T>(run: () => T, explain: Explain, trapsVersion: number): T {
  if (isRunning) return run()

  armedVersion = trapsVersion
  explainViolation = explain
  isRunning = true
  arm()

  try {
    return failOnViolation(run)
  } finally {
    disarm()
    isRunning = false
  }
}

/** Calls `run` and throws its first violation, even if `run` caught that error or threw a different one. */
export function failOnViolation<T>(run: () => T): T {
  firstViolation = null

  try {
    const result = run()
    if (firstViolation !== null) throw firstViolation
    return result
  } catch (error) {
    throw firstViolation ?? error
  } finally {
    firstViolation = null
  }
}

export function isGuarded(): boolean {
  return isRunning
}

/**
 * Throws `Nondeterministic` if a machine is running under the guard. Quorate's own functions, such as
 * `submit`, call this first.
 */
export function forbidInMachine(call: string, hint: string): void {
  if (isRunning) raiseViolation(call, hint)
}

/**
 * Extends the guard to Node's built-in modules by permanently replacing their functions.
 *
 * Call this only in a process that belongs to Quorate and hosts all replicas of its groups, and before any of
 * them runs. A replica without these traps would apply commands that fail on the replicas that have them.
 */
export function trapModules(): void {
  if (hasModuleTraps) return
  hasModuleTraps = true

  installModuleTraps((call, hint, since) => {
    if (isArmed && since <= armedVersion) raiseViolation(call, hint)
  })
}

function arm(): void {
  globalTraps ??= createGlobalTraps({ raiseViolation, withoutTraps })
  for (const trap of globalTraps) {
    if (trap.since <= armedVersion) trap.install()
  }
  isArmed = true
}

function disarm(): void {
  isArmed = false
  for (const trap of globalTraps ?? []) {
    if (trap.since <= armedVersion) trap.remove()
  }
}

function withoutTraps<T>(run: () => T): T {
  disarm()
  try {
    return run()
  } finally {
    arm()
  }
}

function raiseViolation(call: string, hint: string): never {
  const error = new QuorateError('Nondeterministic', explainViolation(call, hint))
  firstViolation ??= error
  throw error
}
