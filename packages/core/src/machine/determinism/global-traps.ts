// Temporary traps, which replace properties of global objects such as Date, Math, Intl and process while a
// machine runs. Reducers are synchronous, so no other code ever sees the replacements.
//
// The console remains available to a machine, because its methods return nothing.

import { listTrappedMembers, type TrappedMember } from './built-ins.ts'
import { toPrintable } from './printable.ts'
import { createGetterTrap, createTrap, type RaiseViolation, type Trap } from './trap.ts'
import { hints } from './treatments.ts'
import { createZoneTraps } from './zone-traps.ts'

/** The functions of guard.ts that the traps call. */
interface Guard {
  readonly raiseViolation: RaiseViolation

  /** Runs a permitted function, such as `console.log`, that makes forbidden calls internally. */
  withoutTraps<T>(run: () => T): T
}

/** The console methods that print values. */
const consoleMethods = [
  'log',
  'info',
  'warn',
  'error',
  'debug',
  'trace',
  'dir',
  'dirxml',
  'table',
  'assert',
  'group',
  'groupCollapsed',
  'timeLog',
]

// Captured at load time. The traps are created when a machine first runs, possibly in a test with a fake
// `Date`, which must not outlive that test.
const RealDate = Date
const realParse = Date.parse
const trappedMembers = listTrappedMembers('temporary')

/** An ISO date without a time, such as `2020-02-03`. It is parsed as UTC, unless a space is next to it. */
const isoDateOnly = /^([+-]\d\d)?\d{4}(-\d\d){0,2}$/

/** A trailing zone name or UTC offset, optionally followed by a comment in parentheses. */
const timeZoneSuffix = /(Z|UTC?|GMT|[ECMP][SD]T|:\d\d(\.\d+)?\s*(UTC|GMT)?[+-]\d\d:?(\d\d)?)\s*(\(.*\)\s*)?$/i

export function createGlobalTraps(guard: Guard): Trap[] {
  return [
    ...createDateTraps(guard),
    ...createZoneTraps(guard.raiseViolation),
    ...trappedMembers.flatMap((member) => createMemberTrap(member, guard) ?? []),
    ...consoleMethods.map((method) => createExemption(console, method, guard)),

    // Node.js itself emits warnings, for example about deprecated functions, via `process.nextTick`.
    createExemption(process, 'emitWarning', guard),
  ]
}

/** Returns `null` if the member cannot be replaced. */
function createMemberTrap(member: TrappedMember, guard: Guard): Trap | null {
  const { owner, name, label, hint, since, access } = member
  const fail = () => guard.raiseViolation(label, hint)
  if (access === 'read') return createGetterTrap(owner, name, fail, since)

  const original = Object.getOwnPropertyDescriptor(owner, name)
  if (!original?.writable || typeof original.value !== 'function') return null

  // A proxy preserves the function's properties, such as `process.hrtime.bigint`, which has its own trap.
  return createTrap(owner, name, new Proxy(original.value, { apply: fail, construct: fail }), since)
}

/**
 * Allows only the dates that are the same on every node. `new Date()` depends on the clock, while
 * `new Date(year, month)` and strings in local time depend on the time zone.
 */
function createDateTraps({ raiseViolation }: Guard): Trap[] {
  const GuardedDate = new Proxy(RealDate, {
    construct(target, args, newTarget) {
      if (args.length === 0) raiseViolation('new Date()', hints.time)
      if (args.length > 1) raiseViolation('new Date(year, month, …)', `${hints.timeZone}, such as Date.UTC`)
      if (isLocalTimeString(args[0])) raiseViolation(`new Date('${args[0]}')`, hints.missingTimeZone)

      return Reflect.construct(target, args, newTarget)
    },
    apply: () => raiseViolation('Date()', hints.time),
  })

  const parse = (text: string): number => {
    if (isLocalTimeString(text)) raiseViolation(`Date.parse('${text}')`, hints.missingTimeZone)
    return realParse(text)
  }

  return [
    createTrap(globalThis, 'Date', GuardedDate),
    createTrap(RealDate.prototype, 'constructor', GuardedDate),
    createTrap(RealDate, 'parse', parse),
  ]
}

function isLocalTimeString(value: unknown): boolean {
  if (typeof value !== 'string') return false
  if (isoDateOnly.test(value) || timeZoneSuffix.test(value)) return false
  return !Number.isNaN(realParse(value))
}

/**
 * Lets a printing method run with the traps removed. The console needs this because, for example, it calls
 * `process.nextTick` when it writes to a pipe.
 */
function createExemption(object: object, method: string, { withoutTraps }: Guard): Trap {
  const print = (...args: readonly unknown[]): unknown =>
    withoutTraps(() => {
      // This trap has been removed too, so the lookup finds the original method.
      const original = Reflect.get(object, method)
      return Reflect.apply(original, object, toPrintable(method, args))
    })

  return createTrap(object, method, print)
}
